// LostRecords: what a store has lost since an operator last cleared this named value. It is written
// in the commit that gives the records up. An empty value counts nothing. Pure.
//
//   salvages u64, records u64, hints u64
#pragma once

#include "base/codec.h"
#include "storage/store.h"

namespace parley::storage {

struct LostRecords {
  static constexpr const char* kName = "records_lost";

  std::uint64_t salvages = 0;            // nobody knows how many records each of them has lost
  std::uint64_t records = 0, hints = 0;  // of which only the key is left

  std::uint64_t total() const { return salvages + records + hints; }
  bool any() const { return total() > 0; }

  static LostRecords decode(ByteView stored) {
    ByteReader in(stored);
    return {in.number<std::uint64_t>(), in.number<std::uint64_t>(), in.number<std::uint64_t>()};
  }
  static LostRecords of(const Store& store) { return decode(store.named(kName).value_or("")); }
  void add_to(Bytes& stored) const {
    const LostRecords before = decode(stored);
    ByteWriter out;
    out.number(before.salvages + salvages);
    out.number(before.records + records);
    out.number(before.hints + hints);
    stored = out.take();
  }
};

}  // namespace parley::storage
