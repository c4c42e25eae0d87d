#include "runtime/tls/sealed_socket.h"

namespace parley::runtime {
namespace {

constexpr ByteView kSealedMagic = "PLYS";
constexpr std::size_t kMaxSealedBytes = 1232;  // IPv6's least MTU less its headers
constexpr std::size_t kMaxWastedPerSecond = 200;

}  // namespace

Status SealedSocket::bind(Network& wire, const Endpoint& at) {
  auto bound = wire.bind_datagrams(
      at, [this](const Endpoint& source, ByteView bytes) { receive(source, bytes); });
  if (!bound) return bound.error();
  wire_ = std::move(*bound);
  return Done{};
}

bool SealedSocket::send(const Endpoint& to, ByteView payload) {
  if (world_.allows_plain) wire_->send(to, payload);
  const auto kind = world_.allows_plain ? Envelope::Kind::Copy : Envelope::Kind::Data;
  return send_sealed(guard_.send(world_.clock.now(), kind, to, Bytes(payload)));
}

bool SealedSocket::send_sealed(const Envelope& envelope) {
  return wire_->send(envelope.to, Bytes(kSealedMagic) + world_.seal.seal(envelope.encode()));
}

// A limit for the addresses of peers too would let a flood blind the failure detector.
bool SealedSocket::may_open(const Endpoint& source) {
  if (world_.clock.now() - counted_since_ >= 1s) {
    counted_since_ = world_.clock.now();
    wasted_ = 0;
  }
  return wasted_ < kMaxWastedPerSecond || guard_.is_peer(source) || translated_.contains(source);
}

void SealedSocket::receive(const Endpoint& source, ByteView bytes) {
  const auto drop = [this](const char* reason) { world_.dropped.with({reason}).add(); };
  if (!bytes.starts_with(kSealedMagic)) {
    return world_.allows_plain ? world_.on_datagram(source, bytes) : drop("plain");
  }
  if (bytes.size() > kMaxSealedBytes) return drop("forged");
  if (!may_open(source)) return drop("flood");
  const auto opened = world_.seal.open(bytes.substr(kSealedMagic.size()));
  const auto in = opened ? Envelope::decode(*opened) : std::nullopt;
  if (!in) {
    ++wasted_;
    return drop("forged");
  }
  const auto verdict = guard_.receive(world_.clock.now(), *in);
  if (verdict.answer) send_sealed(*verdict.answer);
  if (!verdict.is_fresh) {
    ++wasted_;
    return drop("stale");
  }
  if (translated_.size() >= DatagramGuard::kMaxSessions) translated_.clear();
  if (source != in->from) translated_.insert(source);
  const bool came_in_plain = in->kind == Envelope::Kind::Copy && world_.allows_plain;
  if (in->kind != Envelope::Kind::Retry && !came_in_plain)
    world_.on_datagram(in->from, in->payload);
}

}  // namespace parley::runtime
