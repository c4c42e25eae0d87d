#include "tests/sim/security/outsider.h"

#include <algorithm>
#include <utility>

#include "tests/sim/run/door.h"

namespace parley::sim {
namespace {

constexpr std::uint16_t kTappedPeerPort = 7401;
constexpr std::size_t kMaxTapeBytes = 4096, kRecentPackets = 64;
// One in so many.
constexpr std::uint64_t kActsPerDial = 40, kDatagramsPerDelay = 50, kWritesPerDamage = 2000;

// TLS 1.3 (RFC 8446, sections 2 and 5.2). A server's part of the handshake has four encrypted
// messages, and one more if it asks for a certificate.
constexpr char kEncryptedRecord = 0x17;
constexpr std::size_t kRecordHeaderBytes = 5, kAlertRecordBytes = 19, kHandshakeRecords = 4;

std::vector<std::size_t> encrypted_record_sizes(ByteView bytes) {
  std::vector<std::size_t> out;
  while (bytes.size() >= kRecordHeaderBytes) {
    const std::size_t size = std::size_t{256} * static_cast<std::uint8_t>(bytes[3]) +
                             static_cast<std::uint8_t>(bytes[4]);
    if (bytes[0] == kEncryptedRecord) out.push_back(size);
    bytes.remove_prefix(std::min(bytes.size(), kRecordHeaderBytes + size));
  }
  return out;
}

}  // namespace

void Outsider::Tape::record(ByteView more) {
  bytes += more.substr(0, kMaxTapeBytes - bytes.size());
}

Outsider::Outsider(fake::World& world, Random random, Fail fail)
    : world_(world),
      host_(world.node("127.0.66.1")),
      random_(std::move(random)),
      fail_(std::move(fail)) {
  act();
}

// A node with another secret would refuse ours first, and ours would never get to judge its key.
void Outsider::pose_with(const crypto::Secret& secret, const std::vector<Bytes>& public_keys) {
  pose_ = crypto::peer_context({secret});
  std::const_pointer_cast<crypto::TlsContext>(pose_)->peer_keys = public_keys;
}

void Outsider::within(Duration span, std::function<void()> task) {
  const auto pause = random_.below(static_cast<std::uint64_t>(span.count()));
  host_.loop().start_timer(world_.now() + Duration(static_cast<std::int64_t>(pause)),
                           alive_.guard(std::move(task)));
}

void Outsider::act() {
  within(200ms, [this] { act(); });
  if (taps.empty()) return;
  if (!packets_.empty()) send_datagram();
  if (!tapes_.empty() && random_.below(kActsPerDial) == 0) dial();
}

Endpoint Outsider::any_node() {
  const auto index = static_cast<std::ptrdiff_t>(random_.below(taps.size()));
  return {std::next(taps.begin(), index)->first, kTappedPeerPort};
}

Bytes Outsider::altered(Bytes bytes) {
  if (bytes.size() < 2) return bytes;
  const std::size_t at = 1 + random_.below(bytes.size() - 1);
  switch (random_.below(4)) {
    case 0: return bytes.substr(0, at);
    case 1: return bytes.substr(at);
    case 2: return bytes + bytes;
    default: bytes[at] = static_cast<char>(bytes[at] ^ (1 << random_.below(8))); return bytes;
  }
}

// A new process remembers nothing, so it gets what the last one there got.
Instant Outsider::greet(const Endpoint& at) {
  std::size_t left = kRecentPackets / 4;
  for (auto packet = packets_.rbegin(); packet != packets_.rend() && left > 0; ++packet) {
    if (packet->to != at || !packet->was_delivered) continue;
    within(50ms, [this, &old = *packet] { replay(old, old.from); });
    --left;
  }
  return world_.now();
}

bool Outsider::lets_pass(const Endpoint& from, const Endpoint& to, ByteView datagram) {
  packets_.push_back({from, to, Bytes(datagram), world_.now()});
  Packet& packet = packets_.back();
  by_bytes_.emplace(packet.bytes, &packet);
  if (!obstructs || random_.below(kDatagramsPerDelay) != 0) return true;
  within(5s, [this, &packet] { replay(packet, packet.from); });
  return false;
}

void Outsider::inject(const std::string& address, const Endpoint& source, const Bytes& datagram) {
  const auto tap = taps.find(address);
  if (tap == taps.end()) return;
  ++counts_.injected;
  tap->second->inject(source, datagram);
}

// It carries nothing new across a cut: it would be a link, where other checkers know of none.
void Outsider::replay(const Packet& packet, const Endpoint& source) {
  if (packet.was_delivered ||
      !world_.is_cut(packet.from.address, packet.to.address, fake::Traffic::Datagrams)) {
    inject(packet.to.address, source, packet.bytes);
  }
}

void Outsider::replay_all_from(const std::string& address) {
  for (const Packet& packet : packets_) {
    if (packet.from.address == address) replay(packet, packet.from);
  }
}

void Outsider::send_datagram() {
  const std::size_t among =
      random_.below(2) == 0 ? packets_.size() : std::min(packets_.size(), kRecentPackets);
  const Packet& packet = packets_[packets_.size() - 1 - random_.below(among)];
  const Endpoint sources[] = {packet.from, any_node(), {host_.address(), kTappedPeerPort}};
  const Endpoint& source = sources[random_.below(std::size(sources))];
  const std::uint64_t how = random_.below(4);
  if (how == 0) return inject(packet.to.address, source, altered(packet.bytes));
  const Endpoint to = how == 1 ? any_node() : packet.to;
  to == packet.to ? replay(packet, source) : inject(to.address, source, packet.bytes);
}

void Outsider::judge_delivery(const Endpoint& at, Instant bound, ByteView datagram) {
  ++counts_.delivered;
  const auto fail = [&](const std::string& which) {
    fail_("datagram", "membership of " + at.address + " heard a datagram " + which);
  };
  const auto found = by_bytes_.find(datagram);
  if (found == by_bytes_.end()) return fail("that no node has sent");
  Packet& packet = *found->second;
  if (packet.to != at) return fail("that was meant for " + packet.to.address);
  if (packet.sent < bound) return fail("that is older than its process");
  if (std::exchange(packet.was_delivered, true)) fail("of " + packet.from.address + " twice");
}

std::shared_ptr<Outsider::Tape> Outsider::begin_tape(const Endpoint& from, const Endpoint& to) {
  auto tape = std::make_shared<Tape>(Tape{from, to});
  if (from.address != host_.address()) {
    tape->may_alter = from.address != Door::kAddress;
    tapes_.push_back(tape);
  } else if (random_.below(2) == 0) {
    tape->from.address = any_node().address;
  }
  return tape;
}

Bytes Outsider::carry(const Tape& tape, Bytes bytes) {
  if (!obstructs || !tape.may_alter || random_.below(kWritesPerDamage) != 0) return bytes;
  return altered(std::move(bytes));
}

void Outsider::dial() {
  visits_.push_back({any_node()});
  Visit& visit = visits_.back();
  if (pose_ && random_.below(3) == 0) {
    visit.session = std::make_unique<crypto::TlsSession>(pose_, visit.to.address);
  } else {
    const Tape& tape = *tapes_[random_.below(tapes_.size())];
    if (random_.below(4) != 0) visit.to = tape.to;
    visit.tape = random_.below(4) == 0 ? altered(tape.bytes) : tape.bytes;
  }
  const auto connected = [this, &visit](Result<Wiretap::Stream> stream) {
    if (!stream) return;
    visit.stream = std::move(*stream);
    const auto judge = visit.session ? &Outsider::judge_impostor : &Outsider::judge_replay;
    visit.stream->listen_to(std::bind_front(judge, this, std::ref(visit)), [](const Error&) {});
    visit.stream->send(visit.session ? visit.session->take_output() : visit.tape);
  };
  host_.network().connect("", visit.to, 1s, alive_.guard(connected));
}

void Outsider::judge_replay(Visit& visit, ByteView bytes) {
  visit.answer += bytes;
  if (!visit.answer.starts_with(crypto::kTlsHandshake)) return;  // the hello was refused
  auto records = encrypted_record_sizes(visit.answer);
  counts_.replays_refused += std::erase(records, kAlertRecordBytes);
  if (records.size() > kHandshakeRecords + (visit.to.port == kTappedPeerPort ? 1 : 0)) {
    fail_("intruder", to_text(visit.to) + " served a replayed stream");
  }
}

// Only an end that has accepted the other one sends data, or closes in good order.
void Outsider::judge_impostor(Visit& visit, ByteView bytes) {
  const Status read = visit.session->read(bytes, visit.answer);
  if (read && visit.answer.empty()) return visit.stream->send(visit.session->take_output());
  if (!visit.answer.empty() || read.error().code == ErrorCode::NoAnswer) {
    fail_("intruder", to_text(visit.to) + " accepted a peer that lacks the secret");
  } else if (visit.session->is_established()) {
    ++counts_.impostors_refused;
  }
  visit.stream.reset();
}

}  // namespace parley::sim
