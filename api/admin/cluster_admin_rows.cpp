#include "api/admin/cluster_admin_rows.h"

#include <charconv>
#include <set>
#include <tuple>

#include "base/address.h"
#include "base/codec.h"
#include "membership/layout/layout.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/node_address.h"
#include "membership/placement.h"
#include "replication/level.h"

namespace parley::api {

namespace {

using membership::View;

std::string address_of(const View& view, const NodeId& node) {
  const auto* member = view.find(node);
  return member == nullptr ? "?" : member->record.address;
}

std::string node_address_of(const View& view, const NodeId& node) {
  const auto* member = view.find(node);
  return member == nullptr ? "?" : node_address(member->record);
}

std::string dc_name_of(const View& view, const NodeId& node) {
  return view.dc_name(view.dc_of(node));
}

void name_dcs(const membership::Distribution& in, const std::vector<membership::DataCentre>& dcs,
              std::vector<client::DcFactor>& factors, std::vector<std::string>& homes) {
  for (const membership::DataCentre& dc : dcs) {
    if (in.factors.of(dc.id) > 0) factors.push_back({dc.name, in.factors.of(dc.id)});
    if (in.homes.contains(dc.id)) homes.push_back(dc.name);
  }
}

std::string level_text(membership::LevelCode code) {
  const auto level = replication::level_from_code(code);
  return level ? replication::to_text(*level) : "?";
}

}  // namespace

ring::Factors default_factors(const View& view) {
  const auto* keyspace = view.keyspace(std::string_view("default"));
  return keyspace == nullptr ? ring::Factors{} : keyspace->factors();
}

std::string digest_text(std::uint64_t digest) {
  const std::uint64_t big_endian = __builtin_bswap64(digest);
  return to_hex({reinterpret_cast<const char*>(&big_endian), sizeof big_endian});
}

client::ClusterStatus status_head(const View& view) {
  client::ClusterStatus out;
  out.ring_digest = digest_text(view.ring->digest());
  out.cluster_name = view.cluster_name;
  out.cluster_id = to_text(view.cluster);
  out.spreads_over_racks = view.ring->spreads();
  for (const membership::DataCentre& dc : view.dcs) out.dcs.push_back(dc.name);
  out.layout = view.layout->version.number;
  for (const membership::LayoutMember& member : view.layout->members) {
    if (!member.missed.empty())
      out.missed_change.push_back(node_address_of(view, member.record.node));
  }
  std::ranges::sort(out.missed_change, {}, address_order);
  const membership::Release formats = view.layout->formats;
  out.formats = name_of(formats);
  if (formats == membership::kNewestRelease) return out;
  for (const membership::Member& member : view.members) {
    if (membership::newest_formats(member.record.features()) <= formats)
      out.formats_held_by.push_back(node_address_of(view, member.record.node));
  }
  std::ranges::sort(out.formats_held_by, {}, address_order);
  return out;
}

client::StatusRow status_row(const View& view, const membership::Member& member) {
  client::StatusRow row = status_row_without_share(view, member);
  if (member.record.ring.owns())
    row.owns = view.ring->owned_share(member.record.node, default_factors(view));
  return row;
}

client::StatusRow status_row_without_share(const View& view, const membership::Member& member) {
  const membership::NodeRecord& record = member.record;
  client::StatusRow row;
  row.address = record.address;
  row.client_port = record.client_port;
  const bool up = member.is_up() || record.node == view.self;
  row.status = up ? "U" : "D";
  if (record.ring.owns()) row.tokens = static_cast<std::uint32_t>(record.ring.slots.size());
  switch (record.ring.status) {
    case ring::RingStatus::Joining:
    case ring::RingStatus::Entering: row.status += "J"; break;
    case ring::RingStatus::Normal: row.status += up && !record.serves ? "J" : "N"; break;
    case ring::RingStatus::Shifting:
    case ring::RingStatus::Shifted: row.status += up && !record.serves ? "J" : "M"; break;
    case ring::RingStatus::Leaving:
    case ring::RingStatus::Emptying:
    case ring::RingStatus::Left:
    case ring::RingStatus::Removing:
    case ring::RingStatus::Dropped:
    case ring::RingStatus::Removed: row.status += "L"; break;
  }
  row.node = to_text(record.node);
  row.name = name_of(view, record.node);
  row.rack = record.rack;
  row.dc = record.dc;
  return row;
}

void arrange_by_machine(const View& view, std::vector<client::StatusRow>& rows) {
  std::set<std::uint64_t> shared;
  for (const membership::Member& member : view.members) shared.insert(member.record.ring.machine);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const membership::NodeRecord& record = view.members[i].record;
    const membership::LayoutMember* agreed = view.layout->find(record.node);
    if (agreed == nullptr || !shared.contains(record.ring.machine_id())) continue;
    rows[i].machine = record.ring.machine_id();
    rows[i].seat = membership::seat_of(agreed->record).number;
    rows[i].peer_port = record.peer_port;
  }
  std::ranges::sort(rows, {}, [&view](const client::StatusRow& row) {
    return std::tuple(view.find_dc(row.dc), address_order(row.address), row.machine, row.seat,
                      std::string_view(row.node));
  });
}

client::RingInfo ring_info(const View& view) {
  client::RingInfo out;
  out.digest = digest_text(view.ring->digest());
  for (ring::DcId dc = 0; dc < ring::kMaxDcs; ++dc) {
    for (const auto& vnode : view.ring->of(dc).vnodes()) {
      const auto* member = view.find(vnode.node);
      out.vnodes.push_back({vnode.slot, to_text(vnode.node), address_of(view, vnode.node),
                            member == nullptr ? "?" : member->record.rack, view.dc_name(dc)});
    }
  }
  return out;
}

client::GossipRow gossip_row(const membership::GossipRow& row) {
  client::GossipRow out;
  out.node = to_text(row.member.record.node);
  out.address = row.member.record.address;
  out.liveness = membership::to_text(row.member.liveness);
  out.generation = row.member.record.generation;
  out.incarnation = row.member.incarnation;
  out.last_heard_ms = row.last_heard_ms;
  out.rtt_ms = row.rtt_ms;
  out.view_digest = digest_text(row.view_digest);
  out.ring_digest = digest_text(row.ring_digest);
  return out;
}

client::WaitingRow waiting_row(const membership::WaitingJoiner& joiner) {
  return {joiner.at.address, to_text(joiner.node), joiner.waits_for, joiner.name};
}

std::vector<client::WaitingRow> all_waiting(const std::vector<client::WaitingRow>& own,
                                            const std::map<NodeId, Result<PeerLoad>>& answers) {
  std::map<std::string, client::WaitingRow> by_node;
  const auto add = [&by_node](const std::vector<client::WaitingRow>& rows) {
    for (const client::WaitingRow& row : rows) by_node.emplace(row.node, row);
  };
  add(own);
  for (const auto& [node, load] : answers) {
    if (load) add(load->waiting);
  }
  std::vector<client::WaitingRow> out;
  out.reserve(by_node.size());
  for (const auto& [node, row] : by_node) out.push_back(row);
  sort_by_address(out);
  return out;
}

Result<std::vector<client::ReplicaAddress>> replicas_of(const View& view,
                                                        const std::string& keyspace, ByteView key) {
  const auto found = kv::find_keyspace(view, keyspace);
  if (!found) return found.error();
  if (key.empty()) return Error{ErrorCode::InvalidArgument, "the key is empty", 0};
  std::vector<client::ReplicaAddress> out;
  const Slot slot = slot_of((*found)->partitioner.token_of(key));
  for (const NodeId& node : membership::owners_of(view, **found, slot).nodes) {
    out.push_back({address_of(view, node), to_text(node), dc_name_of(view, node)});
  }
  return out;
}

Result<client::InspectResult> inspect_result(const replication::InspectReply& reply) {
  if (reply.error) return *reply.error;
  client::InspectResult out;
  out.diverged = reply.diverged;
  for (const replication::InspectRow& row : reply.replicas) {
    client::InspectRow one;
    one.address = row.address;
    one.node = to_text(row.node);
    one.version = row.version;
    one.context = row.context;
    if (row.digest != 0) one.digest = digest_text(row.digest);
    one.tombstone = row.tombstone;
    one.expires_ms = row.expires.millis;
    one.is_serial = row.is_serial;
    one.type = row.type;
    one.dc = row.dc;
    one.reachable = row.reachable;
    one.damaged = row.damaged;
    one.not_ready = row.not_ready;
    one.hints_pending = row.hints_pending;
    one.satisfies = row.satisfies;
    out.exists |= row.holds_record;
    out.replicas.push_back(std::move(one));
  }
  for (const replication::SessionForecast& read : reply.session_reads) {
    out.session_reads.push_back(
        {to_text(read.level), read.replicas, read.is_answered, read.is_satisfied, read.needs_hint});
  }
  return out;
}

client::HintRow hint_row(const View& view, const NodeId& holder, const PeerHintTotal& total) {
  client::HintRow row;
  row.holder = node_address_of(view, holder);
  row.target = node_address_of(view, total.target);
  row.target_node = to_text(total.target);
  row.hints = total.hints;
  row.sole_hints = total.sole_hints;
  row.bytes = total.bytes;
  row.oldest_ms = total.oldest_ms;
  return row;
}

client::RepairRow repair_row(const View& view, const NodeId& holder, const PeerSyncRow& in) {
  client::RepairRow row;
  row.holder = node_address_of(view, holder);
  row.peer = node_address_of(view, in.peer);
  row.last_sync_ms = in.last_sync_ms;
  row.keys_last = in.keys_last;
  row.keys_total = in.keys_total;
  row.running = in.running;
  row.equal = in.equal;
  row.known_ms = in.known_ms;
  if (!view.has_dcs()) return row;
  row.holder_dc = dc_name_of(view, holder);
  row.peer_dc = dc_name_of(view, in.peer);
  row.behind_ms = in.behind_ms;
  return row;
}

client::NodeLatencies node_latencies(const View& view, const replication::NodeLatencies& in) {
  const auto buckets = [](const replication::LatencyBuckets& measured) {
    client::LatencyBuckets out;
    for (const auto& one : measured) out.push_back({one.from_ms, one.to_ms, one.weight});
    return out;
  };
  client::NodeLatencies out;
  out.node = to_text(view.self);
  out.address = address_of(view, view.self);
  out.mint = buckets(in.mint);
  out.merge = buckets(in.merge);
  out.read = buckets(in.read);
  for (const replication::PeerLatencies& peer : in.peers) {
    const bool known = view.find(peer.peer) != nullptr;
    out.peers.push_back({to_text(peer.peer), known ? address_of(view, peer.peer) : std::string(),
                         buckets(peer.write_out), buckets(peer.write_back), buckets(peer.read_out),
                         buckets(peer.read_back)});
  }
  return out;
}

client::KeyspaceInfo keyspace_info(const membership::KeyspaceRecord& record,
                                   const std::vector<membership::DataCentre>& dcs) {
  client::KeyspaceInfo out;
  out.name = record.name;
  out.id = to_text(record.id);
  out.conflict_rule = membership::to_text(record.conflict_rule);
  out.read_level = level_text(record.read_level);
  out.write_level = level_text(record.write_level);
  out.replication_factor = record.factor_before();
  out.later_factor = record.later_factor;
  out.ttl_ms = record.ttl_ms;
  out.feed_bytes = record.feed_bytes;
  if (const auto separator = record.partitioner.separator) out.separator.push_back(*separator);
  out.dropped_at_ms = record.dropped_at.millis;
  out.is_truncated = record.is_truncated;
  out.version = record.version;
  name_dcs(record.before(), dcs, out.factors, out.homes);
  if (record.later_factor != 0) name_dcs(record.after(), dcs, out.later_factors, out.later_homes);
  return out;
}

client::RingChange with_dcs(const View& view, client::RingChange change) {
  if (const auto* keyspace = view.keyspace(change.keyspace)) {
    name_dcs(keyspace->before(), view.dcs, change.factors, change.homes);
    name_dcs(keyspace->after(), view.dcs, change.later_factors, change.later_homes);
  }
  return change;
}

std::vector<client::WorkRow> work_rows(const MetricRegistry& metrics) {
  std::map<std::pair<std::string, std::string>, client::WorkRow> rows;
  const auto row_of = [&rows](const MetricLabels& labels) -> client::WorkRow& {
    std::string op, level;
    for (const auto& [name, value] : labels) {
      if (name == "op") op = value;
      if (name == "level") level = value;
    }
    client::WorkRow& row = rows[{op, level}];
    row.op = op;
    row.level = level;
    return row;
  };
  for (const auto& entry : metrics.entries("requests_total")) {
    client::WorkRow& row = row_of(entry.labels);
    const std::string& outcome = entry.labels.back().second;
    if (outcome == "elsewhere") continue;  // another node's, then
    (outcome == "ok"        ? row.ok
     : outcome == "unknown" ? row.unknown
                            : row.refused) += entry.counter->value();
  }
  for (const auto& entry : metrics.entries("request_seconds")) {
    client::WorkRow& row = row_of(entry.labels);
    row.seconds_sum = entry.histogram->sum_seconds();
    for (std::size_t i = 0; i <= Histogram::kBounds.size(); ++i) {
      row.buckets.push_back(entry.histogram->bucket(i));
    }
  }
  std::vector<client::WorkRow> out;
  out.reserve(rows.size());
  for (auto& [kind, row] : rows) out.push_back(std::move(row));
  return out;
}

Result<std::optional<NodeId>> find_target(const View& view, const std::string& target) {
  if (target.empty()) return std::optional<NodeId>{};
  if (const Status one = check_unambiguous(view, target); !one) return one.error();
  if (const auto named = find_named(view, target)) return named;
  const auto address = canonical_address(target);
  const auto peer = parse_endpoint(target);
  for (const membership::Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if ((address == record.peer().address && record.ring.machine == 0) || peer == record.peer() ||
        target == to_text(record.node)) {
      return std::optional<NodeId>{record.node};
    }
  }
  return Error{ErrorCode::NotFound,
               "no node has the name, address or id \"" + target.substr(0, 64) + "\"", 0};
}

Result<membership::KeyspaceChange> parse_levels(const membership::KeyspaceRecord& keyspace,
                                                const std::string& read_level,
                                                const std::string& write_level) {
  membership::KeyspaceChange out;
  for (const auto& [text, code] :
       {std::pair(&read_level, &out.read_level), std::pair(&write_level, &out.write_level)}) {
    if (text->empty()) continue;
    const auto level = replication::parse_level(*text);
    if (!level) return level.error();
    if (level->kind == replication::Level::Kind::Number &&
        level->number > keyspace.replication_factor) {
      return Error{ErrorCode::InvalidArgument,
                   "level " + *text + " is above the replication factor " +
                       std::to_string(keyspace.replication_factor),
                   0};
    }
    *code = replication::level_code(*level);
  }
  return out;
}

Result<std::uint64_t> repaired_keys(const std::map<NodeId, Result<std::uint64_t>>& answers) {
  std::uint64_t keys = 0;
  std::vector<std::string> failures;
  for (const auto& [node, moved] : answers) {
    keys += moved ? *moved : 0;
    if (!moved) failures.push_back(moved.error().message);
  }
  if (failures.empty()) return keys;
  return Error{ErrorCode::Unknown, std::to_string(failures.size()) +
                                       " nodes did not end their round: " + failures.front()};
}

std::pair<std::uint64_t, std::string> address_order(const std::string& address) {
  std::pair<std::uint64_t, std::string> other = {std::uint64_t{1} << 32, address};
  const char* at = address.data();
  const char* const end = at + address.size();
  std::uint64_t number = 0;
  for (int part = 1; part <= 4; ++part) {
    std::uint8_t byte = 0;
    const auto [next, wrong] = std::from_chars(at, end, byte);
    if (wrong != std::errc{}) return other;
    if (part == 4 ? next != end : (next == end || *next != '.')) return other;
    number = number << 8 | byte;
    at = next + 1;
  }
  return {number, ""};
}

}  // namespace parley::api
