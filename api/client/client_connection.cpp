#include "api/client/client_connection.h"

#include <capnp/rpc-twoparty.h>

#include <algorithm>
#include <utility>

#include "api/client/held_finishes.h"
#include "api/client/node_clock.h"
#include "api/client/stranger.h"
#include "api/schema/client_codec.h"
#include "base/check.h"
#include "runtime/first_bytes.h"
#include "runtime/kj/kj_port.h"
#include "runtime/tls/tls_stream.h"

namespace parley::client {

namespace {

constexpr Duration kDialTimeout = 3s, kAnswerTimeout = 10s;
constexpr Duration kBackOffLeast = 50ms, kBackOffMost = 1s;
// A stopped node accepts connections too; what is sent to it may still be done.
constexpr Duration kFirstWordMost = 100ms;
// A merge refuses nothing, so a key may hold what several minters allowed each: as much as a frame
// between nodes. Reading every pointer twice must still be possible.
constexpr std::size_t kReplyBytesMost = 33_MiB;
constexpr std::uint64_t kTraversalWordsMost = 2 * kReplyBytesMost / 8 + 1_MiB;
constexpr int kNestingMost = 64;  // each level of a CommandReply counts twice

capnp::ReaderOptions reader_options() {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = kTraversalWordsMost;
  options.nestingLimit = kNestingMost;
  return options;
}

runtime::KjStreamLimits stream_limits() {
  runtime::KjStreamLimits limits;
  limits.message_bytes_most = kReplyBytesMost;
  return limits;
}

}  // namespace

struct ClientConnection::Session {
  explicit Session(std::unique_ptr<runtime::Connection> connection)
      : stream(runtime::kj_stream(std::move(connection), stream_limits())),
        vats(*stream, capnp::rpc::twoparty::Side::CLIENT, reader_options()),
        rpc(capnp::makeRpcClient(vats)) {
    capnp::MallocMessageBuilder message(8);
    auto server = message.getRoot<capnp::rpc::twoparty::VatId>();
    server.setSide(capnp::rpc::twoparty::Side::SERVER);
    parley = kj::heap(rpc.bootstrap(server).castAs<api::schema::Parley>());
  }

  kj::Own<kj::AsyncIoStream> stream;
  capnp::TwoPartyVatNetwork vats;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  kj::Own<api::schema::Parley::Client> parley;
  kj::Own<api::schema::KeyValue::Client> key_value;
  kj::Own<api::schema::Admin::Client> admin;  // asked for when first used
  kj::Promise<void> watch = nullptr, login = nullptr, clock_answer = nullptr, topology = nullptr;
  NodeClock clock;
};

ClientConnection::ClientConnection(Endpoint endpoint, runtime::Loop& loop,
                                   runtime::Network& network, LoginSource login,
                                   const KnownCluster* cluster)
    : endpoint_(std::move(endpoint)),
      loop_(loop),
      network_(network),
      login_(std::move(login)),
      cluster_(cluster),
      first_word_(loop),
      clock_timer_(loop) {}

ClientConnection::~ClientConnection() = default;

void ClientConnection::when_ready(std::function<void(Status)> ready, bool needs_clock,
                                  Instant since) {
  needs_clock_ = needs_clock_ || needs_clock;
  waiting_.push_back({std::move(ready), since});
  if (first_word_.pending()) return;
  if (session_ != nullptr) {
    loop_.post(lifetime_.guard([this] {
      if (first_word_.pending()) return;
      // It may have broken since: then dial once more.
      if (session_ != nullptr)
        release_waiting();
      else
        dial();
    }));
  } else if (loop_.now() < dial_not_before_) {
    loop_.post(lifetime_.guard([this] {
      if (session_ == nullptr && !dialling_) tell_waiting(last_error_);
    }));
  } else {
    dial();
  }
}

void ClientConnection::open_in_background() {
  if (session_ == nullptr && loop_.now() >= dial_not_before_) dial();
}

void ClientConnection::dial() {
  if (std::exchange(dialling_, true)) return;
  network_.connect("", endpoint_, kDialTimeout,
                   lifetime_.guard([this](Result<std::unique_ptr<runtime::Connection>> result) {
                     dialled(std::move(result));
                   }));
}

void ClientConnection::dialled(Result<std::unique_ptr<runtime::Connection>> result) {
  dialling_ = false;
  if (!result) {
    // A longer pause would hide a node that has restarted, while the next one already stops.
    back_off_ = kBackOffLeast;
    return refuse({ErrorCode::Unreachable, result.error().message});
  }
  if (login_) return log_in(std::move(*result));
  // Later: the stream is in the middle of reading.
  auto look = [this](const Bytes& first) {
    loop_.post(lifetime_.guard([this, stranger = stranger_of(first)] { heard(stranger); }));
  };
  begin_session(
      runtime::with_first_bytes(with_held_finishes(std::move(*result), loop_), std::move(look)));
  if (!is_checked_) return check_cluster();
  if (is_node_) {
    back_off_ = {};
    return release_waiting();
  }
  first_word_.after(kFirstWordMost, [this] { release_waiting(); });
}

void ClientConnection::begin_session(std::unique_ptr<runtime::Connection> connection) {
  session_ = std::make_unique<Session>(std::move(connection));
  dc_.clear();
  check_cluster_again();
  auto session_ended = lifetime_.guard([this, session = session_.get()] {
    if (session == session_.get()) broken();
  });
  session_->watch = session_->vats.onDisconnect()
                        .then([session_ended]() mutable { session_ended(); },
                              [session_ended](kj::Exception&&) mutable { session_ended(); })
                        .eagerlyEvaluate(nullptr);
  ask_clock();
}

void ClientConnection::ask_clock() {
  session_->clock.asked(loop_.now());
  auto call = session_->parley->keyValueRequest().send();
  if (session_->key_value.get() == nullptr) session_->key_value = kj::heap(call.getService());
  auto answered = [this, session = session_.get()](auto&& answer) {
    if (session != session_.get()) return;
    session->clock.answered(answer.getClockMs(), loop_.now(), loop_.wall());
    dc_ = text_of(answer.getDc());
    // Later, since this promise cannot replace itself.
    if (clock_timer_.pending()) clock_timer_.after(0s, [this] { release_waiting(); });
  };
  const auto ignore = [](kj::Exception&&) {};  // see broken()
  session_->clock_answer = call.then(kj::mv(answered)).eagerlyEvaluate(ignore);
}

void ClientConnection::check_cluster() {
  first_word_.after(kAnswerTimeout, [this] {
    reject({ErrorCode::Unreachable, "it accepts but does not answer"});
  });
  auto request = key_value().topologyRequest();
  request.setKeyspace("default");
  auto answered = [this, session = session_.get()](auto&& answer) {
    if (session != session_.get()) return;
    first_word_.cancel();
    if (const auto failure = read_failure(answer.getFailure())) return reject(*failure);
    is_checked_ = cluster_->matches(read_topology(answer.getTopology()));
    back_off_ = is_checked_ ? Duration{} : kBackOffMost;
    if (is_checked_) return release_waiting();
    reject({ErrorCode::Unreachable, "a node of another cluster answers there"});
  };
  const auto ignore = [](kj::Exception&&) {};  // see broken()
  session_->topology = request.send().then(kj::mv(answered)).eagerlyEvaluate(ignore);
}

void ClientConnection::release_waiting() {
  if (first_word_.pending()) return;
  if (!is_checked_) return check_cluster();
  if (!needs_clock_) return tell_waiting(Done{});
  const Instant now = loop_.now();
  const WallTime wall = loop_.wall();
  const NodeClock& clock = session_->clock;
  const bool is_current = clock.is_current(now, wall);
  // No call waits for those behind it, or a steady stream of retries would hold up all.
  const auto held = std::ranges::find_if(waiting_, [&](const Waiting& one) {
    return !is_current || !clock.was_compared_since(one.since);
  });
  if (held == waiting_.end() ? clock.should_ask(now, wall) : !clock.is_asking()) ask_clock();
  if (held == waiting_.end()) return tell_waiting(Done{});
  if (!clock_timer_.pending()) {
    clock_timer_.after(kAnswerTimeout, [this] {
      refuse({ErrorCode::Unreachable, "it accepts but does not answer"});
    });
  }
  const std::vector<Waiting> released(std::make_move_iterator(waiting_.begin()),
                                      std::make_move_iterator(held));
  waiting_.erase(waiting_.begin(), held);
  for (const Waiting& one : released) one.ready(Done{});
}

std::uint32_t ClientConnection::date_write() {
  return session_->clock.date_write(loop_.now(), loop_.wall());
}

bool ClientConnection::is_greeted() const {
  return session_ != nullptr && session_->clock.has_answered();
}

void ClientConnection::forget_clock() {
  if (session_ != nullptr) session_->clock.forget();
}

// Calls wait for the answer, so that it is certain that none was sent if TLS or the login fails.
void ClientConnection::log_in(std::unique_ptr<runtime::Connection> wire) {
  const ClientLogin login = login_();
  tls_failure_.clear();
  runtime::TlsStream::Terms terms{login.tls, endpoint_.address};
  terms.on_refused =
      lifetime_.guard([this](const Endpoint&, const std::string& why) { tls_failure_ = why; });
  auto tls = std::make_unique<runtime::TlsStream>(loop_, std::move(wire), std::move(terms));
  const auto look = [this](const Bytes& first) { tls_failure_ = stranger_of(first).value_or(""); };
  begin_session(runtime::with_first_bytes(with_held_finishes(std::move(tls), loop_), look));
  send_login(login.password, login.second_password);
}

void ClientConnection::log_in_again() {
  if (!login_ || session_ == nullptr || first_word_.pending()) return;
  const ClientLogin login = login_();
  send_login(login.password, login.second_password);
}

void ClientConnection::send_login(const std::string& password, const std::string& second) {
  first_word_.after(kAnswerTimeout, [this] {
    reject({ErrorCode::Unreachable, "it did not answer the login"});
  });
  auto request = session_->parley->loginRequest();
  request.setPassword(text_for(password));
  auto answered = [this, second, session = session_.get()](auto&& answer) {
    if (session != session_.get()) return;
    const auto failure = read_failure(answer.getFailure());
    // Later, since this promise cannot replace itself.
    if (failure && !second.empty())
      return first_word_.after(0s, [this, second] { send_login(second, ""); });
    first_word_.cancel();
    if (failure) return reject(*failure);
    back_off_ = {};
    release_waiting();
  };
  session_->login = request.send().then(kj::mv(answered)).eagerlyEvaluate([](kj::Exception&&) {
  });  // see broken()
}

void ClientConnection::reject(const Error& error) {
  clock_timer_.cancel();
  broken();
  back_off_ = std::clamp(back_off_ * 2, kBackOffLeast, kBackOffMost);
  // The refusal of a node that may be in another cluster says nothing about ours.
  const bool counts = is_checked_ || error.code == ErrorCode::NotReady;
  refuse(counts ? error : Error{ErrorCode::Unreachable, error.message});
}

void ClientConnection::heard(const std::optional<std::string>& stranger) {
  is_node_ = !stranger;
  if (stranger) back_off_ = kBackOffMost;
  if (!stranger && !is_checked_) return;
  if (!first_word_.pending() && !(stranger && clock_timer_.pending())) return;
  first_word_.cancel();
  if (stranger) return refuse({ErrorCode::Unreachable, *stranger});
  back_off_ = {};
  release_waiting();
}

void ClientConnection::refuse(const Error& error) {
  const std::string& why = error.message;
  dial_not_before_ = loop_.now() + back_off_;
  const bool is_named = why.find(to_text(endpoint_)) != std::string::npos;
  last_error_ = {error.code, is_named ? why : to_text(endpoint_) + ": " + why,
                 error.retry_after_ms};
  tell_waiting(last_error_);
}

void ClientConnection::tell_waiting(const Status& status) {
  needs_clock_ = false;
  clock_timer_.cancel();
  for (const Waiting& one : std::exchange(waiting_, {})) one.ready(status);
}

void ClientConnection::broken() {
  // The session cannot be destroyed inside one of its own promises, nor outlive the port: it stays
  // ours until a later turn, or until this connection goes.
  dying_.push_back(std::move(session_));
  loop_.post(lifetime_.guard([this] { dying_.clear(); }));
  if (!first_word_.pending() && !clock_timer_.pending()) return;
  clock_timer_.cancel();
  // It may just have been old.
  if (!first_word_.pending() && dying_.back()->clock.has_answered()) return dial();
  first_word_.cancel();
  back_off_ = std::clamp(back_off_ * 2, kBackOffLeast, kBackOffMost);
  refuse({ErrorCode::Unreachable,
          tls_failure_.empty() ? "it closed the connection without a word" : tls_failure_});
}

api::schema::KeyValue::Client ClientConnection::key_value() {
  PARLEY_CHECK(session_ != nullptr);
  return *session_->key_value;
}

api::schema::Admin::Client ClientConnection::admin() {
  PARLEY_CHECK(session_ != nullptr);
  if (session_->admin.get() == nullptr) {
    session_->admin = kj::heap(session_->parley->adminRequest().send().getService());
  }
  return *session_->admin;
}

}  // namespace parley::client
