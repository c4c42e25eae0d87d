// The messages that nodes send each other for an operator. api/admin/peer_calls.h describes
// their calls, and peer_admin.capnp gives their bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/schema/admin_rows.h"
#include "api/schema/field_list.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

// A message is refused if it has more rows than a cluster can have nodes.
inline constexpr std::size_t kMaxPeerRows = 65536;

struct PeerHintTotal {
  NodeId target;
  std::uint64_t hints = 0, sole_hints = 0, bytes = 0;
  std::int64_t oldest_ms = 0;
  bool operator==(const PeerHintTotal&) const = default;
};

struct PeerSyncRow {
  NodeId peer;
  std::int64_t last_sync_ms = -1;
  std::uint64_t keys_last = 0, keys_total = 0;
  bool running = false, equal = false;
  std::int64_t known_ms = 0;
  std::int64_t behind_ms = -1;
  bool operator==(const PeerSyncRow&) const = default;
};

using client::RingOrder;
using client::RingWord;

// A node reports in this how far it is with a change of the ring.
struct PeerTaken {
  bool has_all = false;  // It has copied all that it needs in this step.
  // These count the slots that it gains and those that it keeps (repair/anti_entropy/copied.h).
  std::uint32_t gains = 0, filled = 0, keeps = 0, kept_filled = 0;
  Duration since{0};  // It heard of the change this long ago.
  std::uint32_t filled_first = 0;
  bool is_full = false;  // Its disk has no space for more copies.
  std::vector<client::BrokenLink> broken_links = {};
  bool operator==(const PeerTaken&) const = default;
};

// A node remembers this many changes of the ring.
inline constexpr std::size_t kMaxRingEvents = 256;
struct PeerRingEvent {
  WallTime at;
  client::RingEventKind what = client::RingEventKind::Joined;
  NodeId node;
  std::string address, rack;
  std::uint32_t vnodes = 0, nodes = 0;
  std::uint64_t ring_digest = 0;
  bool operator==(const PeerRingEvent&) const = default;
};

struct PeerLoad {
  std::uint64_t bytes_on_disk = 0, faults = 0;
  std::vector<client::WaitingRow> waiting = {};  // These have asked this node to let them join.
  std::uint64_t free_bytes = 0, capacity_bytes = 0;
  WallTime wall = {};  // It is 0 if the node did not send it.
  // The other fields mean the same as in StatusRow.
  std::string version = {}, not_ready = {}, asked_name = {};
  std::uint64_t certificate_expires_ms = 0;
  std::string certificate_error = {};
  std::vector<client::BrokenLink> broken_links = {};
  std::vector<client::NodeCondition> conditions = {};
  bool operator==(const PeerLoad&) const = default;
};

// These two list the keys that have several live values on a node, a page at a time.
inline constexpr std::size_t kMaxConflictRows = 256;
struct ConflictQuestion {
  KeyspaceId keyspace;
  Bytes after;  // If it is empty, the page begins with the first key.
  std::size_t max_rows = kMaxConflictRows;
  Duration max_time{};
  bool operator==(const ConflictQuestion&) const = default;
};
struct FoundConflict {
  Bytes key;
  Bytes set;  // This is an encoded version set without its values.
  bool operator==(const FoundConflict&) const = default;
};
struct ConflictPart {
  std::vector<FoundConflict> rows;  // They are ordered by token, and then by key.
  Bytes scanned_to;                 // This is the last key that was examined.
  bool ended = false;               // There are no more keys.
  bool operator==(const ConflictPart&) const = default;
};

}  // namespace parley::api

namespace parley::client::wire {

PARLEY_FIELDS(api::PeerHintTotal, target, hints, sole_hints, bytes, oldest_ms);
PARLEY_FIELDS(api::PeerSyncRow, peer, last_sync_ms, keys_last, keys_total, running, equal, known_ms,
              behind_ms);
PARLEY_FIELDS(api::PeerTaken, has_all, gains, filled, keeps, kept_filled, since_ms, filled_first,
              is_full, broken_links);
PARLEY_FIELDS(api::PeerRingEvent, at_ms, what, node, address, rack, vnodes, nodes, ring_digest);
PARLEY_FIELDS(api::PeerLoad, bytes, faults, waiting, free_bytes, capacity_bytes, wall_ms, version,
              not_ready, asked_name, certificate_expires_ms, certificate_error, broken_links,
              conditions);
PARLEY_FIELDS(api::ConflictQuestion, keyspace, after, rows_most, time_ms);
PARLEY_FIELDS(api::FoundConflict, key, set);
PARLEY_FIELDS(api::ConflictPart, rows, scanned_to, ended);

}  // namespace parley::client::wire
