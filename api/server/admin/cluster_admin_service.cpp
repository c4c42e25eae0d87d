#include "api/server/admin/cluster_admin_service.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/schema/client_codec.h"
#include "api/schema/machine_rows.h"
#include "api/server/admin/cluster_admin_rows.h"
#include "api/server/admin/conflict_scan.h"
#include "api/server/admin/hint_drop.h"
#include "api/server/admin/keyspace_admin.h"
#include "api/server/admin/member_health.h"
#include "api/server/admin/partition_service.h"
#include "api/server/admin/purge_status.h"
#include "api/server/admin/stop_check.h"
#include "api/server/changes/change_report.h"
#include "base/check.h"
#include "membership/placement.h"
#include "repair/purge/purge.h"
#include "replication/replica_plan.h"

namespace parley::api {

namespace {

using membership::View;
using runtime::Verb;

// A peer that is slow to say how much it holds is left out, and named, rather than waited for.
constexpr Duration kShortQuestionMost = 500ms;
constexpr Duration kRepairRoundMost = 60s;

Duration short_question(Duration timeout) {
  return std::min<Duration>(kShortQuestionMost, timeout / 2);
}

// Replies to `respond` what `decode` made of a request, or the reason why not.
template <typename T>
bool refuse_malformed(const Result<T>& request, const runtime::Responder& respond) {
  if (!request) respond(request.error());
  return !request;
}

// Only a layout keeps out the nodes that would take these levels for quorum.
bool needs_layout(const std::string& level) {
  return level == "serial" || client::is_dc_level(level);
}

}  // namespace

ClusterAdminService::ClusterAdminService(ClusterAdminWorld world)
    : world_(std::move(world)),
      rounds_(world_.loop, world_.rpc),
      changes_(
          {world_.loop, world_.rpc, [this] { return world_.store.bytes_on_disk(); }, world_.ring}),
      dcs_(world_.gossiper, world_.repair, world_.ring.state) {
  serve_peers();
}

ClusterAdminService::~ClusterAdminService() {
  for (const Verb verb : {Verb::PeerHints, Verb::PeerDropHints, Verb::PeerRepair,
                          Verb::PeerRepairStatus, Verb::PeerLoad, Verb::PeerConflicts}) {
    world_.rpc.serve(verb, runtime::Admission::Members, nullptr);
  }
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
  const auto serve = [this](Verb verb, auto handler) {
    world_.rpc.serve(verb, runtime::Admission::Members, lifetime_.guard(std::move(handler)));
  };
  serve(Verb::PeerHints, [this](const runtime::RpcRequest&, const runtime::Responder& respond) {
    respond(encode_hint_totals(own_hints()));
  });
  serve(Verb::PeerLoad, [this](const runtime::RpcRequest&, const runtime::Responder& respond) {
    respond(encode_load_reply(own_load()));
  });
  serve(Verb::PeerRepairStatus,
        [this](const runtime::RpcRequest&, const runtime::Responder& respond) {
          respond(encode_sync_rows(own_sync()));
        });
  serve(Verb::PeerDropHints,
        [this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
          const auto target = decode_drop_request(in.body);
          if (refuse_malformed(target, respond)) return;
          world_.replication.hints().drop(*target, [respond](Result<std::uint64_t> dropped) {
            respond(dropped ? Result<Bytes>(encode_drop_reply(*dropped)) : dropped.error());
          });
        });
  serve(Verb::PeerConflicts,
        [this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
          auto question = decode_conflict_question(in.body);
          if (refuse_malformed(question, respond)) return;
          own_conflicts(std::move(*question), [respond](Result<ConflictPart> part) {
            respond(part ? Result<Bytes>(encode_conflict_part(*part)) : part.error());
          });
        });
  serve(Verb::PeerRepair, [this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
    const auto wait = decode_repair_request(in.body);
    if (refuse_malformed(wait, respond)) return;
    const Duration left = in.deadline - world_.loop.now();
    world_.repair.run_round(
        *wait ? left : kRepairRoundMost, [respond, wait = *wait](Result<std::uint64_t> keys) {
          if (!wait) return;
          respond(keys ? Result<Bytes>(encode_repair_reply(*keys)) : keys.error());
        });
    if (!*wait) respond(encode_repair_reply(0));
  });
}

client::ClusterStatus ClusterAdminService::status_of(
    const View& view, const PeerAnswers<std::vector<PeerHintTotal>>& hints) const {
  std::map<NodeId, std::uint64_t> hints_for;
  for (const auto& total : own_hints()) hints_for[total.target] += total.hints;
  for (const auto& [holder, totals] : hints) {
    if (!totals) continue;
    for (const auto& total : *totals) hints_for[total.target] += total.hints;
  }
  client::ClusterStatus out = status_head(view);
  for (const membership::Member& member : view.members) {
    client::StatusRow row = status_row(view, member);
    if (world_.refusal) row.refusal = world_.refusal(member.record.peer());
    const auto said = loads_.find(member.record.node);
    PeerLoad load = said == loads_.end() ? PeerLoad{} : said->second;
    if (member.record.node == view.self) load = own_load();
    row.load_bytes = load.bytes_on_disk;
    row.free_bytes = load.free_bytes;
    row.capacity_bytes = load.capacity_bytes;
    row.faults = load.faults;
    row.broken_links = load.broken_links;
    doctor::copy_health(load, row);
    row.version = member_version(member.record, load.version);
    const auto waiting = hints_for.find(member.record.node);
    if (waiting != hints_for.end()) row.hints_for = waiting->second;
    out.nodes.push_back(std::move(row));
  }
  arrange_by_machine(view, out.nodes);
  out.views_agree = world_.gossiper.views_agree();
  return out;
}

void ClusterAdminService::status(Duration timeout, Done<client::ClusterStatus> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  const Duration patience = short_question(timeout);
  struct Both {
    bool loads = false;
    std::vector<std::string> silent;
    std::map<std::string, std::int64_t> clocks;
    std::vector<client::WaitingRow> waiting;
    std::optional<PeerAnswers<std::vector<PeerHintTotal>>> hints;
    std::optional<client::PurgeStatus> purge;
  };
  const auto both = std::make_shared<Both>();
  const auto finish = [this, view = *view, both, done = std::move(done)] {
    if (!both->loads || !both->hints || (world_.purge != nullptr && !both->purge)) return;
    client::ClusterStatus out = status_of(*view, *both->hints);
    const auto silent = silent_of(*view, *both->hints);
    std::set_union(silent.begin(), silent.end(), both->silent.begin(), both->silent.end(),
                   std::back_inserter(out.no_answer));
    out.waiting = both->waiting;
    for (client::StatusRow& row : out.nodes) {
      row.has_clock = both->clocks.contains(row.node);
      if (row.has_clock) row.clock_ahead_ms = both->clocks.at(row.node);
      if (!has_answered(out, row)) row.broken_links.clear();
    }
    if (both->purge) out.purge = *both->purge;
    done(std::move(out));
  };
  rounds_.ask<PeerLoad>(**view, Verb::PeerLoad, {}, patience, decode_load_reply,
                        [this, view = *view, both, finish,
                         asked = world_.loop.wall()](const PeerAnswers<PeerLoad>& answers) {
                          both->clocks = clocks_ahead(answers, asked, world_.loop.wall());
                          both->clocks[to_text(view->self)] = 0;
                          both->silent = silent_of(*view, answers);
                          both->waiting = all_waiting(own_load().waiting, answers);
                          for (const auto& [node, load] : answers) {
                            if (load) loads_[node] = *load;
                          }
                          both->loads = true;
                          finish();
                        });
  rounds_.ask<std::vector<PeerHintTotal>>(
      **view, Verb::PeerHints, {}, patience, decode_hint_totals,
      [both, finish](PeerAnswers<std::vector<PeerHintTotal>> answers) {
        both->hints = std::move(answers);
        finish();
      });
  if (world_.purge == nullptr) return;
  world_.purge->survey(*view, patience, lifetime_.guard([this, both, finish](const auto& survey) {
    both->purge = purge_status(survey, world_.purge->is_asked_for());
    finish();
  }));
}

void ClusterAdminService::can_stop(const client::StopQuestion& question, Duration timeout,
                                   const Done<client::StopVerdict>& done) {
  const auto view = ready_view();
  if (!view) return fail_later(done, view.error());
  check_stop(*this, rounds_, link_check_, **view, question, timeout, done);
}

void ClusterAdminService::purge(WallTime target, Duration timeout, Done<client::PurgeStatus> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  auto then = [this, target, done = std::move(done)](const repair::PurgeSurvey& survey) {
    client::PurgeStatus out = purge_status(survey, true);
    if (survey.holdup && survey.holdup->needs_upgrade) {
      return done(Error{ErrorCode::Unsupported,
                        "nothing is purged because of " + out.held_up_by + ": " + out.reason});
    }
    out.target_ms =
        std::min(target.millis > 0 ? target : survey.max_horizon, survey.max_horizon).millis;
    if (survey.horizon.millis < out.target_ms) world_.purge->ask_for({out.target_ms});
    done(std::move(out));
  };
  world_.purge->survey(*view, short_question(timeout), lifetime_.guard(std::move(then)));
}

void ClusterAdminService::partitions(Duration timeout, const Done<doctor::Partitions>& done) {
  if (world_.partitions == nullptr) return done(doctor::Partitions{});
  world_.partitions->gather(short_question(timeout), done);
}

void ClusterAdminService::slow_requests(Duration timeout,
                                        const Done<client::Gathered<client::SlowRequest>>& done) {
  const auto view = ready_view();
  if (!view) return fail_later(done, view.error());
  slow_.gather(*view, short_question(timeout), done);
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

void ClusterAdminService::hints(Duration timeout, Done<client::Gathered<client::HintRow>> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  rounds_.ask<std::vector<PeerHintTotal>>(
      **view, Verb::PeerHints, {}, short_question(timeout), decode_hint_totals,
      [this, view = *view,
       done = std::move(done)](PeerAnswers<std::vector<PeerHintTotal>> answers) {
        answers.emplace(view->self, own_hints());
        client::Gathered<client::HintRow> out;
        out.no_answer = silent_of(*view, answers);
        for (const auto& [holder, totals] : answers) {
          if (!totals) continue;
          for (const auto& total : *totals) out.rows.push_back(hint_row(*view, holder, total));
        }
        done(std::move(out));
      });
}

void ClusterAdminService::drop_hints(const std::string& target, Duration timeout,
                                     Done<std::uint64_t> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  auto targets = find_hint_targets(**view, target);
  if (!targets) return fail_later(std::move(done), targets.error());
  drop_everywhere({world_.loop, rounds_, world_.replication.hints(), lifetime_, *view,
                   std::move(*targets), world_.loop.now() + timeout, std::move(done)});
}

void ClusterAdminService::repair(bool wait, Duration timeout, Done<std::uint64_t> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  // Answers must be back before the operator stops waiting.
  const Duration patience = wait ? timeout - timeout / 10 : short_question(timeout);
  const auto sum = std::make_shared<RepairSum>();
  const auto finish = [sum, wait, done = std::move(done)] {
    if (sum->own && sum->peers) done(sum->result(wait));
  };
  world_.repair.run_round(wait ? patience : kRepairRoundMost,
                          lifetime_.guard([sum, wait, finish](const Result<std::uint64_t>& keys) {
                            if (!wait) return;
                            sum->add(keys);
                            sum->own = true;
                            finish();
                          }));
  if (!wait) sum->own = true;
  rounds_.ask<std::uint64_t>(**view, Verb::PeerRepair, encode_repair_request(wait), patience,
                             decode_repair_reply,
                             [sum, finish](const PeerAnswers<std::uint64_t>& answers) {
                               for (const auto& [node, keys] : answers) sum->add(keys);
                               sum->peers = true;
                               finish();
                             });
}

void ClusterAdminService::repair_status(Duration timeout,
                                        Done<client::Gathered<client::RepairRow>> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  rounds_.ask<std::vector<PeerSyncRow>>(
      **view, Verb::PeerRepairStatus, {}, short_question(timeout), decode_sync_rows,
      [this, view = *view, done = std::move(done)](PeerAnswers<std::vector<PeerSyncRow>> answers) {
        answers.emplace(view->self, own_sync());
        client::Gathered<client::RepairRow> out;
        out.no_answer = silent_of(*view, answers);
        for (const auto& [holder, rows] : answers) {
          if (!rows) continue;
          for (const auto& row : *rows) out.rows.push_back(repair_row(*view, holder, row));
        }
        done(std::move(out));
      });
}

void ClusterAdminService::own_conflicts(ConflictQuestion question,
                                        std::function<void(Result<ConflictPart>)> done) {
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
  const auto own = std::make_shared<Result<ConflictPart>>(ConflictPart{});
  const auto both = std::make_shared<std::optional<PeerAnswers<ConflictPart>>>();
  const auto left = std::make_shared<int>(2);
  const auto finish = [view = *view, now = world_.gossiper.cluster_time().now, question, own, both,
                       left, partitioner = (*found)->partitioner, done = std::move(done)] {
    if (--*left > 0) return;
    if (!*own) return done(own->error());
    std::vector<ConflictPart> parts = {std::move(**own)};
    client::ConflictPage page;
    for (auto& [node, part] : **both) {
      if (part) parts.push_back(std::move(*part));
    }
    page = conflict_page(parts, question, now, partitioner);
    page.no_answer = silent_of(*view, **both);
    done(std::move(page));
  };
  own_conflicts(question, [own, finish](Result<ConflictPart> part) {
    *own = std::move(part);
    finish();
  });
  rounds_.ask<ConflictPart>(**view, Verb::PeerConflicts, encode_conflict_question(question),
                            timeout - timeout / 5, decode_conflict_part,
                            [both, finish](PeerAnswers<ConflictPart> answers) {
                              *both = std::move(answers);
                              finish();
                            });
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
  if ((*view)->has_dcs() || needs_layout(read_level) || needs_layout(write_level)) {
    return world_.keyspaces.alter((*found)->name, {0, "", read_level, write_level}, timeout, done);
  }
  world_.gossiper.change_keyspace((*found)->id, *change, timeout - timeout / 10,
                                  [done = std::move(done)](const auto& stored) {
                                    if (stored.ok()) return done(keyspace_info(*stored, {}));
                                    done(stored.error());
                                  });
}

void ClusterAdminService::change_ring(const client::RingOrder& order, Duration timeout,
                                      Done<client::RingPlan> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  changes_.bring(*view, order, timeout - timeout / 10, std::move(done));
}

void ClusterAdminService::ring_change(Duration timeout, Done<client::RingChange> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  world_.ring.state();  // has the driver ask the members meanwhile
  rounds_.ask<PeerTaken>(
      **view, Verb::PeerTaken, encode_taken_request(0), short_question(timeout), decode_taken_reply,
      [this, view = *view, done = std::move(done)](auto answers) {
        answers.emplace(view->self, world_.ring.taken());
        done(with_dcs(*view, change_report(*view, answers, world_.ring.state())));
      });
}

void ClusterAdminService::ring_history(Duration timeout,
                                       Done<client::Gathered<client::RingEvent>> done) {
  const auto view = ready_view();
  if (!view) return fail_later(std::move(done), view.error());
  rounds_.ask<std::vector<PeerRingEvent>>(
      **view, Verb::PeerRingHistory, {}, short_question(timeout), decode_ring_events,
      [this, view = *view, done = std::move(done)](auto answers) {
        answers.emplace(view->self, world_.ring.events());
        done(client::Gathered<client::RingEvent>{history_report(answers, *view),
                                                 silent_of(*view, answers)});
      });
}

}  // namespace parley::api
