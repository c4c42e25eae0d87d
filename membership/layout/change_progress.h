// When a change may take its next step, whoever is absent. Pure.
//
// What has to stay true: every write that was acknowledged at a majority is on a majority of its
// key's owners. A later owner is *filled* when it has taken everything from half of the earlier
// owners, after they saved the hand-over. They meet every majority, and take no request of an
// earlier epoch any more, so it has all such writes. Later ones were counted among both groups.
// So a range may pass when a majority of its later owners is filled, or when all that gain it are
// and the owners do not become fewer.
//
// A source that rebuilds itself or has damaged records may have forgotten a write, and does not
// count. Only a node that has taken from every earlier owner that is not lost needs no count, as
// nobody can know more. Owners that are up are all asked, for the sake of writes below a majority.
//
// With data centres all this holds for each centre by itself. A range also moves from every earlier
// centre to every later one if its keyspace gets other centres or homes, and from all others to a
// centre that has lost most of its owners.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/layout/source.h"

namespace parley::membership {

// What one node says of the present stage, once that is on its disk.
struct Progress {
  std::map<NodeId, Source> sources;
  bool is_whole = true;       // as a source for itself
  bool is_full = false;       // its disk has no room for more copies
  bool holds_hints = false;   // that would go with it, as it leaves
  bool reaches_lost = false;  // a node that is being removed is up, as far as it knows
  bool operator==(const Progress&) const = default;
};
using ProgressReports = std::map<NodeId, Progress>;

// All slots that go from the same owners to the same owners, since one verdict holds for them.
struct MovedRange {
  std::string keyspace;  // the first in which they do
  SlotRanges slots;
  std::vector<NodeId> earlier, later;  // each within one centre
  // If these are two centres: those of both lists that own it before and after the change.
  std::vector<NodeId> keepers = {};
};
// Of the change under way; they stay the same for a whole stage.
std::vector<MovedRange> moved_ranges(const View& view);

// Can this member take part? A rebuild may be waiting for a removal, which so cannot wait for it.
bool is_present(const View& view, const NodeId& node);

// Why the change cannot end with those that are present, for people; empty if it can.
std::string blocked_by(const View& view, const std::vector<MovedRange>& ranges);
std::string blocked_by(const View& view);
// All whose absence blocks it. A joiner that copies is not one of them.
std::set<NodeId> blocking_members(const View& view);

struct ChangeVerdict {
  std::set<NodeId> awaited;         // none: the next step may be taken
  std::map<NodeId, Missed> missed;  // if that step is the end
  std::string lacks_sources = {};  // for people: all that are present were asked, and too few count
};
// Of a change that is not blocked.
ChangeVerdict judge_change(const View& view, const std::vector<MovedRange>& ranges,
                           const ProgressReports& reports);

// Is this node filled for all that it gained while it was away? Not to be asked in a hand-over.
bool has_fetched_missed(const View& view, const Progress& own);

}  // namespace parley::membership
