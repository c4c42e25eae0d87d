// For the bug promise_stays_behind.
#pragma once

#include "replication/version/serial_record.h"

namespace parley::sim {

inline Bytes without_promise(const Bytes& encoded) {
  const auto set = replication::VersionSet::decode(encoded);
  if (!set || set->serial() == nullptr) return encoded;
  replication::SerialRecord record = *set->serial();
  record.promise = record.proposal.id.ballot;
  if (record.proposal.id.sequence > 0) return record.encode();
  record.plain.add_unused_dot({{}, 1});  // an empty set would be refused
  return record.plain.encode();
}

}  // namespace parley::sim
