// PlainRecord: a view of an encoded version set that has one string without items or a retry log,
// as most have. It allocates nothing, and trusts a record whose checksum was verified.
#pragma once

#include <optional>

#include "replication/version/version.h"

namespace parley::replication {

struct PlainRecord {
  // nullopt: the record has to be decoded.
  static std::optional<PlainRecord> view(ByteView record);
  // With `entries` behind it, this is the encoded context of a read.
  Bytes context_head() const;

  ByteView entries = {};
  Dot dot = {};
  Stamp stamp = 0;
  ByteView value = {};  // It ends the record.
};

}  // namespace parley::replication
