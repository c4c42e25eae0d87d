#include "runtime/tls/datagram_guard.h"

#include <algorithm>

#include "base/codec.h"

namespace parley::runtime {
namespace {

constexpr std::size_t kMaxResendable = 1024;
constexpr Duration kResendTimeout = 2s;
constexpr Duration kStaleRetryPause = 1s;
constexpr std::uint64_t kWindowBits = 64;

}  // namespace

Bytes Envelope::encode() const {
  ByteWriter out(128 + payload.size());
  out.number(static_cast<std::uint8_t>(kind));
  for (const Endpoint* end : {&from, &to}) {
    out.sized(end->address);
    out.number(end->port);
  }
  for (const auto number : {from_session, to_session, counter}) out.number(number);
  if (kind == Kind::Retry) {
    out.number(refused);
    out.number(highest);
  }
  out.raw(payload);
  return out.take();
}

std::optional<Envelope> Envelope::decode(ByteView bytes) {
  ByteReader in(bytes);
  Envelope out;
  out.kind = static_cast<Kind>(in.number<std::uint8_t>());
  for (Endpoint* end : {&out.from, &out.to}) {
    end->address = in.sized();
    end->port = in.number<std::uint16_t>();
  }
  for (auto* number : {&out.from_session, &out.to_session, &out.counter}) {
    *number = in.number<std::uint64_t>();
  }
  if (out.kind == Kind::Retry) {
    out.refused = in.number<std::uint64_t>();
    out.highest = in.number<std::uint64_t>();
  }
  out.payload = in.raw(in.left());
  if (!in.ok() || out.kind < Kind::Data || out.kind > Kind::Retry) return std::nullopt;
  return out;
}

bool DatagramGuard::Window::take(std::uint64_t counter) {
  if (counter > highest) {
    seen = counter - highest < kWindowBits ? seen << (counter - highest) : 0;
    highest = counter;
  }
  if (highest - counter >= kWindowBits) return false;
  const std::uint64_t bit = std::uint64_t{1} << (highest - counter);
  return (std::exchange(seen, seen | bit) & bit) == 0;
}

DatagramGuard::DatagramGuard(std::vector<Endpoint> own, Random random)
    : own_(std::move(own)), random_(std::move(random)), session_(random_.next() | 1) {}

Envelope DatagramGuard::addressed(Envelope::Kind kind, const Endpoint& to,
                                  std::uint64_t to_session) {
  return {kind, own_.front(), to, session_, to_session, ++counter_};
}

Envelope DatagramGuard::send(Instant now, Envelope::Kind kind, const Endpoint& to, Bytes payload) {
  forget_old(now);
  Envelope out = addressed(kind, to, sessions_[to]);
  out.payload = std::move(payload);
  sent_.push_back({now, out});
  return out;
}

DatagramGuard::Verdict DatagramGuard::receive(Instant now, const Envelope& in) {
  forget_old(now);
  if (std::ranges::find(own_, in.to) == own_.end()) return {};
  if (in.to_session != session_) return {false, retry(in, in.counter, 0)};
  counter_ = std::max(counter_, in.highest);
  Window& window = windows_[in.from_session];
  if (!window.take(in.counter)) {
    if (now - window.told_at < kStaleRetryPause) return {};
    window.told_at = now;
    return {false, retry(in, 0, window.highest)};
  }
  sessions_[in.from] = in.from_session;
  return {true, in.kind == Envelope::Kind::Retry ? resend(in) : std::nullopt};
}

std::optional<Envelope> DatagramGuard::retry(const Envelope& in, std::uint64_t refused,
                                             std::uint64_t highest) {
  if (in.kind == Envelope::Kind::Retry) return std::nullopt;
  Envelope out = addressed(Envelope::Kind::Retry, in.from, in.from_session);
  out.refused = refused;
  out.highest = highest;
  return out;
}

std::optional<Envelope> DatagramGuard::resend(const Envelope& in) {
  const auto found =
      std::ranges::find(sent_, in.refused, [](const Sent& one) { return one.envelope.counter; });
  if (found == sent_.end()) return std::nullopt;
  Envelope out = addressed(found->envelope.kind, found->envelope.to, in.from_session);
  out.payload = std::move(found->envelope.payload);
  sent_.erase(found);
  return out;
}

void DatagramGuard::forget_old(Instant now) {
  while (sent_.size() >= kMaxResendable ||
         (!sent_.empty() && now - sent_.front().at > kResendTimeout)) {
    sent_.pop_front();
  }
  if (windows_.size() < kMaxSessions && sessions_.size() < kMaxSessions) return;
  // A window may go only together with the session that its datagrams name.
  session_ = random_.next() | 1;
  windows_.clear();
  sessions_.clear();
}

}  // namespace parley::runtime
