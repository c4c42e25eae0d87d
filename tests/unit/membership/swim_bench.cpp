#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {

NodeId id(std::uint8_t n) {
  NodeId out;
  out.octets[0] = n;
  return out;
}

Bench::Bench(std::uint8_t peers, SwimOptions options)
    : swim(options, id(kMe), {7, 99, kSettled}, Random(1)) {
  for (std::uint8_t n = 2; n < 2 + peers; ++n) {
    swim.learn(now, at(n), {id(n), 1, 0, Liveness::Alive, {}, 0}, out);
  }
  answer_all();
  run(1ms);
}

Datagram Bench::from(std::uint8_t n, DatagramKind kind, std::vector<Claim> updates) const {
  Datagram d;
  d.kind = kind;
  d.sender = id(n);
  d.generation = 1;
  d.nonce = n;
  d.updates = std::move(updates);
  return d;
}

void Bench::begin_boot(Datagram d) {
  const auto before = std::exchange(out.sends, {});
  hear(d);
  const auto asked = std::exchange(out.sends, before);
  for (const auto& send : asked) {
    if (send.datagram.kind != DatagramKind::Ping || send.datagram.target != d.sender) continue;
    d.kind = DatagramKind::Ack;
    d.sequence = send.datagram.sequence;
    hear(d);
  }
}

void Bench::answer_all(const std::vector<std::uint8_t>& silent) {
  const auto sends = std::exchange(out.sends, {});
  for (const auto& send : sends) {
    if (send.datagram.kind != DatagramKind::Ping) continue;
    const std::uint8_t n = send.datagram.target.octets[0];
    if (std::find(silent.begin(), silent.end(), n) != silent.end()) continue;
    Datagram ack = from(n, DatagramKind::Ack);
    ack.incarnation = swim.peers().at(id(n)).claim.incarnation;
    ack.generation = swim.peers().at(id(n)).claim.generation;
    ack.sequence = send.datagram.sequence;
    hear(ack);
  }
}

void Bench::run(Duration span, const std::vector<std::uint8_t>& silent) {
  const Instant end = now + span;
  while (true) {
    const Instant wake = std::min(end, std::max(now, swim.next_wake()));
    now = wake;
    swim.on_tick(now, Duration(0), out);
    answer_all(silent);
    if (now >= end) return;
    if (swim.next_wake() <= now) now += 1ms;
  }
}

std::size_t Bench::count(DatagramKind kind) const {
  return static_cast<std::size_t>(std::count_if(
      out.sends.begin(), out.sends.end(), [&](const auto& s) { return s.datagram.kind == kind; }));
}

bool Bench::told(std::uint8_t whom, const Claim& claim) const {
  return std::any_of(out.sends.begin(), out.sends.end(), [&](const auto& s) {
    const auto& updates = s.datagram.updates;
    return s.to == at(whom) && std::find(updates.begin(), updates.end(), claim) != updates.end();
  });
}

Claim claim(std::uint8_t n, Liveness liveness, Incarnation incarnation, Generation generation,
            std::uint8_t accuser) {
  return {id(n), generation, incarnation, liveness, accuser == 0 ? NodeId{} : id(accuser), 0};
}

}  // namespace parley::membership
