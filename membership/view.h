// View: what this node believes about the cluster right now, as one immutable snapshot. One
// request uses exactly one View.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.h"
#include "base/ids.h"
#include "base/units.h"
#include "membership/releases.h"
#include "ring/change.h"

namespace parley::membership {

// Local opinion, fast and reversible. It steers routing and hints; it never moves data.
enum class Liveness : std::uint8_t {
  Alive = 0,
  Suspect = 1,  // still asked, until refuted or dead
  Dead = 2,     // not asked; stays on the ring; probed for ever
  Left = 3,     // said goodbye (clean stop); stays on the ring; may return with a new generation
};
const char* to_text(Liveness liveness);
// A suspect is until it is convicted.
constexpr bool is_up(Liveness liveness) {
  return liveness == Liveness::Alive || liveness == Liveness::Suspect;
}

// What a node says about itself. Written by the node alone; (generation, version) orders it.
struct NodeRecord {
  NodeId node;
  Generation generation = 0;
  // Counts this boot's records. Its upper 16 bits are the node's features.
  std::uint64_t version = 0;
  std::string address;  // the --listen address, no port
  std::uint16_t client_port = 0, peer_port = 0, http_port = 0;
  std::string rack = "default", dc = "default";
  ring::RingRecord ring;
  bool serves = true;  // false while it rebuilds itself: it answers no request for its copies
  Bytes items = {};    // what later versions say besides (base/items.h)
  bool operator==(const NodeRecord&) const = default;

  static constexpr int kFeaturesAt = 48;
  static constexpr std::uint64_t kFirstVersion = std::uint64_t{kFeatures} << kFeaturesAt | 1U;
  Features features() const { return static_cast<Features>(version >> kFeaturesAt); }
  bool has(Feature feature) const { return has_feature(features(), feature); }

  Endpoint peer() const { return at(peer_port); }
  Endpoint client() const { return at(client_port); }
  // The record itself keeps its text: digests are made over it, and old disks have any spelling.
  Endpoint at(std::uint16_t port) const {
    const bool one_spelling = address.find(':') == std::string::npos;
    return {one_spelling ? address : canonical_address(address).value_or(address), port};
  }
};

struct Member {
  NodeRecord record;
  Incarnation incarnation = 0;
  Liveness liveness = Liveness::Alive;
  // It is up, but this node cannot connect to it (link_table.h). That changes nothing of its
  // liveness, on which hints, changes and removals depend.
  bool is_link_broken = false;
  std::string link_failure = {};  // why not

  // Worth sending to: alive, or only suspected.
  bool is_up() const { return membership::is_up(liveness); }
  bool is_reachable() const { return is_up() && !is_link_broken; }
  // Worth asking for a copy, or counting on for one.
  bool serves() const { return is_up() && record.serves; }
};

// A consistency level as it is stored and sent: 0 all, 1 quorum, 2 one, 3 any, or 16 + number.
using LevelCode = std::uint16_t;

// What becomes of concurrent writes of a key. Fixed when the keyspace is made.
enum class ConflictRule : std::uint8_t {
  Siblings = 0,        // all are kept until a writer has seen them
  LastWriterWins = 1,  // the one with the latest stamp (replication/version/): others are lost
};
const char* to_text(ConflictRule rule);  // "siblings", "lww"
std::optional<ConflictRule> parse_conflict_rule(std::string_view text);

// It holds the log of batches, and is created by the first one. Clients cannot name it.
inline constexpr std::string_view kSystemKeyspace = "system";

struct DataCentre {
  ring::DcId id = ring::kFirstDc;
  std::string name;
  bool operator==(const DataCentre&) const = default;
};

// Where a keyspace has its replicas. Its homes are the centres that count for `quorum`.
struct Distribution {
  ring::Factors factors = {};
  ring::DcSet homes = {};
  auto operator<=>(const Distribution&) const = default;

  static Distribution single(std::uint32_t factor) {
    return {ring::Factors::only(ring::kFirstDc, factor), ring::DcSet::only(ring::kFirstDc)};
  }
  bool is_sole_home(ring::DcId dc) const { return homes == ring::DcSet::only(dc); }
};

// What all nodes must know of a keyspace.
struct KeyspaceRecord {
  KeyspaceId id;
  std::string name;
  std::uint64_t version = 0;
  std::uint32_t replication_factor = 3;
  ConflictRule conflict_rule = ConflictRule::Siblings;
  LevelCode read_level = 1, write_level = 1;

  std::uint32_t number = 1;  // names it on the disks, and is never used again
  std::int64_t ttl_ms = 0;   // for puts that name no expiry; 0: none
  KeyspaceId first_id = {};  // before its first truncation; nil: there was none
  std::uint32_t earlier_factor = 0, later_factor = 0;  // 0: the factor is not changing
  WallTime dropped_at = {};                            // 0: it is not in the trash
  bool is_truncated = false;                           // a truncation put it there
  std::uint64_t feed_bytes = 0;                        // of each node's log; 0: no feed
  Partitioner partitioner = {};                        // never changes
  // These are empty until the cluster has centres. Then the three factors above are their totals.
  Distribution dcs = {}, earlier_dcs = {}, later_dcs = {};
  bool operator==(const KeyspaceRecord&) const = default;

  bool is_system() const { return name == kSystemKeyspace; }
  bool is_dropped() const { return dropped_at.millis != 0; }
  // Rights are given to this id, which a truncation keeps.
  const KeyspaceId& rights_id() const { return first_id.is_nil() ? id : first_id; }
  std::uint32_t factor_before() const {
    return later_factor != 0 ? earlier_factor : replication_factor;
  }
  std::uint32_t factor_after() const {
    return later_factor != 0 ? later_factor : replication_factor;
  }

  // The distribution that goes with View::ring, and those before and after the change under way.
  Distribution distribution() const { return or_single(dcs, replication_factor); }
  Distribution before() const {
    return later_factor != 0 ? or_single(earlier_dcs, earlier_factor) : distribution();
  }
  Distribution after() const {
    return later_factor != 0 ? or_single(later_dcs, later_factor) : distribution();
  }
  ring::Factors factors() const { return distribution().factors; }

 private:
  static Distribution or_single(const Distribution& stored, std::uint32_t factor) {
    return stored.factors.empty() ? Distribution::single(factor) : stored;
  }
};

struct Layout;

struct View {
  ClusterId cluster;
  std::string cluster_name;
  Bytes cluster_key;  // 32 secret bytes: authenticates causal contexts; never logged
  NodeId self;
  std::vector<Member> members;  // sorted by node id; self is one of them; none that has left
  std::vector<KeyspaceRecord> keyspaces;       // those in the trash too
  std::shared_ptr<const ring::Ring> ring;      // never null
  std::shared_ptr<const ring::Change> change;  // null: no key changes its owners
  // After a crash this node would know this very ring.
  bool ring_saved = false;
  std::uint64_t view_digest = 0;  // over the members' records and the keyspaces
  // What the ring, the change and the keyspaces were made from. It is never null.
  std::shared_ptr<const Layout> layout = nullptr;
  bool layout_names_disk = false;   // it was chosen after this disk last forgot something
  bool has_missed_changes = false;  // some member has (layout/layout.h)
  bool redis_compat = false;
  std::uint64_t epoch_tag = 0;       // see placement.h
  std::vector<DataCentre> dcs = {};  // empty until `parley dc add`
  ring::DcId self_dc = ring::kFirstDc;

  bool has_dcs() const { return !dcs.empty(); }
  // The centre of a member. An unknown node counts as local.
  ring::DcId dc_of(const NodeId& node) const;
  bool is_local(const NodeId& node) const { return !has_dcs() || dc_of(node) == self_dc; }
  std::string dc_name(ring::DcId dc) const;  // empty if there is no such centre
  std::optional<ring::DcId> find_dc(std::string_view name) const;

  const Member* find(const NodeId& node) const;
  const Member* find_peer(const Endpoint& peer) const;
  const KeyspaceRecord* keyspace(std::string_view name) const;  // none from the trash
  const KeyspaceRecord* keyspace(const KeyspaceId& id) const;
  // True for self, and for members that are up.
  bool is_up(const NodeId& node) const;
  // Whether the formats of this release are on, so that nodes may store and send them.
  bool has_formats(Release release) const;
};
using ViewPtr = std::shared_ptr<const View>;

// Told on the loop, after the new view is in place.
class MembershipObserver {
 public:
  virtual ~MembershipObserver() = default;
  virtual void view_changed(const ViewPtr& view) = 0;
  // Was dead, left or unknown, or came back with a new generation. After view_changed.
  virtual void member_returned(const NodeId& node) = 0;
};

}  // namespace parley::membership
