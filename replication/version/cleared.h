// Cleared: what deletes and puts have removed of a CRDT, and what updates have removed of its sums.
// A value; pure.
//
// A concurrent update carries all that its owner had, so it would bring back what a delete has
// replaced. Therefore the token of a read lists what it has seen of the CRDT, and a write stores
// that list as an item of its sibling. Readers apply the items of all siblings (crdt_state.h), and
// whatever replaces a sibling takes its item over. An entry goes once a purge has shown that every
// replica has it, and no stored element depends on it.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "replication/version/version.h"

namespace parley::replication {

class Cleared {
 public:
  // The date of an entry in a token, which the write will set.
  static constexpr WallTime kUndated{INT64_MAX};

  // The elements with this name are removed up to this counter. If they are sums, `sum` is what
  // they had reached by then, and a later sum that continues them counts that much less.
  struct Entry {
    std::uint64_t name = 0;
    std::uint64_t counter = 0;
    std::int64_t sum = 0;
    WallTime date = kUndated;
    auto operator<=>(const Entry&) const = default;
  };
  // An entry names all elements of an actor, its sums in one field, or the elements of one put.
  static std::uint64_t name_of(const Actor& actor);
  static std::uint64_t name_of(const Actor& actor, ByteView field);
  static std::uint64_t name_of(const Dot& put);

  Cleared() = default;
  explicit Cleared(std::vector<Entry> entries);  // in any order
  Cleared(std::uint64_t name, std::uint64_t counter) : entries_{{name, counter}} {}
  // Of the item of a sibling, and of the items of all siblings.
  explicit Cleared(const Sibling& sibling);
  explicit Cleared(const VersionSet& set);

  bool empty() const { return entries_.empty(); }
  const std::vector<Entry>& entries() const { return entries_; }
  const Entry* find(std::uint64_t name) const;
  // Whether it has all entries of `other` that are dated after `from` and up to `to`, or later
  // ones.
  bool covers(const Cleared& other, WallTime from = {}, WallTime to = kUndated) const;

  // For each name, the entry with the greatest counter stays.
  void merge(const Cleared& other);
  // Drops the entries that are dated up to `horizon`, unless their names are in `needed`.
  void drop_until(WallTime horizon, std::vector<std::uint64_t> needed = {});
  // Replaces the item of the sibling. Undated entries get `date`, which has to be after the mark.
  void store_in(Sibling& sibling, WallTime date) const;

  Bytes encode() const;
  static std::optional<Cleared> decode(ByteView bytes);

 private:
  void keep_greatest();

  std::vector<Entry> entries_;  // sorted, with one for each name
};

// As tokens and requests carry it: null if it is empty.
ClearedPtr to_pointer(Cleared cleared);

bool has_cleared_item(const Sibling& sibling);
// Whether it is a CRDT or has that item. Such a sibling stands for the writes that it has replaced.
inline bool has_crdt_part(const Sibling& sibling) {
  return !sibling.items.empty() && (is_crdt(sibling.type()) || has_cleared_item(sibling));
}
// The items of a sibling apart from that one.
Bytes without_cleared_item(ByteView items);

}  // namespace parley::replication
