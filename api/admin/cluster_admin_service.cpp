#include "api/admin/cluster_admin_service.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/admin/changes/change_report.h"
#include "api/admin/cluster_admin_rows.h"
#include "api/admin/conflict_scan.h"
#include "api/admin/hint_drop.h"
#include "api/admin/keyspace_admin.h"
#include "api/admin/member_health.h"
#include "api/admin/partition_service.h"
#include "api/admin/peer_calls.h"
#include "api/admin/purge_status.h"
#include "api/schema/machine_rows.h"
#include "base/join_all.h"
#include "membership/placement.h"
#include "repair/purge/purge.h"
#include "replication/replica_plan.h"

namespace parley::api {

namespace {

using membership::View;

constexpr Duration kMaxRepairRound = 60s;

Duration report_timeout(Duration timeout) { return std::min(kReportTimeout, timeout / 2); }

}  // namespace

ClusterAdminService::ClusterAdminService(ClusterAdminWorld world)
    : world_(std::move(world)),
      changes_(
          {world_.loop, world_.rpc, [this] { return world_.store.bytes_on_disk(); }, world_.ring}),
      dcs_(world_.gossiper, world_.repair, world_.ring.state) {
  serve_peers();
}

template <typename T>
void ClusterAdminService::fail_later(Done<T> done, Error error) {
  world_.loop.post(lifetime_.guard(
      [done = std::move(done), error = std::move(error)]() mutable { done(std::move(error)); }));
}

Result<membership::ViewPtr> ClusterAdminService::ready_view() const {
  auto view = world_.gossiper.view();
  if (view != nullptr) return view;
  const std::string awaited = world_.gossiper.waiting_for();
  return Error{
      ErrorCode::NotReady,
      "not a member of a cluster yet" + (awaited.empty() ? "" : ": it waits for " + awaited), 500};
}

void ClusterAdminService::serve_peers() {
  runtime::Handlers& handlers = peers_.handlers();
  handlers.serve(kPeerHints, [this](parley::Done) { return local_hints(); });
  handlers.serve(kPeerLoad, [this](parley::Done) { return local_load(); });
  handlers.serve(kPeerRepairStatus, [this](parley::Done) { return local_sync(); });
  handlers.serve(kPeerConflicts, std::bind_front(&ClusterAdminService::local_conflicts, this));
  handlers.serve(kPeerDropHints, [this](std::optional<NodeId> target, Done<std::uint64_t> done) {
    world_.replication.hints().drop(target, std::move(done));
  });
  handlers.serve(
      kPeerRepair, [this](const runtime::RpcRequest& in, bool wait, Done<std::uint64_t> done) {
        if (wait) return world_.repair.run_round(in.deadline - world_.loop.now(), std::move(done));
        world_.repair.run_round(kMaxRepairRound, [](const auto&) {});
        done(std::uint64_t{0});
      });
}

struct ClusterAdminService::StatusParts {
  membership::Answers<PeerLoad> loads;
  std::map<std::string, std::int64_t> clocks;
  membership::Answers<std::vector<PeerHintTotal>> hints;
  client::PurgeStatus purge;
};

client::ClusterStatus ClusterAdminService::status_of(const View& view,
                                                     const StatusParts& parts) const {
  client::ClusterStatus out = status_head(view);
  std::ranges::set_union(unanswered(view, parts.hints), unanswered(view, parts.loads),
                         std::back_inserter(out.no_answer));
  std::map<NodeId, std::uint64_t> hints_for;
  for (const auto& total : local_hints()) hints_for[total.target] += total.hints;
  for (const auto& [holder, totals] : parts.hints) {
    if (!totals) continue;
    for (const auto& total : *totals) hints_for[total.target] += total.hints;
  }
  const PeerLoad local = local_load();
  for (const membership::Member& member : view.members) {
    client::StatusRow row = status_row(view, member);
    if (world_.refusal) row.refusal = world_.refusal(member.record.peer());
    const auto said = loads_.find(member.record.node);
    PeerLoad load = said == loads_.end() ? PeerLoad{} : said->second;
    if (member.record.node == view.self) load = local;
    row.load_bytes = load.bytes_on_disk;
    row.free_bytes = load.free_bytes;
    row.capacity_bytes = load.capacity_bytes;
    row.faults = load.faults;
    row.broken_links = load.broken_links;
    doctor::copy_health(load, row);
    row.hints_for = hints_for[member.record.node];
    row.has_clock = parts.clocks.contains(row.node);
    if (row.has_clock) row.clock_ahead_ms = parts.clocks.at(row.node);
    out.nodes.push_back(std::move(row));
  }
  arrange_by_machine(view, out.nodes);
  for (client::StatusRow& row : out.nodes) {
    if (!has_answered(out, row)) row.broken_links.clear();
  }
  out.views_agree = world_.gossiper.views_agree();
  out.waiting = all_waiting(local.waiting, parts.loads);
  out.purge = parts.purge;
  return out;
}

void ClusterAdminService::status(Duration timeout, Done<client::ClusterStatus> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  JoinAll<StatusParts> join({}, [this, view = *view, done = std::move(done)](const auto& parts) {
    done(status_of(*view, parts));
  });
  const auto take_loads = [this, self = (*view)->self, asked = world_.loop.wall()](
                              StatusParts& parts, auto loads) {
    parts.clocks = clocks_ahead(loads, asked, world_.loop.wall());
    parts.clocks[to_text(self)] = 0;
    for (const auto& [node, load] : loads) {
      if (load) loads_[node] = *load;
    }
    parts.loads = std::move(loads);
  };
  const auto take_hints = [](StatusParts& parts, auto hints) { parts.hints = std::move(hints); };
  const auto take_purge = [this](StatusParts& parts, const repair::PurgeSurvey& survey) {
    parts.purge = purge_status(survey, world_.purge->is_asked_for());
  };
  timeout = report_timeout(timeout);
  peers_.ask_all(**view, kPeerLoad, {}, {.timeout = timeout}, join.add(take_loads));
  peers_.ask_all(**view, kPeerHints, {}, {.timeout = timeout}, join.add(take_hints));
  if (world_.purge != nullptr)
    world_.purge->survey(*view, timeout, lifetime_.guard(join.add(take_purge)));
  join.close();
}

void ClusterAdminService::can_stop(const client::StopQuestion& question, Duration timeout,
                                   const Done<client::StopVerdict>& done) {
  const auto view = ready_view();
  if (!view) return fail_later(done, view.error());
  stop_check_.check(*this, **view, question, timeout, done);
}

void ClusterAdminService::purge(WallTime target, Duration timeout, Done<client::PurgeStatus> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  auto then = [this, target, done = std::move(done)](const repair::PurgeSurvey& survey) {
    client::PurgeStatus out = purge_status(survey, true);
    out.target_ms =
        std::min(target.millis > 0 ? target : survey.max_horizon, survey.max_horizon).millis;
    if (survey.horizon.millis < out.target_ms) world_.purge->ask_for({out.target_ms});
    done(std::move(out));
  };
  world_.purge->survey(*view, report_timeout(timeout), lifetime_.guard(std::move(then)));
}

void ClusterAdminService::partitions(Duration timeout, const Done<doctor::Partitions>& done) {
  if (world_.partitions == nullptr) return done(doctor::Partitions{});
  world_.partitions->gather(timeout / 2, done);
}

void ClusterAdminService::slow_requests(Duration timeout,
                                        const Done<client::Gathered<client::SlowRequest>>& done) {
  const auto view = ready_view();
  if (!view) return fail_later(done, view.error());
  slow_.gather(*view, timeout / 2, done);
}

Result<client::RingInfo> ClusterAdminService::ring() {
  const auto view = ready_view();
  if (!view) return view.error();
  return ring_info(**view);
}

client::NodeInfo ClusterAdminService::info() { return world_.self(); }

std::vector<client::GossipRow> ClusterAdminService::gossip() {
  std::vector<client::GossipRow> out;
  for (const membership::GossipRow& row : world_.gossiper.gossip()) out.push_back(gossip_row(row));
  sort_by_address(out);
  return out;
}

Result<std::vector<client::ReplicaAddress>> ClusterAdminService::endpoints(
    const std::string& keyspace, const Bytes& key) {
  const auto view = ready_view();
  if (!view) return view.error();
  return replicas_of(**view, keyspace, key);
}

template <typename Row, typename Call, typename RowOf>
void ClusterAdminService::gather_rows(const Call& call, RowOf row_of, Duration timeout,
                                      Done<client::Gathered<Row>> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  auto report = [view = *view, row_of, done = std::move(done)](const auto& answers) {
    client::Gathered<Row> out{{}, unanswered(*view, answers)};
    for (const auto& [holder, items] : answers) {
      if (!items) continue;
      for (const auto& item : *items) out.rows.push_back(row_of(*view, holder, item));
    }
    done(std::move(out));
  };
  peers_.ask_all(**view, call, {}, {.timeout = timeout / 2, .local = Local::AfterPeers},
                 std::move(report));
}

void ClusterAdminService::hints(Duration timeout, Done<client::Gathered<client::HintRow>> done) {
  gather_rows<client::HintRow>(kPeerHints, hint_row, timeout, std::move(done));
}

void ClusterAdminService::drop_hints(const std::string& target, Duration timeout,
                                     Done<std::uint64_t> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  auto targets = find_hint_targets(**view, target);
  if (!targets) return fail_later(std::move(done), targets.error());
  drop_everywhere({world_.loop, peers_, *view, std::move(*targets), world_.loop.now() + timeout,
                   std::move(done)});
}

void ClusterAdminService::repair(bool wait, Duration timeout, Done<std::uint64_t> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  // Answers must be back before the operator stops waiting.
  timeout = wait ? timeout - timeout / 10 : report_timeout(timeout);
  peers_.ask_all(**view, kPeerRepair, wait, {.timeout = timeout, .local = Local::WithPeers},
                 [wait, done = std::move(done)](const auto& answers) {
                   done(wait ? repaired_keys(answers) : std::uint64_t{0});
                 });
}

void ClusterAdminService::repair_status(Duration timeout,
                                        Done<client::Gathered<client::RepairRow>> done) {
  gather_rows<client::RepairRow>(kPeerRepairStatus, repair_row, timeout, std::move(done));
}

void ClusterAdminService::local_conflicts(ConflictQuestion question, Done<ConflictPart> done) {
  const auto view = ready_view();
  if (!view) return done(view.error());
  const auto number = replication::keyspace_number(**view, question.keyspace);
  if (!number) return done(Error{ErrorCode::NotFound, "no such keyspace"});
  const auto& record = *(*view)->keyspace(question.keyspace);
  scan_conflicts(world_.store, world_.loop, lifetime_, *number, record.partitioner,
                 membership::owned_slots(**view, record, (*view)->self), std::move(question),
                 std::move(done));
}

void ClusterAdminService::conflicts(const std::string& keyspace, Bytes after, std::size_t limit,
                                    Duration timeout, Done<client::ConflictPage> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  const auto found = kv::find_keyspace(**view, keyspace);
  if (!found) return fail_later(std::move(done), found.error());
  const ConflictQuestion question{(*found)->id, std::move(after), conflict_rows_of(limit),
                                  timeout / 2};
  auto report = [view = *view, now = world_.gossiper.cluster_time().now, question,
                 partitioner = (*found)->partitioner, done = std::move(done)](auto answers) {
    if (const auto& local = answers.at(view->self); !local) return done(local.error());
    std::vector<ConflictPart> parts;
    for (auto& [node, part] : answers) {
      if (part) parts.push_back(std::move(*part));
    }
    client::ConflictPage page = conflict_page(parts, question, now, partitioner);
    page.no_answer = unanswered(*view, answers);
    done(std::move(page));
  };
  peers_.ask_all(**view, kPeerConflicts, question,
                 {.timeout = timeout - timeout / 5, .local = Local::WithPeers}, std::move(report));
}

Result<client::KeyspaceInfo> ClusterAdminService::keyspace(const std::string& name) {
  const auto view = ready_view();
  if (!view) return view.error();
  // `keyspace alter system --rf` asks here how far it is.
  if (const auto* named = (*view)->keyspace(name)) return keyspace_info(*named, (*view)->dcs);
  const auto found = kv::find_keyspace(**view, name);
  if (!found) return found.error();
  return keyspace_info(**found, (*view)->dcs);
}

void ClusterAdminService::set_consistency(const std::string& name, const std::string& read_level,
                                          const std::string& write_level, Duration timeout,
                                          Done<client::KeyspaceInfo> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  const auto found = kv::find_keyspace(**view, name);
  if (!found) return fail_later(std::move(done), found.error());
  const auto change = parse_levels(**found, read_level, write_level);
  if (!change) return fail_later(std::move(done), change.error());
  world_.gossiper.change_keyspace((*found)->id, *change, time_to_agree(timeout),
                                  [view = *view, done = std::move(done)](const auto& stored) {
                                    if (stored.ok()) return done(keyspace_info(*stored, view->dcs));
                                    done(stored.error());
                                  });
}

void ClusterAdminService::change_ring(const client::RingOrder& order, Duration timeout,
                                      Done<client::RingPlan> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  changes_.submit(*view, order, timeout - timeout / 10, std::move(done));
}

void ClusterAdminService::ring_change(Duration timeout, Done<client::RingChange> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  world_.ring.state();  // has the driver ask the members meanwhile
  peers_.ask_all(**view, kPeerTaken, {}, {.timeout = report_timeout(timeout)},
                 [this, view = *view, done = std::move(done)](auto answers) {
                   answers.emplace(view->self, world_.ring.taken());
                   done(with_dcs(*view, change_report(*view, answers, world_.ring.state())));
                 });
}

void ClusterAdminService::ring_history(Duration timeout,
                                       Done<client::Gathered<client::RingEvent>> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  peers_.ask_all(**view, kPeerRingHistory, {}, {.timeout = timeout / 2},
                 [this, view = *view, done = std::move(done)](auto answers) {
                   answers.emplace(view->self, world_.ring.events());
                   done(client::Gathered<client::RingEvent>{history_report(answers, *view),
                                                            unanswered(*view, answers)});
                 });
}

}  // namespace parley::api
