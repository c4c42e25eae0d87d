#include "runtime/tls/lobby.h"

#include <algorithm>

#include <arpa/inet.h>
#include <array>
#include "base/crypto/tls_session.h"
#include "base/lifetime.h"
#include "runtime/tls/stream_callbacks.h"

namespace parley::runtime {
namespace {

constexpr std::size_t kStepBytes = 2_KiB;
// For the work that a step leaves to later turns, where it cannot be measured.
constexpr Duration kCostOfStep = 30us, kCostOfByte = 150ns;
// A step that seems longer was interrupted, as when the process is stopped.
constexpr Duration kMaxStepCost = 20ms;
// So much pause may be owed before it is taken.
constexpr Duration kLobbyBurst = 2ms;
// A burst grows by the time that other work has delayed it, or long turns would starve all logins.
constexpr Duration kMaxBurstGrowth = 40ms;
// At the limit of bytes, the listener has this long to find a login in what it was given.
constexpr Duration kLimitGrace = 250ms;
// A refused connection is closed after so much silence.
constexpr Duration kRefusedLinger = 1s;

bool is_partial_hello(ByteView bytes) {
  constexpr std::size_t kHeaderBytes = 5;
  if (!bytes.starts_with(crypto::kTlsHandshake) || bytes.size() >= kStepBytes) return false;
  if (bytes.size() < kHeaderBytes) return true;
  const auto byte = [bytes](std::size_t i) {
    return std::size_t{static_cast<unsigned char>(bytes[i])};
  };
  return bytes.size() < kHeaderBytes + 256 * byte(3) + byte(4);
}

// One machine may have a whole /64 of IPv6.
std::string host_of(const std::string& address) {
  std::array<char, 16> v6{};
  return inet_pton(AF_INET6, address.c_str(), v6.data()) == 1 ? to_hex({v6.data(), 8}) : address;
}

}  // namespace

class Lobby::Stranger final : public Connection {
 public:
  Stranger(std::shared_ptr<Lobby> lobby, FairQueue::Id id, std::unique_ptr<Connection> wire,
           Claim claim)
      : lobby_(std::move(lobby)),
        id_(id),
        wire_(std::move(wire)),
        claim_(std::move(claim)),
        timer_(lobby_->loop_),
        limit_timer_(lobby_->loop_) {
    state_->remote = wire_->remote();
    state_->on_login = lifetime_.guard([this] { admit(); });
    state_->on_refusal = lifetime_.guard([this] { expect_login(); });
    lobby_->strangers_[id_] = this;
    lobby_->queue_.add(host(), id_);
    wire_->listen_to([this](ByteView bytes) { receive(bytes); },
                     [this](const Error& why) { end(why); });
    expect_login();
  }
  ~Stranger() override {
    leave();
    state_->take_place = [] { return false; };
  }

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    callbacks_.set(std::move(on_bytes), std::move(on_closed));
  }
  void send(Bytes bytes) override {
    if (state_->is_stranger) sent_ += bytes.size();
    if (sent_ > kMaxBytesBeforeLogin) return expel("it asked too much before a login");
    if (wire_) wire_->send(std::move(bytes));
  }
  std::size_t unsent_bytes() const override { return wire_ ? wire_->unsent_bytes() : 0; }
  std::size_t trim() override { return waiting_.capacity() + (wire_ ? wire_->trim() : 0); }
  void prefer() override {
    if (wire_) wire_->prefer();
  }
  void set_reading(bool on) override {
    if (std::exchange(is_reading_, on) != on) go_on();
  }
  Endpoint remote() const override { return state_->remote; }
  Instant arrived() const override { return wire_ ? wire_->arrived() : Instant::max(); }
  LoginStatePtr login_state() const override { return state_; }

  // Hands on some of what waits, and tells how much. That may destroy this.
  std::size_t step() {
    if (claim_) {
      hand_over();
      return 0;
    }
    if (!is_reading_ || waiting_.empty()) return 0;
    const Bytes some = waiting_.substr(0, state_->is_stranger ? kStepBytes : Bytes::npos);
    waiting_.erase(0, some.size());
    received_ += some.size();
    if (waiting_.empty()) {
      waiting_.shrink_to_fit();
      // The listener has a turn between the last bytes and the end of the stream.
      lobby_->loop_.post(lifetime_.guard([this] { go_on(); }));
    } else {
      go_on();
    }
    is_refused_ ? linger() : callbacks_.deliver(some);
    return some.size();
  }

  void expel(const char* why) {
    if (!wire_) return;
    lobby_->closed_(state_->remote, why);
    end({ErrorCode::NoAnswer, why});
  }

 private:
  std::string host() const { return host_of(state_->remote.address); }
  // For those that have sent more than a login needs. Behind a proxy they share a host with users.
  std::string slow_lane() const { return host() + "+"; }

  void receive(ByteView bytes) {
    if (!state_->is_stranger && waiting_.empty()) return callbacks_.deliver(bytes);
    waiting_ += bytes;
    go_on();
  }

  bool is_at_limit() const {
    return state_->is_stranger && !state_->discards_input && received_ >= kMaxBytesBeforeLogin;
  }

  // Many clients read an answer only when they have sent everything, so the rest is discarded.
  void refuse_if_at_limit() {
    if (is_at_limit()) {
      is_refused_ = state_->discards_input = true;
      state_->take_place = [] { return false; };
      linger();
      state_->on_limit("this node takes at most 64 KiB before a login over TLS");
    }
    go_on();
  }

  void linger() {
    limit_timer_.after(kRefusedLinger, [this] {
      waiting_.empty() ? expel("it sent too much before a login") : linger();
    });
  }

  // Past the limit it waits, since a login may be among what was handed on.
  void go_on() {
    if (!wire_) return;
    if (is_at_limit() && state_->on_limit && !limit_timer_.pending())
      limit_timer_.after(kLimitGrace, [this] { refuse_if_at_limit(); });
    const bool may_read = is_reading_ && !is_at_limit();
    // OpenSSL takes 70 kB for a handshake, so none begins before its first record is there.
    const bool has_work = !waiting_.empty() && !(claim_ && is_partial_hello(waiting_));
    wire_->set_reading(may_read && !has_work);
    if (!may_read || !has_work) return;
    if (!state_->is_stranger) return lobby_->loop_.post(lifetime_.guard([this] { step(); }));
    lobby_->queue_.wait(received_ < kStepBytes * 2 ? host() : slow_lane(), id_);
    lobby_->schedule();
  }

  void hand_over() {
    go_on();
    const Bytes first = waiting_.substr(0, 1);
    std::exchange(claim_, nullptr)(std::move(lobby_->unclaimed_.extract(id_).mapped()), first);
  }

  void expect_login() {
    if (timer_.pending() || !wire_) return;
    timer_.after(kLoginTimeout, [this] {
      if (claim_ && waiting_.empty()) return hand_over();
      expel(state_->is_stranger ? "it did not log in within 10 s"
                                : "its login is not valid any more");
    });
  }

  void admit() {
    timer_.cancel();
    if (!std::exchange(state_->is_stranger, false)) return;
    leave();
    go_on();
  }

  void leave() {
    if (lobby_->strangers_.erase(id_) == 0) return;
    lobby_->queue_.remove(host(), id_);
    lobby_->queue_.remove(slow_lane(), id_);
  }

  void end(const Error& why) {
    lobby_->loop_.post(lifetime_.guard([this, why] {
      if (!claim_) return callbacks_.close(why);
      const auto gone = lobby_->unclaimed_.extract(id_);
    }));
    leave();
    timer_.cancel();
    limit_timer_.cancel();
    Bytes().swap(waiting_);
    wire_.reset();
  }

  const std::shared_ptr<Lobby> lobby_;
  const FairQueue::Id id_;
  const LoginStatePtr state_ = std::make_shared<LoginState>();
  std::unique_ptr<Connection> wire_;  // null: closed
  Claim claim_;                       // null: it was handed over
  StreamCallbacks callbacks_;
  Bytes waiting_;  // about one read of the socket
  std::size_t received_ = 0, sent_ = 0;
  bool is_reading_ = true, is_refused_ = false;
  Timer timer_, limit_timer_;
  Lifetime lifetime_;
};

Lobby::Lobby(Loop& loop, const LobbyLimits& limits, Closed closed)
    : loop_(loop), limits_(limits), closed_(std::move(closed)), timer_(loop) {}

Lobby::~Lobby() = default;

void Lobby::enter(std::unique_ptr<Connection> wire, Claim claim) {
  const FairQueue::Id id = ++entered_;
  unclaimed_[id] =
      std::make_unique<Stranger>(shared_from_this(), id, std::move(wire), std::move(claim));
  if (strangers_.size() <= limits_.max_connections) return;
  strangers_.at(queue_.to_evict())->expel("too many connections have not logged in yet");
}

void Lobby::stop() {
  timer_.cancel();
  unclaimed_.clear();
}

void Lobby::schedule() {
  if (timer_.pending() || !queue_.has_waiting()) return;
  const Instant due = std::max(loop_.now(), paused_until_ - kLobbyBurst / 2);
  timer_.at(due, [this, due] { work(due); });
}

void Lobby::work(Instant due) {
  const auto self = shared_from_this();
  const Instant begun = loop_.now();
  const Duration burst = kLobbyBurst + std::clamp<Duration>(begun - due, {}, kMaxBurstGrowth);
  while (queue_.has_waiting() && paused_until_ <= begun + burst) {
    const Instant before = loop_.now();
    const auto bytes = static_cast<std::int64_t>(strangers_.at(queue_.take_next())->step());
    const Duration cost =
        std::min(loop_.now() - before, kMaxStepCost) + kCostOfStep + bytes * kCostOfByte;
    paused_until_ = std::max(paused_until_, before) + cost * (1 + limits_.pause_factor);
  }
  timer_.cancel();
  schedule();
}

}  // namespace parley::runtime
