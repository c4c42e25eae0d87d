// LostRecords: what a store has lost since an operator last cleared this named value. It is written
// in the commit that gives the records up. An empty value counts nothing. Pure.
//
//   salvages u64, records u64, hints u64, and to the end the number u32 of each keyspace
#pragma once

#include <set>

#include "base/codec.h"
#include "storage/store.h"

namespace parley::storage {

struct LostRecords {
  static constexpr const char* kName = "records_lost";

  std::uint64_t salvages = 0;            // nobody knows how many records each of them has lost
  std::uint64_t records = 0, hints = 0;  // of which only the key is left
  std::set<KeyspaceNumber> without_copy = {};  // all owners of some keys have lost their disks

  std::uint64_t total() const { return salvages + records + hints; }
  bool any() const { return total() > 0; }

  static LostRecords decode(ByteView stored) {
    ByteReader in(stored);
    LostRecords out{in.number<std::uint64_t>(), in.number<std::uint64_t>(),
                    in.number<std::uint64_t>()};
    while (in.ok() && in.left() > 0) out.without_copy.insert(in.number<KeyspaceNumber>());
    return out;
  }
  static LostRecords of(const Store& store) { return decode(store.named(kName).value_or("")); }
  void add_to(Bytes& stored) const {
    LostRecords before = decode(stored);
    ByteWriter out;
    out.number(before.salvages + salvages);
    out.number(before.records + records);
    out.number(before.hints + hints);
    before.without_copy.insert(without_copy.begin(), without_copy.end());
    for (const KeyspaceNumber keyspace : before.without_copy) out.number(keyspace);
    stored = out.take();
  }
};

}  // namespace parley::storage
