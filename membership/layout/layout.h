// Layout: the ring, the keyspaces and the change under way, as one numbered value. The voters of
// each layout choose the next one (paxos.h). Addresses and liveness stay in gossip, and requests
// use whichever layout their node has (docs/internals/layout.md).
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "membership/view.h"

namespace parley::membership {

// Ranges of slots with both ends included, sorted and apart.
class SlotRanges {
 public:
  using Range = std::pair<Slot, Slot>;
  void add(Slot first, Slot last);
  bool overlaps(Slot first, Slot last) const;
  bool contains(Slot slot) const { return overlaps(slot, slot); }
  bool empty() const { return ranges_.empty(); }
  const std::vector<Range>& ranges() const { return ranges_; }
  bool operator==(const SlotRanges&) const = default;

 private:
  std::vector<Range> ranges_;
};

// What changes that ended without a member have left for it to do, in any keyspace.
struct Missed {
  SlotRanges gained;  // it owns them, and has yet to fetch them
  SlotRanges lost;    // it may have the only copy of a write below a majority
  bool empty() const { return gained.empty() && lost.empty(); }
  bool operator==(const Missed&) const = default;
};

struct LayoutMember {
  // Its `ring` and its name (names.h) are binding. The rest tells a node that has never heard of it
  // where to look first.
  NodeRecord record;
  std::uint64_t disk = 0;  // only the disk with this number has its vote (paxos.h)
  bool has_joined = true;
  bool is_lost = false;  // `parley recover` took its vote away
  Missed missed = {};
  bool operator==(const LayoutMember&) const = default;

  bool votes() const { return has_joined && !is_lost && !record.ring.has_left(); }
};

struct LayoutVersion {
  std::uint32_t series = 0;  // raised by `parley recover`
  std::uint64_t number = 0;  // 0: there is no layout
  auto operator<=>(const LayoutVersion&) const = default;
};

struct Layout {
  LayoutVersion version;
  // Raised whenever a hand-over begins or ends, which is when requests count other owners.
  std::uint32_t epoch = 0;
  // The number of the last layout that changed who has to hold what. Copying counts for one stage.
  std::uint64_t stage = 0;
  bool hands_over = false;
  std::vector<LayoutMember> members;      // sorted by id; those that have left too
  std::vector<KeyspaceRecord> keyspaces;  // those in the trash too
  // The records of a lower number that no keyspace has are to be erased.
  std::uint32_t next_keyspace_number = 2;
  bool redis_compat = false;
  std::vector<std::uint64_t> proposals;  // that made the last layouts, oldest first
  std::vector<DataCentre> dcs = {};      // sorted by id; empty until `parley dc add`
  ring::DcSet leaving_dcs = {};          // they are gone when the change under way ends
  // Nodes store and send only what this release reads. No edit lowers it.
  Release formats = kOldestRelease;
  // The code of a release before kReleases, which an upgraded cluster has until FormatSwitch
  // replaces it. It decides nothing, but the digest is made of the layout's bytes.
  std::optional<std::uint8_t> earlier_formats = {};
  bool operator==(const Layout&) const = default;

  const LayoutMember* find(const NodeId& node) const;
  LayoutMember* find(const NodeId& node);
  std::vector<ring::RingRecord> ring_records() const;
  // The number of machines of that centre that have a node which is being removed.
  std::size_t removed_in(ring::DcId dc) const;
  bool is_changing() const;
  bool is_enabling_racks() const;
};
using LayoutPtr = std::shared_ptr<const Layout>;

// Makes the next layout of a copy of the newest one, or says why not. Pure: it runs again whenever
// another proposal was chosen first.
using LayoutEdit = std::function<Status(Layout&)>;

// So many proposals can tell from a later layout whether they were chosen.
inline constexpr std::size_t kRememberedProposals = 32;

// Each of these nodes is a member, or has left.
Layout first_layout(const std::vector<NodeRecord>& nodes, const KeyspaceRecord& keyspace);
// Applies the edit, deals out the lanes (lanes.h), and sets the numbers.
Result<Layout> next_layout(const Layout& base, const LayoutEdit& edit, std::uint64_t proposal);
// Equal on nodes whose layouts have the same stage. Never 0.
std::uint64_t stage_id(const Layout& layout);

}  // namespace parley::membership
