// What the admin interface says, as plain values: the words of parley.capnp for both ends. They are
// in the client library's namespace, as programs that use it name them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/schema/file_rows.h"
#include "api/schema/health_rows.h"
#include "base/bytes.h"
#include "base/command.h"

namespace parley::client {

struct StatusRow {
  std::string address;
  std::string status;  // UN DN UJ UL DL UM
  std::string node, rack, dc;
  std::uint64_t load_bytes = 0;
  double owns = 0;  // share of the keys of which it is a replica, 0..1
  std::uint64_t hints_for = 0;
  std::uint32_t tokens = 0;
  std::uint64_t faults = 0;  // that an operator has put on it
  std::uint16_t client_port = 0;
  std::uint64_t free_bytes = 0;      // room on its disk until it refuses writes
  std::uint64_t capacity_bytes = 0;  // the size of that disk; 0: neither number is known
  std::string name = {};             // empty: it has none
  std::string version = {};          // empty: not known
  std::string refusal = {};          // why it and the node asked refuse each other
  // The next four are as it last reported them.
  std::string not_ready = {};   // what it is waiting for
  std::string asked_name = {};  // as in NodeInfo, like the next two
  std::uint64_t certificate_expires_ms = 0;
  std::string certificate_error = {};
  std::int64_t clock_ahead_ms = 0;  // at least, of the clock of the node asked
  bool has_clock = false;           // it has just told its time, so that number is known
  // The next three are 0 for a node that has a machine to itself.
  std::uint64_t machine = 0;  // equal for the nodes of one machine
  std::uint32_t seat = 0;     // its number there, from 1
  std::uint16_t peer_port = 0;
  std::vector<BrokenLink> broken_links = {};   // empty unless it has just answered
  std::vector<NodeCondition> conditions = {};  // as it last reported them
};
// "west/parley-0" in a cluster with data centres, and otherwise the name. Empty if it has none.
std::string full_name(const StatusRow& row, bool has_dcs);
// A node that is to join, and has to wait.
struct WaitingRow {
  std::string address, node;
  std::string waits_for;  // as its own log says it
  std::string name = {};
  bool operator==(const WaitingRow&) const = default;
};
// Times are milliseconds since 1970.
struct PurgeStatus {
  std::int64_t erased_to_ms = 0;  // all nodes that answered have erased the tombstones up to here
  std::int64_t target_ms = 0;     // of Client::purge(): where it is to get
  bool running = false;
  // If a purge is needed: the member that it waits for, and why, as in "it is down".
  std::string held_up_by = {}, reason = {};
  // Members that went on with a disk from before a purge lately, so deleted keys may return.
  std::vector<std::string> old_disks = {};
};
struct ClusterStatus {
  std::vector<StatusRow> nodes;
  std::string ring_digest;
  bool views_agree = false;
  std::string cluster_name, cluster_id;
  // Addresses of nodes that are up and did not say in time what they hold: their load is what they
  // said last, and their hints are missing from `hints_for`.
  std::vector<std::string> no_answer;
  bool spreads_over_racks = false;  // replicas of a key, as far as there are racks
  std::vector<WaitingRow> waiting;  // as far as the nodes that answered know
  PurgeStatus purge = {};
  std::uint64_t layout = 0;                     // its number
  std::vector<std::string> missed_change = {};  // addresses of members that have yet to catch up
  std::vector<std::string> dcs = {};  // the data centres; without any, a row's `dc` is a label
  // The release whose formats are in use, such as "0.6": nodes can go back to it.
  std::string formats = {};
  std::vector<std::string> formats_held_by = {};  // addresses of members that accept no newer ones
};
// Nodes are called by their name, or by their address if they have none.
struct Finding {
  std::string id;             // keeps its meaning; docs/operate/doctor.md lists them
  std::string severity;       // "critical", "warning" or "notice"
  std::string summary, cure;  // for people
  std::vector<std::string> nodes = {}, keyspaces = {};  // all that it concerns
  bool operator==(const Finding&) const = default;
};
struct Diagnosis {
  std::string severity;  // "critical" or "warning" if a finding is, and otherwise "ok"
  std::string cluster, seen_by;
  std::uint32_t members = 0, members_up = 0;    // 0: the node asked knows none yet
  std::vector<Finding> findings;                // the most severe first, and each id at most once
  std::uint32_t machines = 0, machines_up = 0;  // 0: no machine has several nodes
  std::string formats = {};                     // as in ClusterStatus
  bool is_ok() const { return severity == "ok"; }
};
// What the nodes said that are up and answered in time, and the addresses of those that did not.
template <typename Row>
struct Gathered {
  std::vector<Row> rows;
  std::vector<std::string> no_answer;
};
struct RingRow {
  std::uint32_t slot = 0;  // the vnode's slot; its token is slot * 2^48
  std::string node, address, rack;
  std::string dc = {};  // each data centre has its own ring
};
struct RingInfo {
  std::string digest;
  std::vector<RingRow> vnodes;
};
struct ReplicaAddress {
  std::string address, node;
  std::string dc = {};  // empty: the cluster has no data centres
  bool operator==(const ReplicaAddress&) const = default;
};
struct InspectRow {
  std::string address, node, version, context, digest;
  bool tombstone = false, reachable = false, damaged = false;
  std::uint64_t hints_pending = 0;
  bool not_ready = false;       // it answers, and serves nothing now
  std::int64_t expires_ms = 0;  // the earliest expiry time of its values, perhaps past; 0: none
  bool is_serial = false;       // writes of the key need a majority
  ValueType type = ValueType::String;  // of its first value
  std::string dc = {};                 // empty: the cluster has no data centres
  bool satisfies = false;  // Its copy alone is fresh enough for the `at_least` of the call.
};
// What a replica has of a key, or why it did not say.
enum class CopyState : std::uint8_t { NoAnswer, NotReady, Damaged, Nothing, Deleted, Present };
CopyState copy_state(const InspectRow& row);
// In a word or two, for people: "has it", "deleted", "no answer", ...
const char* state_of(const InspectRow& row);
// What a get with `at_least` would do at one level.
struct SessionRead {
  std::string level;
  std::vector<std::string> replicas;  // the addresses of those whose answers it would merge
  bool is_answered = false;           // It would not be refused, even without `or_level`.
  bool is_satisfied = false;          // The answer would not be marked as degraded.
  bool needs_hint = false;            // These replicas lack a write that a hint has.
};
struct InspectResult {
  std::vector<InspectRow> replicas;
  bool diverged = true;
  bool exists = false;                          // some replica has a record
  std::vector<SessionRead> session_reads = {};  // only if the call has `at_least`
};
// Requests that one node coordinated since it started, of one kind and level.
struct WorkRow {
  std::string op, level;
  std::uint64_t ok = 0, refused = 0, unknown = 0;
  double seconds_sum = 0;
  std::vector<std::uint64_t> buckets;  // by Histogram::kBounds, each without those before it
  bool operator==(const WorkRow&) const = default;
};

struct NodeInfo {
  std::string node, address, version, cluster_name, cluster_id, storage_id, data_dir;
  std::uint16_t client_port = 0, peer_port = 0, http_port = 0;
  std::uint64_t generation = 0, uptime_ms = 0, load_bytes = 0, hints = 0;
  std::string rack, dc, ready;                               // "ready", or why not
  std::vector<std::pair<std::string, std::string>> options;  // name, value
  std::vector<WorkRow> work;
  std::string name = {};        // empty: it has none
  std::string asked_name = {};  // its --name, which differs if another member has that name
  std::uint64_t certificate_expires_ms = 0;  // since 1970: the earliest end in --tls-cert; 0: none
  std::string certificate_error = {};        // why it is unusable, or why a new one was not taken
  std::vector<NodeCondition> conditions = {};
};
struct GossipRow {
  std::string node, address, liveness;
  std::uint64_t generation = 0;
  std::uint32_t incarnation = 0;
  std::int64_t last_heard_ms = -1;
  double rtt_ms = -1;
  std::string view_digest, ring_digest;
};
struct HintRow {
  std::string holder, target;  // addresses
  std::string target_node;
  std::uint64_t hints = 0, sole_hints = 0, bytes = 0;
  std::int64_t oldest_ms = 0;
};
struct RepairRow {
  std::string holder, peer;  // addresses
  std::int64_t last_sync_ms = -1;
  std::uint64_t keys_last = 0, keys_total = 0;
  bool running = false, equal = false;
  std::int64_t known_ms = 0;  // since the holder began to compare itself with it; 0: not known
  // The rest is set only in a cluster with data centres.
  std::string holder_dc = {}, peer_dc = {};
  std::int64_t behind_ms = -1;  // the holder has all that the peer had so long ago; -1: unknown
};
struct DcFactor {
  std::string dc;
  std::uint32_t factor = 0;
  bool operator==(const DcFactor&) const = default;
};
// As in "east=3,west=3", and "east,west".
std::string factors_text(const std::vector<DcFactor>& factors);
std::string dcs_text(const std::vector<std::string>& dcs);
// 0 if the centre is not listed.
std::uint32_t factor_in(const std::vector<DcFactor>& factors, const std::string& dc);
struct KeyspaceInfo {
  std::string name, id, conflict_rule, read_level, write_level;
  std::uint32_t replication_factor = 0;
  std::uint64_t version = 0;
  std::int64_t ttl_ms = 0;         // for puts that name no expiry; 0: none
  std::uint32_t later_factor = 0;  // what the factor is changing to; 0: it is not changing
  std::int64_t dropped_at_ms = 0;  // since 1970; 0: it is not in the trash
  bool is_truncated = false;       // a truncation put it there
  std::uint64_t feed_bytes = 0;    // of changed keys that each node keeps; 0: there is no feed
  std::string separator = {};      // the byte that ends the name of a partition; empty: none
  // The rest is set only in a cluster with data centres, where the two factors above are totals.
  std::vector<DcFactor> factors = {};
  std::vector<std::string> homes = {};       // the centres that count for `quorum`
  std::vector<DcFactor> later_factors = {};  // empty unless a change is under way, like the next
  std::vector<std::string> later_homes = {};
};
struct KeyspaceList {
  std::vector<KeyspaceInfo> keyspaces;  // sorted by name
  std::vector<KeyspaceInfo> trash;      // oldest first
  bool redis_compat = false;            // the Redis databases 1 to 15 are keyspaces
};
// What is left out has its default in a new keyspace, and stays as it is in an altered one.
struct KeyspaceSettings {
  std::uint32_t replication_factor = 0;
  std::string conflict_rule = {};  // "siblings" or "lww"
  std::string read_level = {}, write_level = {};
  std::optional<std::int64_t> ttl_ms = {};       // 0: none
  std::optional<std::uint64_t> feed_bytes = {};  // 0: no feed
  std::string separator = {};                    // one ASCII character; it cannot be altered
  // `replication_factor` applies to each centre of the keyspace. Instead, `factors` may name each
  // centre, with 0 to take its replicas away.
  std::vector<DcFactor> factors = {};
  std::vector<std::string> homes = {};
  bool operator==(const KeyspaceSettings&) const = default;
};

// A centre has every write that `dc` had `ms` ago.
struct DcLag {
  std::string dc;
  std::int64_t ms = 0;
  bool is_known = true;  // if not, some replicas have not been compared for at least `ms`
  bool operator==(const DcLag&) const = default;
};
struct DcRow {
  std::string name;
  std::string state = {};  // empty, unreachable, leaving, filling, degraded or up
  std::uint32_t nodes = 0, nodes_up = 0;
  std::uint64_t load_bytes = 0;
  double rtt_ms = -1;              // the median round trip from the node asked; -1: not known
  std::uint64_t hints = 0;         // that the nodes which answered keep for its nodes
  std::vector<DcLag> behind = {};  // for each centre with which it shares keys, the largest first
  std::vector<std::string> keyspaces = {}, home_of = {}, filling = {};
  std::uint32_t machines = 0, machines_up = 0;  // as in Diagnosis
};
struct DcStatus {
  std::vector<DcRow> dcs = {};  // empty: the cluster has no data centres
  std::string seen_from = {};   // the centre of the node asked
  std::vector<std::string> no_answer = {};
};
enum class DcAction : std::uint8_t { Plan, Begin, Abort };
struct DcRemoval {
  std::string dc;
  DcAction action = DcAction::Plan;
  std::vector<std::string> homes = {};  // they take its place wherever it is a home
  bool accepts_loss = false;            // of keyspaces that have replicas only on its lost nodes
  bool only_if_up = false;              // refuse to begin if a node there is down
};
struct DcPlan {
  std::string dc;
  std::vector<std::string> nodes = {}, down = {};  // addresses of its members
  std::vector<KeyspaceInfo> keyspaces =
      {};                     // with replicas there; the later fields say what remains
  std::string obstacle = {};  // why it cannot begin, as far as can be told before
  std::string state = {};     // for people; empty: nothing has begun
  bool is_over = false;
};

// As in parley.capnp.
struct SlotSum {
  std::uint64_t sum = 0, witness = 0;
  bool is_agreed() const { return witness != 0; }
  bool operator==(const SlotSum&) const = default;
};
struct SlotSums {
  std::string keyspace_id;
  std::vector<SlotSum> slots;
};
struct KeyBound {
  std::uint64_t token = 0;
  Bytes key = {};
  auto operator<=>(const KeyBound&) const = default;
};
struct KeyInterval {
  KeyBound after = {}, last = {};
  bool ends_ring() const { return last == KeyBound{}; }
  bool contains(const KeyBound& key) const { return key > after && (key <= last || ends_ring()); }
  std::uint64_t last_token() const { return last.key.empty() ? last.token - 1 : last.token; }
};
inline constexpr std::size_t kMaxSummedIntervals = 64;
struct IntervalSums {
  std::string keyspace_id;
  std::vector<SlotSum> sums;
};

// What an operator wants of the ring, in the words of parley.capnp.
enum class RingWord : std::uint8_t {
  Tell = 0,
  Leave = 1,
  Stay = 2,
  TellRemoval = 3,
  Remove = 4,
  Keep = 5,
  TellShift = 6,
  Shift = 7,
  TellJoin = 8,
  Recover = 9,
  Undo = 10,
  TellRacks = 11,
  EnableRacks = 12,
  AbortRacks = 13,
};
struct RingOrder {
  RingWord word = RingWord::Tell;
  std::vector<std::string> nodes = {};  // several only of those that are lost
  std::string rack = {};                // Shift, TellJoin; empty: as it is
  std::uint32_t vnodes = 0;             // the same
  std::string ring = {};                // as the plan named it: refused if it is another one by now
  std::vector<std::string> racks = {};  // TellRacks, EnableRacks: one for each of `nodes`
  std::string dc = {};                  // TellJoin; empty: the centre of the node asked
  bool operator==(const RingOrder&) const = default;
};

// What a change of the ring means for each node, and how far it is.
struct RingPlanRow {
  std::string address, node;
  bool serves = false;              // the one that changes may wait for those that do not
  double owns = 0, owns_after = 0;  // share of the keys, as in StatusRow
  std::uint64_t gains_bytes = 0;    // roughly
  std::uint64_t loses_bytes = 0;
  std::string rack = {};  // after the change
  bool operator==(const RingPlanRow&) const = default;
};
struct RingPlanKeyspace {
  std::string name;
  std::uint32_t copies = 0, copies_after = 0;
  double lost_most = 0, lost_all = 0;
  std::string level_warning = {};  // what the change means for its default levels
  bool levels_fail = false;        // requests at a default level fail afterwards
  bool operator==(const RingPlanKeyspace&) const = default;
};
struct RingPlan {
  std::string address, node;
  std::string state;                           // for people; empty: nothing has begun
  std::vector<RingPlanRow> others;             // those that own keys
  std::uint32_t copies = 0, copies_after = 0;  // of each key
  std::string moving;                          // address of another node that changes at the moment
  RingPlanRow own = {};                        // of the node itself, where it stays or comes
  bool is_over = false;                        // a shift: the node has what was asked for
  // Removals: shares of the keys that have lost a copy, most of their copies, and all.
  double lost_some = 0, lost_most = 0, lost_all = 0;
  std::string ring;                          // the digest of the one that the plan is for
  std::string obstacle;                      // why it cannot begin, as far as can be told before
  std::uint32_t racks = 0, racks_after = 0;  // with nodes that own keys; 0: they do not count
  bool has_layout = true;                    // It is never false, but `parley` of 0.6 reads it.
  // `copies` and `owns` are those of "default", and the lost shares the largest of any keyspace.
  std::vector<RingPlanKeyspace> keyspaces = {};
  std::string dc = {};  // the data centre whose ring changes; empty: there are none, or several
  bool operator==(const RingPlan&) const = default;
};

// What changes at the moment.
enum class RingChangeKind : std::uint8_t {
  None,
  Join,
  Leave,
  Removal,
  Shift,
  Rebuild,
  Factor,
  Racks
};
struct RingChangeRow {
  std::string address, node;
  double gains = 0;   // share of the keys
  double copied = 0;  // of these, 0..1
  bool has_all = false;
  bool operator==(const RingChangeRow&) const = default;
};
struct RingChange {
  RingChangeKind kind = RingChangeKind::None;
  std::string address, node;
  std::string state;  // for people
  bool is_last = false;
  double copied = 0;
  std::int64_t left_ms = -1;  // -1: not known
  bool can_end = false;
  std::vector<RingChangeRow> rows;
  std::vector<std::string> no_answer;
  std::vector<ReplicaAddress> nodes = {};  // all that change
  std::string keyspace = {};               // whose factor changes
  std::uint32_t factor = 0, factor_after = 0;
  bool has_layout = true;                   // as in RingPlan
  std::vector<std::string> waits_for = {};  // addresses of the members that block it
  std::string dc = {};                      // the data centre that is being removed
  // These four are those of `keyspace`, as in KeyspaceInfo.
  std::vector<DcFactor> factors = {}, later_factors = {};
  std::vector<std::string> homes = {}, later_homes = {};
  // If the nodes that gain keys do not answer, nobody knows how far they are.
  bool knows_progress() const { return !rows.empty() || no_answer.empty(); }
  bool operator==(const RingChange&) const = default;
};

// One that there was.
enum class RingEventKind : std::uint8_t { Joined, Left, Removed, Shifted };
struct RingEvent {
  std::int64_t at_ms = 0;  // Unix time
  RingEventKind what = RingEventKind::Joined;
  std::string address, node, rack;
  std::uint32_t vnodes = 0, nodes = 0;  // from then on: its own, and how many nodes own keys
  std::string ring_digest;
  std::string name = {};  // the last one that the node has had
  bool operator==(const RingEvent&) const = default;
};

struct ConflictRow {
  Bytes key;
  std::vector<std::string> versions;  // of the live values, in a read's order
};
struct ConflictPage {
  std::vector<ConflictRow> rows;
  Bytes next;  // go on after it, also when there are no rows; empty: that were all
  std::vector<std::string> no_answer;
};

// What an operator breaks on one node (`parley fault`); only where it runs with --allow-faults.
struct FaultSpec {
  std::string kind = "link";  // link | slow_disk | skew | pause
  // link: to which peer (a numeric address; empty: all), as this node sees it
  std::string peer = {};
  std::string direction = "both";  // both | out | in
  std::string traffic = "all";     // all | peer (streams) | gossip (datagrams)
  bool cut = false;
  double drop = 0, duplicate = 0, reorder = 0, corrupt = 0;  // shares, 0..1
  std::uint64_t delay_ms = 0, jitter_ms = 0;                 // link, slow_disk
  std::uint64_t bytes_per_second = 0;                        // link; 0: no limit
  std::int64_t skew_ms = 0;                                  // skew: the wall clock is so far ahead
  std::uint64_t for_ms = 0;  // heals by itself after it; 0: never. A pause needs it
  std::string note = {};     // shown beside it
  bool operator==(const FaultSpec&) const = default;
};
struct FaultRow {
  std::uint64_t id = 0;
  FaultSpec spec;
  std::string text;           // for people: "cut to and from 127.0.0.2"
  std::int64_t left_ms = -1;  // -1: until it is healed
};

// What one node has measured of late: how long things take, in log buckets, ascending.
struct LatencyBucket {
  double from_ms = 0, to_ms = 0;
  double weight = 0;
};
using LatencyBuckets = std::vector<LatencyBucket>;
struct PeerLatencies {
  std::string node, address;  // no address: no member any more
  // One way each; what the peer itself takes is its own merge and read.
  LatencyBuckets write_out, write_back, read_out, read_back;
};
struct NodeLatencies {
  std::string node, address;
  LatencyBuckets mint, merge, read;  // on its own disk
  std::vector<PeerLatencies> peers;
};

}  // namespace parley::client
