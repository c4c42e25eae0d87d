// The expiry of counters, CRDT sets and maps. Pure.
//
// A touch keeps the dot of a value, but an update replaces that dot although the value lives on. So
// the expiry belongs to the *generation*: all updates that descend from one creation. Each update
// names its generation and inherits the last touch, and a merge gives the latest touch of a
// generation to all its siblings, even if it drops the sibling that was touched. A generation that
// was created by a replica which did not know that another one was live, and was never touched
// itself, becomes a part of that one.
//
// An expired update may be the only copy of what it has added, and the touch that saves it does not
// bring these bytes. So the sweeper only marks it, and the bytes go with the purge.
#pragma once

#include <map>
#include <vector>

#include "replication/version/expiry.h"

namespace parley::replication {

// The latest touch of each generation, during one merge.
class GenerationTouches {
 public:
  // Of both sides, before any sibling is dropped.
  void collect(const std::vector<Sibling>& siblings) {
    for (const Sibling& one : siblings) {
      if (has_crdt_expiry(one)) add(one);
    }
  }
  void apply_to(std::vector<Sibling>& merged) {
    if (!latest_.empty()) spread(merged);
  }
  static bool has_crdt_expiry(const Sibling& one) {
    return !one.items.empty() && is_crdt(one.type()) &&
           items_after_expiry(one).size() < one.items.size();
  }

  // In the order in which they win.
  struct Touch {
    Stamp stamp = 0;  // 0: the expiry is that of the creation
    WallTime end;     // the greatest time for never
    bool is_swept = false;
    auto operator<=>(const Touch&) const = default;
  };

 private:
  void add(const Sibling& sibling);
  void spread(std::vector<Sibling>& merged);
  bool take_latest(Sibling& sibling) const;

  // With the ids of the sibling that has it, by which later touches will come.
  std::map<std::uint64_t, std::pair<Touch, std::vector<std::uint64_t>>> latest_;
};

// Gives an update the generation and the expiry of what is live in `before`. If nothing is, it
// begins a generation, with the expiry that it has. Returns an id of the generation.
std::uint64_t inherit_generation(Sibling& made, const VersionSet& before, WallTime now);

// Makes an expired value count as deleted by any clock, until a later touch comes. An update of a
// CRDT is marked, and any other value becomes a tombstone.
void sweep_value(Sibling& sibling);
// Whether it has that mark.
bool is_swept(const Sibling& sibling);

}  // namespace parley::replication
