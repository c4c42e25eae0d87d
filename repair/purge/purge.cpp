#include "repair/purge/purge.h"

#include <algorithm>
#include <utility>

#include "base/expiry.h"
#include "membership/node_address.h"
#include "membership/placement.h"
#include "repair/peer_calls.h"
#include "repair/purge/compared_disks.h"
#include "replication/expiry/sweeper.h"
#include "replication/version/recent_starts.h"

namespace parley::repair {
namespace {

constexpr Duration kMinStepPoll = 20ms, kPurgeRetry = 1s, kMaxLookPause = 60s;
// Lets frames of the last stage arrive before the fence rises, since it would refuse them.
constexpr Duration kStepPause = 100ms;

bool is_first_to_serve(const membership::View& view) {
  const auto first = std::ranges::find_if(view.members, &membership::Member::serves);
  return first != view.members.end() && first->record.node == view.self;
}

// Two drivers that begin at once refuse each other. Equal pauses would make them collide again.
Duration collision_backoff(const membership::View& view) {
  const auto self =
      std::ranges::find(view.members, view.self, [](const auto& one) { return one.record.node; });
  return kPurgeRetry + kPurgeRetry * (self - view.members.begin()) / std::ssize(view.members);
}

std::string kept_names(const membership::View& view, const OldDiskVerdict& verdict) {
  std::string names;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (verdict.what != OldDiskVerdict::What::Keep && !verdict.kept.contains(keyspace.number))
      continue;
    if (verdict.all_covered.contains(keyspace.number)) continue;
    names += (names.empty() ? "" : ", ") + keyspace.name;
    if (keyspace.is_dropped()) names += " (in the trash)";
  }
  return names;
}

}  // namespace

Purge::Purge(PurgeWorld world, const PurgeState& stored)
    : world_(std::move(world)),
      member_(world_, stored,
              [this] {
                world_.on_missed_purge();
                if (timer_.pending()) look_after(kMinStepPoll);
              }),
      purges_(world_.metrics, "purges_total", "Purges that this node has led to their end."),
      held_up_(world_.metrics, "purge_held_up_seconds_total",
               "Time for which a purge that this node leads has waited for a member.", {"member"}),
      horizon_(world_.metrics, "purge_horizon_timestamp_seconds",
               "Tombstones up to this time are erased here; 0: none.",
               [this] {
                 return static_cast<double>(world_.replication.sweeper().erased_to().millis) / 1000;
               }),
      kept_old_disk_(world_.metrics, "purge_old_disk_kept",
                     "1 for a week after this node went on with a disk from before a purge.",
                     [this] { return member_.has_kept_old_disk() ? 1.0 : 0.0; }),
      timer_(world_.loop) {
  held_up_.with({""});
  peers_.handlers().serve(kPurge, std::bind_front(&Purge::answer, this));
  look_later();
}

Result<PurgeReport> Purge::answer(const PurgeOrder& order) {
  if (const Status taken = member_.heed(order); !taken) return taken.error();
  PurgeReport report = member_.report();
  report.drives = driven_.id != 0;
  if (order.id != 0) return report;
  report.oldest_tombstone = world_.replication.sweeper().oldest_tombstone();
  report.history = {replication::stored_starts(world_.store), world_.replication.time().unchecked(),
                    world_.store.commits()};
  if (!order.old_disk.is_nil())
    report.compared_history =
        compared_history(world_.store, order.old_disk, report.numbers.horizon);
  return report;
}

void Purge::ask_all(const membership::ViewPtr& view, const PurgeOrder& order, Duration timeout,
                    std::function<void(const Round&)> done) {
  auto collect = [view, done = std::move(done)](const membership::Answers<PurgeReport>& answers) {
    Round round{view, {}, {}};
    for (const auto& [node, report] : answers) {
      if (report) round.reports.emplace(node, *report);
      if (!report && report.error().code == ErrorCode::Refused)
        round.refusal = {node_address(view->find(node)->record), report.error().message};
    }
    done(round);
  };
  peers_.ask_all(*view, kPurge, order, {.timeout = timeout, .local = membership::Local::WithPeers},
                 std::move(collect));
}

void Purge::survey(const membership::ViewPtr& view, Duration timeout, Surveyed done) {
  ask_all(view, {}, timeout, [done = std::move(done)](const Round& round) {
    done(survey_of(*round.view, round.reports));
  });
}

void Purge::ask_for(WallTime horizon) {
  if (horizon <= asked_for_) return;
  asked_for_ = horizon;
  if (timer_.pending() && driven_.id == 0) look_after(kMinStepPoll);
}

void Purge::look_after(Duration pause) {
  timer_.after(pause, [this] { look(); });
}

void Purge::look_later() {
  driven_ = {};
  look_after(is_asked_for() || has_old_disk() ? kPurgeRetry
                                              : std::min(world_.options.after(), kMaxLookPause));
}

void Purge::look() {
  const auto view = world_.view();
  if (view == nullptr) return look_later();
  const auto ask = [&](const PurgeOrder& order, void (Purge::*then)(const Round&)) {
    ask_all(view, order, kPurge.max_timeout, std::bind_front(then, this));
  };
  if (has_old_disk()) return ask({.old_disk = view->self}, &Purge::on_old_disk);
  if (driven_.id != 0) return ask(driven_, &Purge::on_step);
  if (is_asked_for() || is_first_to_serve(*view)) return ask({}, &Purge::on_surveyed);
  note_holdup(std::nullopt);
  look_later();
}

void Purge::on_surveyed(const Round& round) {
  const PurgeSurvey survey = survey_of(*round.view, round.reports);
  // The clocks may have been set back since the request, or purge.after may have been raised.
  if (!survey.holdup) asked_for_ = std::min(asked_for_, survey.max_horizon);
  if (survey.horizon >= asked_for_) asked_for_ = {};
  const bool is_wanted = is_asked_for() || survey.is_due(world_.options.after());
  note_holdup(is_wanted || survey.has_old_tombstones ? survey.holdup : std::nullopt);
  if (!is_wanted || survey.holdup || survey.is_running) return look_later();
  driven_ = {survey.next_id, PurgeStep::Begin, survey.max_horizon, stage_of(*round.view)};
  look();
}

void Purge::on_step(const Round& round) {
  const membership::View& view = *round.view;
  // The stages are checked again with Begin: a disk may have been put back since the survey.
  const PurgeSurvey survey = survey_of(view, round.reports);
  const auto end = round.refusal                      ? round.refusal
                   : driven_.step == PurgeStep::Begin ? survey.holdup
                                                      : purge_holdup(view);
  if (end) {
    note_holdup(end);
    if (!round.refusal || driven_.step != PurgeStep::Begin || !is_asked_for()) return look_later();
    driven_ = {};
    return look_after(collision_backoff(view));
  }
  const auto finished = std::ranges::count_if(
      round.reports, [this](const auto& one) { return has_finished(one.second, driven_); });
  if (finished < std::ssize(view.members)) {
    note_holdup(survey.holdup ? survey.holdup : survey.slowest);
    return look_after(
        std::clamp<Duration>((world_.loop.now() - step_begun_) / 8, kMinStepPoll, kPurgeRetry));
  }
  note_holdup(std::nullopt);
  if (driven_.step != PurgeStep::Erase) {
    driven_.step = static_cast<PurgeStep>(static_cast<int>(driven_.step) + 1);
    step_begun_ = world_.loop.now();
    return look_after(kStepPause);
  }
  purges_.add();
  world_.log.info("purge.done", {{"horizon", rfc3339_text(driven_.horizon)}});
  if (driven_.horizon >= asked_for_) asked_for_ = {};
  look_later();
}

void Purge::note_holdup(const std::optional<PurgeHoldup>& holdup) {
  const auto seconds =
      std::chrono::floor<std::chrono::seconds>(world_.loop.now() - holdup_counted_);
  holdup_counted_ += seconds;
  if (holdup_) held_up_.with({holdup_->address}).add(static_cast<std::uint64_t>(seconds.count()));
  if (holdup && (!holdup_ || holdup_->address != holdup->address)) {
    world_.log.info("purge.held_up", {{"member", holdup->address}, {"reason", holdup->reason}});
  }
  holdup_ = holdup;
}

// Members answer only the process that they take for this node, so the directory of a copy that
// runs beside its original stays as it is.
void Purge::on_old_disk(const Round& round) {
  for (const auto& [node, report] : round.reports) member_.hear(report.numbers);
  const runtime::PurgeNumbers missed = member_.missed().value_or(runtime::PurgeNumbers{});
  std::optional<MissedPurge> compared;
  if (has_compared_since(world_.rpc.fence().numbers(), missed))
    compared = {missed.horizon, met_.meetings()};
  const OldDiskVerdict verdict =
      judge_old_disk(*round.view, round.reports, missed.fence, world_.store.inventory(), compared);
  awaited_ = verdict.because_of;
  if (verdict.what == OldDiskVerdict::What::Wait) return look_later();
  if (verdict.keeps_some()) {
    const bool has_room = world_.store.room().free_bytes > world_.store.bytes_on_disk();
    world_.log.warn("purge.old_disk_kept", {{"not_whole", verdict.because_of},
                                            {"has_room", has_room},
                                            {"only_copy_of", verdict.keyspace},
                                            {"keyspaces", kept_names(*round.view, verdict)}});
  }
  world_.mark_rebuild(alive_.guard([this, verdict] {
    member_.take_missed(verdict, [this] {
      world_.restart({ErrorCode::NotReady, "the disk is from before a purge"});
    });
  }));
}

}  // namespace parley::repair
