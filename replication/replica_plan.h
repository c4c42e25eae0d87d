// ReplicaPlan: who holds a key, who of them can be asked now, and how many must answer. Pure: one
// View in, one plan out, and "too few are up" is said here, before anything is sent.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "membership/view.h"
#include "replication/level.h"
#include "replication/quorum.h"
#include "storage/store.h"

namespace parley::replication {

struct PlannedOwner {
  NodeId node;
  Endpoint peer;
  bool up = false;          // worth asking
  bool rebuilding = false;  // alive, and answers no request for its copies: not `up`
  bool suspect = false;     // up, but asked after those that are not suspected
  bool self = false;
  bool gains = false;  // in a hand-over: it counts among the later owners only
  ring::DcId dc = ring::kFirstDc;
  bool is_remote = false;  // in another centre than this node
  bool counts = true;      // for the level; other owners get writes, and nobody waits for them
};

struct LiveNode {
  NodeId node;
  Endpoint peer;
};

struct ReplicaPlan {
  KeyspaceId keyspace;
  storage::RecordKey key;
  Level level;
  membership::ConflictRule conflict_rule = membership::ConflictRule::Siblings;
  std::vector<PlannedOwner> owners;  // as membership::Owners lists them
  std::size_t required = 0;          // in a hand-over, of the group that needs more
  std::size_t majority = 0;          // of the owners; in a hand-over, of the larger group
  std::uint64_t ring_digest = 0;     // membership::placement_tag()
  std::optional<std::size_t> self;   // the coordinator's place among the owners
  std::optional<LiveNode> stand_in;  // first up node after the owners, never the coordinator
  NodeId self_node;                  // the coordinator, owner or not
  std::string self_address;
  // Set when the level cannot be met with the owners that are up. Nothing may be sent then.
  std::optional<Error> refusal;
  std::optional<Quorum> hand_over;  // the level among the earlier and the later owners
  // What the level means in a cluster with centres.
  struct Dcs {
    Quorum::Group group;  // unless there is a `hand_over`
    bool implies_quorum = false;
    bool crosses_wan = false;  // a remote owner counts
  };
  std::optional<Dcs> dcs = {};

  Quorum quorum() const {
    return hand_over ? *hand_over : dcs ? Quorum(dcs->group, {}) : Quorum(required);
  }
  // Whether the level needs a majority in the centres that it counts. Then read repair blocks, and
  // expiry needs confirmed clocks.
  bool is_majority() const { return required >= majority; }
  // Whether all that meets the level meets `quorum`. Only then does a read ask the leader of a
  // serial key, or a write wait until that has absorbed it.
  bool implies_quorum() const { return dcs ? dcs->implies_quorum : is_majority(); }
  bool crosses_wan() const { return dcs && dcs->crosses_wan; }
  bool counts_self() const { return self && owners[*self].counts; }
  std::size_t up_count() const;  // of the owners that count
  std::vector<NodeId> owner_ids() const;
  // Owners that count and are up: self first, then alive before suspect, then local before remote,
  // otherwise in preference order.
  std::vector<std::size_t> asking_order() const;
};

// The local number of a keyspace.
std::optional<storage::KeyspaceNumber> keyspace_number(const membership::View& view,
                                                       const KeyspaceId& id);

// What a replica answers that does not know a keyspace. It may be about to hear of it.
Error unknown_keyspace();

// Errors: NotFound (no such keyspace), InvalidArgument (a number above the replication factor or
// 0), NotReady (no node is on the ring yet).
Result<ReplicaPlan> plan_replicas(const membership::View& view, const KeyspaceId& keyspace,
                                  ByteView key, const Level& level);

// The same for a request that a node in the centre `at` has taken, and whose local levels count
// there.
Result<ReplicaPlan> plan_replicas(const membership::View& view, const KeyspaceId& keyspace,
                                  ByteView key, const Level& level, ring::DcId at);

// The same for a read. At `any` it asks replicas as at `one`, before it looks for hints.
Result<ReplicaPlan> plan_read(const membership::View& view, const KeyspaceId& keyspace,
                              ByteView key, const Level& level);

// The same for whatever key of the slot: the plan names none.
Result<ReplicaPlan> plan_slot(const membership::View& view, const KeyspaceId& keyspace, Slot slot,
                              const Level& level);

// The end of a line that says why the plan could not be carried out: "; failed: 10.0.0.2 (down)".
// `failures`: of owners that were asked, by their place in the plan.
std::string failed_owners(const ReplicaPlan& plan,
                          const std::map<std::size_t, ErrorCode>& failures);

// Does a request that was planned for `planned` under `ring_digest` name the owners that this view
// gives? Equal digests mean equal rings; an empty list was planned by nobody.
bool same_owners(const membership::View& view, const KeyspaceId& keyspace, ByteView key,
                 std::uint64_t ring_digest, const std::vector<NodeId>& planned);

}  // namespace parley::replication
