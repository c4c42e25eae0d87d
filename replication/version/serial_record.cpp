#include "replication/version/serial_record.h"

#include <algorithm>

#include "base/codec.h"
#include "replication/version/set_format.h"

namespace parley::replication {
namespace {

void write_ballot(ByteWriter& out, const Ballot& ballot) {
  out.number(static_cast<std::uint64_t>(ballot.time.millis));
  out.number(ballot.nonce);
}

Ballot read_ballot(ByteReader& in) {
  return {{static_cast<std::int64_t>(in.number<std::uint64_t>())}, in.number<std::uint64_t>()};
}

bool read_plain_set(ByteReader& in, VersionSet& out) {
  const ByteView bytes = in.sized();
  if (bytes.starts_with(static_cast<char>(SerialRecord::kFormat))) return false;
  auto set = VersionSet::decode(bytes);
  if (set) out = std::move(*set);
  return set.ok();
}

}  // namespace

const Actor& serial_actor() {
  static const Actor actor = [] {
    Actor greatest;
    greatest.storage.octets.fill(0xff);
    return greatest;
  }();
  return actor;
}

SerialRecord SerialRecord::of(const VersionSet& set) {
  return set.serial() != nullptr ? *set.serial() : SerialRecord{{}, {}, set};
}

void SerialRecord::merge(const SerialRecord& other) {
  promise = std::max(promise, other.promise);
  if (other.proposal.id > proposal.id) {
    proposal = other.proposal;
  } else if (other.proposal.id == proposal.id) {
    proposal.set.merge(other.proposal.set);  // one replica may have dropped an expired value
  }
  plain.merge(other.plain);
  drop_absorbed();
}

void SerialRecord::drop_absorbed() {
  if (plain.empty()) return;
  VersionSet both = proposal.set;
  both.merge(plain);
  if (both == proposal.set) plain = {};
}

Bytes SerialRecord::encode() const {
  constexpr std::size_t kFixedBytes = 1 + 8 * 8 + 3 * 4;
  const Bytes proposed = proposal.set.encode(), others = plain.encode();
  ByteWriter out(kFixedBytes + proposal.results.size() + proposed.size() + others.size());
  out.number(kFormat);
  write_ballot(out, promise);
  write_ballot(out, proposal.id.ballot);
  out.number(proposal.id.sequence);
  out.number(proposal.counter);
  out.number(proposal.fence);
  out.number(static_cast<std::uint64_t>(proposal.needed_until.millis));
  out.sized(proposal.results);
  out.sized(proposed);
  out.sized(others);
  return out.take();
}

Result<SerialRecord> SerialRecord::decode(ByteView bytes) {
  ByteReader in(bytes);
  SerialRecord record;
  Proposal& proposal = record.proposal;
  const bool has_format = in.number<std::uint8_t>() == kFormat;
  record.promise = read_ballot(in);
  proposal.id = {read_ballot(in), in.number<std::uint64_t>()};
  proposal.counter = in.number<std::uint64_t>();
  proposal.fence = in.number<std::uint64_t>();
  proposal.needed_until.millis = static_cast<std::int64_t>(in.number<std::uint64_t>());
  proposal.results = in.sized();
  const bool is_whole = has_format && read_plain_set(in, proposal.set) &&
                        read_plain_set(in, record.plain) && in.complete();
  if (!is_whole || record.promise.time.millis <= 0 || record.promise < proposal.id.ballot ||
      proposal.counter > kMaxDotCounter)
    return invalid("malformed serial record");
  return record;
}

}  // namespace parley::replication
