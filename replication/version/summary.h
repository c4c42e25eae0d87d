// What the store keeps beside the key of a large record, so that listings need not read its values.
#pragma once

#include "replication/version/version.h"

namespace parley::replication {

// The same version set without its values; empty if the record is none.
inline Bytes summary_of(ByteView record) {
  const auto set = VersionSet::decode(record);
  return set ? set->without_values().encode() : Bytes();
}

// Whether the record is a set of values without items and without a retry log, as most are. It is
// not decoded for that.
bool has_only_plain_values(ByteView record);

}  // namespace parley::replication
