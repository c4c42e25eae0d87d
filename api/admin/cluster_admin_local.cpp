// The part of ClusterAdminService that concerns this node alone.
#include <algorithm>

#include "api/admin/cluster_admin_rows.h"
#include "api/admin/cluster_admin_service.h"
#include "api/admin/keyspace_admin.h"
#include "api/admin/member_health.h"

namespace parley::api {

doctor::Facts ClusterAdminService::own_facts() {
  doctor::Facts facts;
  facts.now = world_.loop.wall();
  facts.now.millis -= to_millis(world_.gossiper.clock_off().value_or(Duration{0}));
  facts.self = info();
  facts.gossip = gossip();
  const auto view = world_.gossiper.view();
  if (view != nullptr) {
    facts.ring = view->ring;
    for (const membership::LayoutMember& member : view->layout->members) {
      if (member.is_lost && !member.record.ring.has_left())
        facts.lost.push_back(to_text(member.record.node));
    }
  }
  if (auto list = world_.keyspaces.list()) facts.live_keyspaces = std::move(list->keyspaces);
  if (const auto other = world_.gossiper.forked_with()) facts.forked_with = to_text(*other);
  return facts;
}

PeerLoad ClusterAdminService::local_load() const {
  PeerLoad load{world_.store.bytes_on_disk(), world_.faults ? world_.faults->active() : 0};
  if (const storage::Room room = world_.store.room(); room.disk_bytes > 0) {
    load.free_bytes = room.free_bytes;
    load.capacity_bytes = room.disk_bytes;
  }
  for (const auto& joiner : world_.gossiper.waiting_joiners()) {
    load.waiting.push_back(waiting_row(joiner));
  }
  load.broken_links = broken_links(world_.gossiper.view().get());
  load.wall = world_.loop.wall();
  doctor::copy_health(world_.self(), load);
  return load;
}

Result<FaultDesk*> ClusterAdminService::fault_desk() const {
  if (world_.faults != nullptr) return world_.faults;
  return Error{ErrorCode::Refused,
               "node " + world_.self().address + " was not started with --allow-faults"};
}

Result<std::vector<client::FaultRow>> ClusterAdminService::faults() {
  const auto desk = fault_desk();
  if (!desk) return desk.error();
  return (*desk)->faults();
}

Result<std::uint64_t> ClusterAdminService::inject_fault(const client::FaultSpec& spec) {
  const auto desk = fault_desk();
  if (!desk) return desk.error();
  return (*desk)->inject(spec);
}

Result<std::uint64_t> ClusterAdminService::heal_faults(std::uint64_t id, const std::string& peer,
                                                       const std::string& note) {
  const auto desk = fault_desk();
  if (!desk) return desk.error();
  return (*desk)->heal(id, peer, note);
}

Result<client::NodeLatencies> ClusterAdminService::latencies() {
  const auto view = ready_view();
  if (!view) return view.error();
  return node_latencies(**view, world_.replication.latencies());
}

std::vector<PeerHintTotal> ClusterAdminService::local_hints() const {
  std::vector<PeerHintTotal> out;
  const WallTime now = world_.loop.wall();
  for (const auto& [target, totals] : world_.replication.hints().totals()) {
    if (totals.hints == 0) continue;
    out.push_back({target, totals.hints, totals.sole_hints, totals.bytes,
                   std::max<std::int64_t>(0, now.millis - totals.oldest.millis)});
  }
  return out;
}

std::vector<PeerSyncRow> ClusterAdminService::local_sync() const {
  std::vector<PeerSyncRow> out;
  for (const repair::SyncRow& row : world_.repair.status()) {
    out.push_back({row.peer, row.last_sync_ms, row.keys_last, row.keys_total, row.running,
                   row.equal, row.known_ms, row.behind_ms});
  }
  return out;
}

}  // namespace parley::api
