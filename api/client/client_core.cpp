#include "api/client/client_core.h"

#include <algorithm>

#include "api/schema/client_codec.h"
#include "base/send_time.h"
#include "base/unknown_dc.h"

namespace parley::client {

namespace {

constexpr Duration kHungDial = 200ms;  // less than the patience of any call

// The node answers a little before we stop listening, so that its receipt still arrives.
std::uint32_t timeout_for_node(Duration left) {
  const Duration margin = std::min<Duration>(100ms, left / 10);
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(to_millis(left - margin), 1, std::int64_t{1} << 31));
}

Verdict verdict_of(const Error& error) { return {Outcome::NotWritten, error}; }

Error in_other_dc(ErrorCode code, const ClientConnection& to) {
  return {code, to_text(to.endpoint()) + " is in another data centre, " + to.dc()};
}

Error dc_not_known(const ClientConnection& to) {
  return {ErrorCode::Unreachable,
          to_text(to.endpoint()) + ": its data centre was not known in time"};
}

bool is_unavailable(const Verdict& said) {
  return said.outcome == Outcome::NotWritten && said.error &&
         said.error->code == ErrorCode::Unavailable;
}

}  // namespace

struct ClientCore::Running {
  Running(std::unique_ptr<ClientCall> a_call, runtime::Loop& loop)
      : call(std::move(a_call)),
        plan(call->terms().purpose, loop.now(), call->terms().timeout, call->terms().hedging,
             call->terms().marks_retries),
        timer(loop) {}

  std::unique_ptr<ClientCall> call;
  CallPlan plan;
  std::vector<kj::Promise<void>> attempts;      // by number; dropping one cancels it
  std::vector<bool> others_left;                // by number: whether another node would be asked
  std::vector<std::optional<Instant>> sent_at;  // by number
  RunningList::iterator self;
  bool ended = false;
  bool paid_for_refusal = false;  // the budget paid for a retry after a refusal, not for a hedge
  bool has_dial_hung = false;
  bool has_local_answer = false;
  bool may_be_remote = false;  // the centre of some node was unknown when it was picked
  runtime::Timer timer;
  std::optional<runtime::Timer> dial_timer;
  Lifetime lifetime;
};

ClientCore::ClientCore(std::vector<Endpoint> given, bool learn_ring, runtime::Loop& loop,
                       runtime::Network& network, Random random, LoginSource login, std::string dc,
                       const std::optional<KnownCluster>& cluster)
    : loop_(loop),
      network_(network),
      login_(std::move(login)),
      random_(std::move(random)),
      cluster_(cluster.value_or(KnownCluster(std::set(given.begin(), given.end())))),
      router_(std::move(given), learn_ring, std::move(dc)) {}

// NOLINTNEXTLINE(bugprone-exception-escape): an unexpected one shall end the program
ClientCore::~ClientCore() {
  lifetime_.reset();
  is_closing_ = true;
  while (!running_.empty()) {
    Running& running = *running_.front();
    running.plan.abandon();
    advance(running);
  }
  ended_.clear();
}

void ClientCore::run(std::unique_ptr<ClientCall> call) {
  running_.push_back(std::make_unique<Running>(std::move(call), loop_));
  Running& running = *running_.back();
  running.self = std::prev(running_.end());
  budget_.called(loop_.now());
  if (const Duration delay = running.call->terms().delay; delay > Duration{}) {
    return running.timer.after(delay, [this, &running] { advance(running); });
  }
  loop_.post(running.lifetime.guard([this, &running] { advance(running); }));
}

WallTime ClientCore::cluster_time() const {
  if (!told_time_) return loop_.wall();
  return {told_time_->first.millis + to_millis(loop_.now() - told_time_->second)};
}

void ClientCore::advance(Running& running) {
  while (!running.ended) {
    const CallPlan::Step step = running.plan.step(loop_.now());
    switch (step.what) {
      case CallPlan::What::Ask: ask(running, loop_.now()); break;
      case CallPlan::What::Wait: return wait(running, step.until);
      case CallPlan::What::End: return end(running);
    }
  }
}

void ClientCore::wait(Running& running, Instant until) {
  // Without hedging, only the last attempt can be live.
  const bool may_skip = running.call->terms().skips_slow_dial && !running.sent_at.back() &&
                        running.others_left.back();
  if (!may_skip) return running.timer.at(until, [this, &running] { advance(running); });
  running.timer.at(std::min(until, loop_.now() + running.plan.patience()), [this, &running] {
    if (running.sent_at.back()) return advance(running);
    const std::size_t attempt = running.attempts.size() - 1;
    const std::string node = to_text(running.plan.endpoint(attempt));
    ready(running, attempt, Error{ErrorCode::Unreachable, node + ": no connection in time"});
  });
}

void ClientCore::ask(Running& running, Instant now) {
  bool is_hedge = false;
  for (std::size_t i = 0; i < running.attempts.size(); ++i) {
    // Another is asked because this one keeps silent.
    if (!running.plan.is_live(i) || running.plan.is_repeat_due()) continue;
    is_hedge = true;
    router_.failed(running.plan.endpoint(i), now);
    note_wait(running, i);
  }
  const auto& terms = running.call->terms();
  const std::string_view keyspace = running.call->keyspace();
  const auto slot = running.call->slot(router_.partitioner(keyspace));
  auto order = router_.order(terms.purpose, slot, now, terms.is_timed, keyspace, terms.to_leader);
  running.call->reorder(order);
  const DcChoice& dc = router_.dc();
  if (running.has_local_answer)
    std::erase_if(order, [&dc](const Endpoint& one) { return dc.is_remote(one); });
  const auto best = running.plan.pick(order);
  if (!best) return running.plan.exhausted();
  if (running.plan.adds_load()) {
    if (!budget_.take(now)) return running.plan.put_off(now);
    running.paid_for_refusal = !is_hedge;
  }
  ClientConnection* to = &connection(*best);
  if (!to->is_open()) to = &connection(avoid_dial(running, order, *best));
  const bool is_repeat = running.plan.is_repeat_due();  // whose node has just answered
  const std::size_t attempt = running.plan.begin(to->endpoint(), now);
  running.attempts.emplace_back(nullptr);
  running.sent_at.emplace_back();
  running.others_left.push_back(running.plan.goes_on(order));
  const bool is_retry = terms.retry_age || (!is_repeat && running.plan.may_be_retry(attempt));
  const bool may_be_doubled =
      is_retry || (terms.marks_retries && (attempt > 0 || order.size() > 1));
  const Instant begun = running.plan.deadline() - terms.timeout;
  // The greeting has to be fresh, since a node tells no centre while it starts. A client that has
  // heard of no centre does not wait for the first one, and names kUnknownDc instead.
  const bool may_be_remote = keeps_to_dc(running) && dc.needs_greeting(to->endpoint());
  running.may_be_remote |= may_be_remote;
  const bool needs_dc = may_be_remote && (!dc.name().empty() || dc.has_dcs() || to->is_greeted());
  auto go_on = [this, &running, attempt, was_remote = dc.is_remote(to->endpoint())](
                   const Status& status) { ready(running, attempt, status, was_remote); };
  to->when_ready(running.lifetime.guard(go_on),
                 may_be_doubled || needs_dc || (terms.has_dc_level && !to->is_greeted()),
                 is_retry || needs_dc ? begun : Instant::min());
}

// Calls for operators do not wait for a centre to be chosen.
bool ClientCore::keeps_to_dc(const Running& running) const {
  const Purpose purpose = running.call->terms().purpose;
  return purpose == Purpose::Read || purpose == Purpose::Write || !router_.dc().name().empty();
}

std::optional<Endpoint> ClientCore::pick_open(const Running& running, std::vector<Endpoint> order,
                                              bool only_healthy) const {
  std::erase_if(order, [&](const Endpoint& one) {
    const auto found = connections_.find(one);
    return found == connections_.end() || !found->second->is_open() ||
           router_.dc().is_remote(one) || (only_healthy && router_.has_failed(one));
  });
  return running.plan.pick(order);
}

// Returns where the next attempt goes, given that `best` would have to be dialled.
Endpoint ClientCore::avoid_dial(Running& running, const std::vector<Endpoint>& order,
                                const Endpoint& best) {
  if (running.call->terms().keeps_order) return best;
  const Purpose purpose = running.call->terms().purpose;
  const bool is_for_keys = purpose == Purpose::Read || purpose == Purpose::Write;
  if (!is_for_keys || !router_.has_ring() || !pick_open(running, order, false)) return best;
  const auto other = pick_open(running, order, !running.has_dial_hung);
  if (has_dial_hung_ && other) {
    connection(best).open_in_background();
    if (const Endpoint* machine = router_.machine_of(best))
      connection(*machine).open_in_background();
    return *other;
  }
  const std::size_t attempt = running.attempts.size();
  if (!running.dial_timer) running.dial_timer.emplace(loop_);
  running.dial_timer->after(kHungDial, [this, &running, attempt] {
    if (running.ended || running.sent_at[attempt] || !running.plan.is_live(attempt)) return;
    has_dial_hung_ = running.has_dial_hung = true;
    if (!running.call->terms().hedging) return;
    running.plan.hedge_early();
    advance(running);
  });
  return best;
}

void ClientCore::ready(Running& running, std::size_t attempt, const Status& status,
                       bool was_remote) {
  if (running.ended || !running.plan.is_live(attempt)) return;
  const Endpoint& endpoint = running.plan.endpoint(attempt);
  if (!status) {
    router_.failed(endpoint, loop_.now());
    if (status.error().code == ErrorCode::Unreachable) {
      running.plan.not_sent(attempt, status.error());
    } else {
      running.plan.answered(attempt, verdict_of(status.error()));  // such as a refused login
    }
    return advance(running);
  }
  ClientConnection& to = connection(endpoint);
  if (to.dc().empty() || !keeps_to_dc(running)) return send(running, attempt, to);
  DcChoice& dc = router_.dc();
  dc.greeted(endpoint, to.dc());
  if (was_remote) return send(running, attempt, to);
  if (dc.needs_topology(endpoint)) return ask_topology(running, attempt, to);
  if (!dc.is_remote(endpoint)) return send(running, attempt, to);
  running.plan.withdraw(attempt, in_other_dc(ErrorCode::Unreachable, to));
  advance(running);
}

// The attempt is withdrawn afterwards, since the topology may change the order of the nodes.
void ClientCore::ask_topology(Running& running, std::size_t attempt, ClientConnection& to) {
  const Error unsent = dc_not_known(to);
  auto answered = [this, &running, attempt, &to, unsent](auto&& response) {
    if (const auto failure = read_failure(response.getFailure()))
      return verdict(running, attempt, verdict_of(*failure));
    const Topology topology = read_topology(response.getTopology());
    if (topology.dc.empty()) return ready(running, attempt, unsent);
    learned(to, topology);
    running.plan.withdraw(attempt, unsent);
    advance(running);
  };
  running.attempts[attempt] =
      to.key_value()
          .topologyRequest()
          .send()
          .then(std::move(answered))
          .eagerlyEvaluate([this, &running, attempt, unsent](kj::Exception&&) {
            ready(running, attempt, unsent);
          });
}

// The first endpoint is sent requests before it has told its centre. If it is slow and no topology
// lists it, another centre may have been chosen by the time that it serves one.
bool ClientCore::is_misrouted(const ClientConnection& to, bool was_named) {
  DcChoice& dc = router_.dc();
  if (to.dc().empty()) {
    dc.served_without_dc(to.endpoint());
    return false;
  }
  dc.greeted(to.endpoint(), to.dc());
  return !was_named && dc.is_remote(to.endpoint());
}

void ClientCore::send(Running& running, std::size_t attempt, ClientConnection& to) {
  const Duration left = running.plan.deadline() - loop_.now();
  if (left <= Duration{}) return advance(running);
  running.plan.sent(attempt);
  running.sent_at[attempt] = loop_.now();
  const auto first = running.plan.retry_of(attempt);
  const auto first_sent = first ? running.sent_at[*first] : std::nullopt;
  running.call->set_retry_age(first_sent ? RetryAge(loop_.now() - *first_sent) : std::nullopt);
  if (const auto& terms = running.call->terms(); terms.retry_age)
    running.call->set_retry_age(*terms.retry_age + (terms.timeout - left));
  running.call->set_others_left(running.others_left[attempt]);
  const std::string& dc = router_.dc().name();
  const bool is_checked = keeps_to_dc(running);
  const bool is_unknown =
      running.may_be_remote && dc.empty() && router_.dc().needs_greeting(to.endpoint());
  running.call->set_dc({dc.data(), dc.size()});
  if (is_unknown) running.call->set_dc(kUnknownDc);
  auto answered = [this, &running, attempt, &to, is_checked, is_unknown,
                   was_named = is_unknown || !dc.empty()](Verdict&& said) {
    if (is_unknown && !to.dc().empty() && is_unavailable(said) && !running.ended) {
      running.plan.withdraw(attempt, dc_not_known(to));
      return advance(running);
    }
    if (said.outcome != Outcome::Ok || !is_checked || !is_misrouted(to, was_named))
      return verdict(running, attempt, said);
    running.plan.broke(attempt, in_other_dc(ErrorCode::NoAnswer, to));
    advance(running);
  };
  running.attempts[attempt] = running.call->send(to, attempt, timeout_for_node(left))
                                  .then(std::move(answered),
                                        [this, &running, attempt](kj::Exception&& exception) {
                                          lost(running, attempt, exception);
                                        })
                                  .eagerlyEvaluate(nullptr);
  learn_from(to);
  learn_keyspace(to, running.call->keyspace());
}

void ClientCore::note_wait(const Running& running, std::size_t attempt) {
  const auto& terms = running.call->terms();
  const std::optional<Instant>& sent = running.sent_at[attempt];
  if (!terms.is_timed || !sent) return;
  const Instant now = loop_.now();
  router_.waited(running.plan.endpoint(attempt), terms.purpose, now - *sent, now);
}

void ClientCore::verdict(Running& running, std::size_t attempt, Verdict said) {
  if (running.ended) return;
  const Endpoint& endpoint = running.plan.endpoint(attempt);
  if (said.error && said.error->code == ErrorCode::NotReady) {
    router_.failed(endpoint, loop_.now());
  } else {
    router_.answered(endpoint);
    if (!router_.dc().is_remote(endpoint)) running.has_local_answer = true;
  }
  if (said.error && said.error->code == ErrorCode::Unauthenticated)
    connection(endpoint).log_in_again();
  const std::optional<Instant>& sent = running.sent_at[attempt];
  if (said.age_ms != 0 && sent && is_misdated(said.age_ms, loop_.now() - *sent)) {
    for (const auto& [place, one] : connections_) one->forget_clock();
    if (said.outcome == Outcome::Ok) said = {Outcome::Unknown, misdated_write(), true};
  }
  if (said.outcome == Outcome::Ok) {
    note_wait(running, attempt);
    if (running.paid_for_refusal) budget_.give_back();
  }
  running.plan.answered(attempt, std::move(said));
  advance(running);
}

void ClientCore::lost(Running& running, std::size_t attempt, const kj::Exception& exception) {
  if (running.ended) return;
  const Endpoint& endpoint = running.plan.endpoint(attempt);
  const std::string said(exception.getDescription().cStr());
  if (exception.getType() == kj::Exception::Type::UNIMPLEMENTED) {
    const std::string why = " runs an earlier version of parleyd, which cannot do this: upgrade it";
    running.plan.answered(attempt,
                          verdict_of({ErrorCode::Unsupported, to_text(endpoint) + why, 0}));
  } else {
    router_.failed(endpoint, loop_.now());
    running.plan.broke(attempt, {ErrorCode::NoAnswer, to_text(endpoint) + ": " + said, 0});
  }
  advance(running);
}

void ClientCore::end(Running& running) {
  const Instant now = loop_.now();
  if (now >= running.plan.deadline()) {
    for (std::size_t i = 0; i < running.attempts.size(); ++i) {
      if (running.plan.is_live(i)) router_.failed(running.plan.endpoint(i), now);
    }
  }
  running.ended = true;
  running.timer.cancel();
  ended_.splice(ended_.end(), running_, running.self);
  if (!std::exchange(clearing_, true)) {
    loop_.post(lifetime_.guard([this] {
      clearing_ = false;
      RunningList gone;
      gone.swap(ended_);
    }));
  }
  running.call->finish(running.plan.ending());
}

void ClientCore::learned(const ClientConnection& from, const Topology& topology) {
  if (!cluster_.matches(topology)) {
    if (!cluster_.trusts(from.endpoint())) return;
    for (const auto& [endpoint, one] : connections_) one->check_cluster_again();
  }
  cluster_.learned(topology);
  router_.learned(topology, loop_.now());
}

void ClientCore::learn_from(ClientConnection& connection) {
  if (!router_.should_learn(loop_.now())) return;
  auto request = connection.key_value().topologyRequest();
  request.setKeyspace("default");
  // Never more than one under way: an unanswered one is dropped for the next.
  learning_ = request.send()
                  .then(
                      [this, &connection](auto&& response) {
                        if (read_failure(response.getFailure())) return;
                        const Topology topology = read_topology(response.getTopology());
                        if (!topology.dc.empty())
                          router_.dc().greeted(connection.endpoint(), topology.dc);
                        learned(connection, topology);
                      },
                      [](kj::Exception&&) {})  // the next call asks again
                  .eagerlyEvaluate(nullptr);
}

void ClientCore::learn_keyspace(ClientConnection& connection, std::string_view keyspace) {
  if (router_.dc().is_remote(connection.endpoint())) return;
  if (!router_.should_learn_keyspace(keyspace, loop_.now())) return;
  const std::string name(keyspace);
  const auto learn = [this, name](auto info) {
    router_.learned_keyspace(name, info.getReplicationFactor(), loop_.now(),
                             partitioner_of(view_of(info.getSeparator())));
  };
  kj::Promise<void> answer = nullptr;
  if (router_.dc().has_dcs()) {  // only the topology has the factor of this centre
    auto request = connection.key_value().topologyRequest();
    request.setKeyspace(text_for(name));
    answer = request.send().then([learn](auto&& response) { learn(response.getTopology()); });
  } else {
    auto request = connection.admin().keyspaceRequest();
    request.setName(text_for(name));
    answer = request.send().then([learn](auto&& response) { learn(response.getKeyspace()); });
  }
  learning_keyspace_ = answer.eagerlyEvaluate([](kj::Exception&&) {});
}

ClientConnection& ClientCore::connection(const Endpoint& endpoint) {
  auto& slot = connections_[endpoint];
  if (slot == nullptr) {
    slot = std::make_unique<ClientConnection>(endpoint, loop_, network_, login_,
                                              cluster_.trusts(endpoint) ? nullptr : &cluster_);
  }
  return *slot;
}

}  // namespace parley::client
