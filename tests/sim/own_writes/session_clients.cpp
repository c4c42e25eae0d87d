#include "tests/sim/own_writes/session_clients.h"

#include <charconv>

#include "base/collection.h"
#include "replication/version/retry_log.h"
#include "tests/sim/history/spread.h"

namespace parley::sim {
namespace {

using client::SessionTokens;

constexpr const char* kSessionHost = "127.0.17.1";
constexpr Duration kVisitBeat = 1s;
constexpr Duration kMaxAnswerTime = 450ms;  // of all owners in turn, while nothing is broken
constexpr Duration kMeetTime = 3s;  // Nodes that have just joined may not know each other to be up.
constexpr Duration kMaxEraseTime = 5s;  // A read may see a record until its erasure is committed.

std::optional<std::uint64_t> number_in_value(ByteView text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// A value, member or field has the number of its write, and a counter has that bit.
std::vector<SessionHistory::Shown> writes_shown_by(const std::vector<client::Value>& values) {
  constexpr std::size_t kNobody = SessionHistory::kMaxWrites;
  std::vector<SessionHistory::Shown> shown;
  for (const client::Value& one : values) {
    if (one.type == ValueType::String) {
      shown.push_back({number_in_value(one.value).value_or(kNobody), one.version});
    } else if (one.type == ValueType::Counter) {
      const std::bitset<64> bits(number_in_value(one.value).value_or(UINT64_MAX));
      for (std::size_t bit = 0; bit < bits.size(); ++bit) {
        if (bits[bit]) shown.push_back({bit});
      }
    } else if (const auto strings = decode_collection(one.type, one.value)) {
      const std::size_t step = has_fields(one.type) ? 2 : 1;
      for (std::size_t i = step - 1; i < strings->size(); i += step)
        shown.push_back({number_in_value((*strings)[i]).value_or(kNobody)});
    } else {
      shown.push_back({kNobody});
    }
  }
  return shown;
}

std::string answer_text(const client::ReadResult& result) {
  if (result.error) return "is refused: " + result.error->message;
  std::string text = "shows {";
  for (const auto& one : writes_shown_by(result.values)) text += " w" + std::to_string(one.number);
  text += " } from " + std::to_string(result.answered) + " of " + std::to_string(result.asked);
  return text + (result.is_partial ? ", partial" : result.is_degraded ? ", marked" : "");
}

}  // namespace

SessionClients::SessionClients(Scene& scene) : host_(scene, "own writes", kSessionHost) {
  scene.history.excuses.expect("own writes");
  scene.ledger.on_session =
      host_.alive.guard([this, others = scene.ledger.on_session](const auto& key, const auto& set) {
        if (others) others(key, set);
        stored(key, set);
      });
  for (Key*& key : in_use_) key = &add_key();
  for (std::size_t number = 0; number < kSessions; ++number) {
    sessions_[number] = {number, host_.random.next(), {}};
    wait_for_visit(sessions_[number]);
  }
}

SessionClients::Key& SessionClients::add_key() {
  const auto keyspace = 1 + host_.random.below(host_.scene.layouts->keyspaces());
  std::string name =
      host_.make_key("own" + std::to_string(keys_.size()), static_cast<std::uint32_t>(keyspace));
  const bool is_lww = host_.scene.history.is_lww(name), is_plain = is_lww || !host_.one_in(3);
  const Form form = is_plain ? Form::Plain : static_cast<Form>(1 + host_.random.below(3));
  const Bytes id = SessionTokens::id_of(keyspace_name(name), bare_key(name));
  host_.losses.note_use(name);
  return keys_.emplace_back(
      Key{std::move(name), id, form, 4 + host_.random.below(SessionHistory::kMaxWrites / 2),
          is_plain && host_.one_in(4), is_plain && host_.scene.has(Feature::Eventual),
          is_plain && host_.one_in(8), SessionHistory(is_lww)});
}

void SessionClients::stored(const std::string& name, const replication::VersionSet& set) {
  const auto key = is_own_key(name) ? std::ranges::find(keys_, name, &Key::name) : keys_.end();
  if (key == keys_.end()) return;
  if (set.empty()) key->erased_at = host_.now();
  for (const replication::Sibling& one : set.siblings()) {
    const auto by_op = key->numbers.find(one.op);
    const auto number = by_op != key->numbers.end() ? by_op->second : number_in_value(one.value);
    if (one.stamp != 0 && number) key->history.stored(*number, {one.stamp, one.dot});
  }
  // An attempt that has lost at once is only in the log.
  if (const replication::RetryLog* log = set.context().retries()) {
    for (const replication::LoggedAttempt& one : log->attempts) {
      const auto number = key->numbers.find(one.id.op);
      if (one.stamp != 0 && number != key->numbers.end())
        key->history.stored(number->second, {one.stamp, one.dot});
    }
  }
}

// Most calls of a session go to one node.
SessionClients::Connection& SessionClients::connection_of(const Session& session) {
  Scene& scene = host_.scene;
  const std::uint64_t place = host_.one_in(2) ? session.home : host_.random.next();
  const SimProcess* node = scene.nodes[place % scene.nodes.size()].get();
  if (scene.is_lost(*node) || scene.injector->supervisor().is_held_back(*node))
    node = &scene.witness();
  Connection& made = connections_[node->client_key()];
  if (made.core) return made;
  fake::Node& machine = scene.world.node(kSessionHost);
  made.core = std::make_unique<client::ClientCore>(std::vector{node->client_endpoint()}, false,
                                                   machine.loop(), machine.network(),
                                                   Random(host_.random.next()), scene.login());
  made.batches = std::make_unique<client::BatchSender>(*made.core, machine.loop());
  made.replacer = std::make_unique<client::Replacer>(*made.core, *made.batches);
  return made;
}

// A client that knows several nodes hedges and retries.
client::ClientCore& SessionClients::core_of(const Session& session) {
  return host_.one_in(4) ? host_.any_core() : *connection_of(session).core;
}

std::string SessionClients::draw_level() {
  if (host_.one_in(host_.scene.dcs ? 4 : 12)) return "local_quorum";
  return host_.one_in(4) ? "any" : "one";
}

// A visit is some calls for one key, each at once after the other. Half of the visits wait for the
// next beat and its key, so that the writes of several sessions race and get equal stamps.
void SessionClients::wait_for_visit(Session& session) {
  const auto beat = static_cast<std::size_t>(host_.now().time_since_epoch() / kVisitBeat) + 1;
  if (host_.one_in(2)) {
    return host_.work_after(1s, [this, &session] { visit(session, host_.random.next()); });
  }
  host_.scene.world.node(kSessionHost)
      .loop()
      .start_timer(Instant{} + kVisitBeat * static_cast<std::int64_t>(beat),
                   host_.alive.guard([this, &session, beat] { visit(session, beat); }));
}

// Some go to a key that was deleted long ago.
void SessionClients::visit(Session& session, std::uint64_t place) {
  if (host_.is_stopped) return;
  if (session.number == 0) pass_through_cookie(session);
  if (host_.one_in(8)) session.home = host_.random.next();
  Key*& key = in_use_[place % kKeysInUse];
  if (host_.one_in(6)) return act(session, keys_[host_.random.below(keys_.size())], 2);
  if (key->history.size() < key->max_writes) return act(session, *key, 2 + host_.random.below(5));
  write_plainly(session, *std::exchange(key, &add_key()), SessionHistory::Kind::Delete,
                [this, &session] { wait_for_visit(session); });
}

void SessionClients::act(Session& session, Key& key, std::uint64_t acts_left) {
  if (acts_left == 0 || host_.is_stopped) return wait_for_visit(session);
  const auto then = [this, &session, &key, acts_left] {
    host_.after(host_.one_in(8) ? 20ms : 100us,
                [this, &session, &key, acts_left] { act(session, key, acts_left - 1); });
  };
  if (session.tokens.of(key.id).size() > SessionTokens::kMaxSent)
    return join_contexts(session, key, then);
  const bool has_room = key.history.size() + 2 * kSessions < SessionHistory::kMaxWrites;
  if (!has_room || acts_left == 1 || host_.one_in(3)) return read(session, key, then);
  if (host_.one_in(6)) interfere(key);
  write(session, key, then);
}

// The promise holds for the keys that fit into the cookie.
void SessionClients::pass_through_cookie(Session& session) {
  const std::string cookie = session.tokens.token();
  const bool is_full = cookie != session.tokens.token(SessionTokens::kMaxTokenSize);
  session.tokens = SessionTokens::parse(cookie).value_or(SessionTokens());
  for (Key& key : keys_) {
    Use& use = key.uses[session.number];
    if (use.known.writes.any() &&
        host_.excuses.use_if("full_session", is_full && session.tokens.of(key.id).empty()))
      use = {};
  }
}

void SessionClients::read(Session& session, Key& key, const Then& then) {
  client::ReadOptions options{draw_level(), keyspace_name(key.name)};
  options.trace = host_.one_in(2);
  options.at_least = session.tokens.of(key.id);
  if (!options.at_least.empty() && host_.one_in(4)) options.or_level = "one";
  const auto done = [this, &session, &key, options, then,
                     begun = host_.now()](const client::ReadResult& result) {
    host_.tell(key.name, "session " + std::to_string(session.number) + ": a read at " +
                             options.level + " with " + std::to_string(options.at_least.size()) +
                             " tokens " + answer_text(result));
    const Use& use = key.uses[session.number];
    auto facts = facts_of(key, use, begun, !options.or_level.empty());
    // A centre without replicas serves no local level, so there even a calm read falls back.
    const Spreads* spreads = host_.scene.history.replicas_of(key.name).spreads;
    if (spreads != nullptr && !result.error && result.level != options.level) {
      facts.is_calm &= std::ranges::none_of(
          spreads->all(), [&](const Spread& one) { return one.copies[dc_named(result.dc)] == 0; });
    }
    judge_read(session, key, result, facts);
    if (!result.error) {
      session.tokens.note_read(key.id, options.at_least, result.context,
                               SessionTokens::mark_of(result.is_degraded, result.is_partial));
    }
    then();
  };
  core_of(session).run(
      client::read_call(bare_key(key.name), options, Door::kTimeout, host_.alive.guard(done)));
}

// The library makes this read when a key has more contexts than a request takes.
void SessionClients::join_contexts(Session& session, Key& key, const Then& then) {
  client::ReadOptions options{"one", keyspace_name(key.name)};
  options.at_least = session.tokens.of(key.id);
  options.at_least.erase(options.at_least.begin(),
                         options.at_least.end() - SessionTokens::kMaxSent);
  const auto done = [this, &session, &key, options, then](const client::ReadResult& result) {
    if (result.error || result.is_partial) return then();
    count("contexts joined");
    session.tokens.note_read(key.id, options.at_least, result.context,
                             SessionTokens::mark_of(result.is_degraded, result.is_partial));
    SessionHistory::Known& known = key.uses[session.number].known;
    known.holders.clear();
    if (result.is_degraded) known.writes = known.replaced = {};
    then();
  };
  core_of(session).run(
      client::read_call(bare_key(key.name), options, Door::kTimeout, host_.alive.guard(done)));
}

void SessionClients::judge_read(Session& session, Key& key, const client::ReadResult& result,
                                const SessionHistory::Facts& facts) {
  Use& use = key.uses[session.number];
  report(key, key.history.judge_service(use.known, result, facts));
  if (facts.is_calm) count("reads in calm");
  if (result.error) return count(std::string("reads refused as ") + to_text(result.error->code));
  if (result.is_degraded) {
    const char* cause = key.history.cause_of_mark(use.known, facts);
    count(std::string("reads marked after ") + (cause != nullptr ? cause : "a fallback"));
  } else if (use.known.writes.any()) {
    host_.excuses.count("own writes", !key.history.is_serial());
    count(result.answered > result.required ? "reads that needed more replicas"
                                            : "reads that needed no more replicas");
  }
  const auto verdict = key.history.read(use.known, writes_shown_by(result.values), result, facts);
  report(key, verdict.finding);
  use.read = {result.context, verdict.basis};
  use.written.reset();
}

SessionHistory::Facts SessionClients::facts_of(const Key& key, const Use& use, Instant begun,
                                               bool allows_mark) {
  const Scene& scene = host_.scene;
  const auto is_lost = [&scene](const auto& node) { return scene.is_lost(*node); };

  // Other clients stall links, and an outsider delays them.
  const bool is_undisturbed = scene.injector->injected().empty() && begun > created_ + kMeetTime &&
                              !scene.changes_ring() && !scene.has(Feature::Chains) &&
                              !scene.has(Feature::CrdtDeletes) && !scene.has(Feature::Secured) &&
                              !scene.has(Fault::ClientCut);
  const bool is_calm = is_at_rest_ ? std::ranges::none_of(scene.nodes, is_lost)
                                   : is_undisturbed && scene.has_one_view();
  // A read that allows a mark gives up on an owner that takes longer than this option says.
  const bool may_give_up = allows_mark && std::ranges::any_of(scene.nodes, [](const auto& node) {
                             return node->config().replication.replica_timeout() < kMaxAnswerTime;
                           });
  const Instant since = use.known.since.value_or(begun);
  // A node may notice only much later that its disk is old or has rotted.
  const bool loses_late = scene.has(Fault::Damage) || scene.has(Fault::BadPages) ||
                          scene.has(Fault::OldCopy) || scene.has(Fault::Copies);
  return {
      .call = {begun, host_.now()},
      .clock_error = 500ms + 2 * host_.clocks().max_error(),
      .owners = scene.history.replicas_of(key.name).max,
      .is_calm = is_calm && !may_give_up,
      .allows_mark = allows_mark,
      .is_purged = key.erased_at + kMaxEraseTime >= since,
      .is_lost = scene.history.excuse_for_miss(key.name, loses_late ? Instant{} : since) != nullptr,
      .has_moved = scene.changes_ring() && scene.history.has_moved(key.name, since)};
}

void SessionClients::report(const Key& key, const std::optional<Finding>& finding) {
  if (!finding || (finding->excuse != nullptr && host_.excuses.use_if(finding->excuse, true)))
    return;
  host_.report({finding->rule, key.name, finding->what});
}

void SessionClients::settle() {
  for (Key& key : keys_) {
    if (!key.has_expiry || !host_.scene.report.violations.empty()) continue;
    const auto seen = host_.must_read(key.name);
    if (!seen || seen->context.empty()) continue;
    const Sending sending =
        begin(key, {.kind = SessionHistory::Kind::Delete, .reads = SessionHistory::Reads::All},
              "the end");
    host_.scene.door(host_.scene.witness())
        .write({key.name, std::nullopt, seen->context}, "quorum", sending.options.op);
  }
}

void SessionClients::must_serve() {
  is_at_rest_ = true;
  connections_.clear();  // They may still back off from a node.
  for (Key& key : keys_) {
    std::size_t open = 0;
    for (Session& session : sessions_) {
      const std::size_t tokens = session.tokens.of(key.id).size();
      if (tokens == 0 || tokens > SessionTokens::kMaxSent) continue;
      ++open;
      read(session, key, [&open] { --open; });
    }
    PARLEY_CHECK(host_.scene.world.run_until([&open] { return open == 0; }, 2 * Door::kTimeout));
  }
}

}  // namespace parley::sim
