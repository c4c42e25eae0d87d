#include "repair/anti_entropy/anti_entropy.h"

#include <algorithm>
#include <array>
#include <utility>

#include "membership/node_address.h"
#include "membership/placement.h"
#include "repair/anti_entropy/sync_peers.h"
#include "repair/ownership.h"
#include "repair/purge/purge_state.h"

namespace parley::repair {
namespace {

// While a peer mends what it found, comparing with it from here would move the same keys twice.
constexpr Duration kPeerMends = 300ms;
// Comparisons at once while this node serves nobody.
constexpr std::size_t kTogetherMost = 4;
constexpr std::array<SyncOrder, kTogetherMost> kOrders = {
    {{0, 1}, {64, 101}, {128, 173}, {192, 229}}};
// After so many comparisons with a near node have failed, those further away need not wait for it.
constexpr std::uint32_t kNearFailuresMost = 6;

constexpr const char* kLate = "some comparisons did not end in time; they go on in the background";

}  // namespace

AntiEntropy::AntiEntropy(const RepairWorld& world, SlotIndex& index, SharedCache& cache,
                         Random random)
    : world_(world),
      index_(index),
      cache_(cache),
      schedule_(world.options.sync_interval(), std::move(random), world.loop.now()),
      timer_(world.loop),
      rounds_total_(
          world.metrics, "anti_entropy_rounds_total",
          "Comparisons that this node began, and that ended as equal, different or failed.",
          {"result"}),
      keys_total_(world.metrics, "anti_entropy_keys_total",
                  "Keys that were pulled or pushed in comparisons that this node began.",
                  {"direction"}),
      oldest_(world.metrics, "anti_entropy_oldest_sync_seconds",
              "Longest time since a finished comparison, among the nodes that share slots.",
              [this] { return to_seconds(schedule_.oldest(world_.loop.now())); }) {
  for (const char* result : {"equal", "different", "failed"}) rounds_total_.with({result});
  for (const char* direction : {"pulled", "pushed"}) keys_total_.with({direction});
}

// A node that fetches what it lacks compares itself with everybody, and faster than others could
// push all that to it. But it may wait for a removal, which needs what it has.
std::function<bool(const NodeId&)> AntiEntropy::liveness() const {
  return [view = world_.view()](const NodeId& node) {
    const auto* member = view == nullptr ? nullptr : view->find(node);
    if (member == nullptr || !view->is_up(node)) return false;
    if (view->change != nullptr && view->change->is_removal()) return true;
    return member->record.serves || is_rebuilding(*view);
  };
}

std::function<bool(const NodeId&)> AntiEntropy::is_free() const {
  return [this, is_up = liveness(), view = world_.view(), most = steps_most()](const NodeId& node) {
    return !runs_.contains(node) && is_up(node) && has_room(*view, view->dc_of(node)) &&
           (!most || steps_to(*view, node) <= *most);
  };
}

// What a nearer node can give need not come from further away. In the last step of a change there
// is little to copy, and no time to lose.
std::optional<int> AntiEntropy::steps_most() const {
  const auto view = world_.view();
  if (view == nullptr || !copies_in_bulk(*view)) return std::nullopt;
  const auto is_up = liveness();
  std::optional<int> most;
  for (const auto& [node, peer] : schedule_.peers()) {
    if (peer.took_all || peer.failures >= kNearFailuresMost || !is_up(node)) continue;
    if (took_needed_.contains(node)) continue;
    most = std::min(most.value_or(steps_to(*view, node)), steps_to(*view, node));
  }
  return most;
}

bool AntiEntropy::has_room(const membership::View& view, ring::DcId dc) const {
  const auto running = std::ranges::count(runs_, dc, [](const auto& one) { return one.second.dc; });
  const bool is_awaited = is_rebuilding(view) || !owe_deletes_.empty();
  return std::cmp_less(running, dc == view.self_dc && is_awaited ? kTogetherMost : 1);
}

bool AntiEntropy::all_begun(const membership::View& view) const {
  return view.dcs.size() <= 1 && !has_room(view, view.self_dc);
}

// No change, rebuild, purge or operator relies on the next comparison with this peer.
bool AntiEntropy::is_routine(const NodeId& peer) const {
  const auto taken = took_needed_.find(peer);
  return taken != took_needed_.end() && taken->second == membership::Source{} &&
         !owe_deletes_.contains(peer) && rounds_.empty();
}

void AntiEntropy::remember(storage::KeyspaceNumber keyspace, Token token,
                           std::uint64_t digest_before, std::uint64_t digest_after) {
  const Instant now = world_.loop.now();
  for (const auto digest : {digest_before, digest_after, index_.sum(keyspace, slot_of(token))})
    recent_.add(keyspace, digest, now);
}

void AntiEntropy::start() {
  started_ = true;
  view_changed();
}

void AntiEntropy::view_changed() {
  if (!started_) return;
  const auto view = world_.view();
  if (view == nullptr) return;
  has_other_dcs_ = view->dcs.size() > 1;
  if (stage_of(*view) != stage_) {
    stage_ = stage_of(*view);
    ++stages_;
    took_needed_.clear();
    const bool rebuilds = is_rebuilding(*view);
    const std::vector<NodeId> peers = peers_of(*view, rebuilds);
    const Instant now = world_.loop.now();
    schedule_.set_peers(peers, now);
    // Clients wait for a node that fetches what it lacks, and all wait for one that leaves or
    // shifts.
    const auto* self = view->find(view->self);
    const bool joins = self != nullptr && self->record.ring.comes();
    const bool fetches = may_gain(*view) || rebuilds || joins;
    for (const NodeId& peer : fetches ? peers : std::vector<NodeId>()) {
      schedule_.want(peer, now + stagger(*view, peer));
    }
  }
  drop_the_gone(*view);
  tell_compared();
  schedule_next();
}

void AntiEntropy::compare_soon(const NodeId& peer) {
  schedule_.want(peer, world_.loop.now() + SyncSchedule::kSoon);
  schedule_next();
}

void AntiEntropy::compared_by(const NodeId& peer, bool equal) {
  const Instant now = world_.loop.now();
  if (equal) return schedule_.found_equal(peer, now);
  // A remote peer sends nothing, and under load it always differs.
  if (const auto view = world_.view(); view != nullptr && !view->is_local(peer)) return;
  schedule_.put_off(peer, now + kPeerMends);
  schedule_next();
}

void AntiEntropy::schedule_next() {
  if (!started_) return;
  // Without a view (this node doubts its own life) there is nobody to compare with, and what is due
  // stays due: the next view goes on.
  const auto view = world_.view();
  if (view == nullptr || all_begun(*view) || !view->ring_saved) return timer_.cancel();
  timer_.at(schedule_.wake(is_free()), [this] { begin_next(); });
}

void AntiEntropy::begin_next() {
  const auto view = world_.view();
  if (view != nullptr && !all_begun(*view)) {
    const auto peer = schedule_.begin(world_.loop.now(), is_free());
    if (peer) begin_with(*peer, *view);
  }
  schedule_next();
}

void AntiEntropy::begin_with(const NodeId& peer, const membership::View& view) {
  const auto* member = view.find(peer);
  // Not known yet, or not on disk (SyncService::compare): try again later.
  if (member == nullptr || view.keyspaces.empty() || !view.ring_saved) {
    return schedule_.failed(peer, world_.loop.now());
  }
  if (!cache_.shares_any(view, peer)) {
    schedule_.drop_peer(peer);
    return leave_rounds(peer, UINT64_MAX, 0);  // nothing to compare: whoever waits need not
  }
  const bool eager = is_rebuilding(view);
  const SyncOrder order = eager ? kOrders.at(runs_begun_ % kTogetherMost) : SyncOrder{};
  SyncPeer with{peer, member->record.peer(), {}, SharedCache::question_tag(view, peer), eager,
                order};
  if (owe_deletes_.contains(peer)) with.purge_mark = purge_mark_;
  with.is_remote = !view.is_local(peer);
  if (with.is_remote) {
    // Local co-owners begin with other slots, and so can give each other most of the rest.
    with.order = {(rank_in_dc(view, view.self) + view.dc_of(peer)) * kMaxWanGroups};
    if (is_routine(peer)) with.recent = &recent_;
  }
  Run& run = runs_[peer];
  run.dc = view.dc_of(peer);
  run.is_remote = with.is_remote;
  run.begun = world_.loop.now();
  run.number = ++runs_begun_;
  run.stages = stages_;
  run.sync = std::make_unique<PeerSync>(
      world_, index_, cache_, view, with,
      [this, peer](const SyncOutcome& outcome) { on_ended(peer, outcome); });
  run.sync->start();
}

void AntiEntropy::on_ended(const NodeId& peer, const SyncOutcome& outcome) {
  const Run run = std::move(runs_.extract(peer).mapped());
  const Instant now = world_.loop.now();
  const std::uint64_t keys = outcome.pulled + outcome.pushed;
  keys_total_.with({"pulled"}).add(outcome.pulled);
  keys_total_.with({"pushed"}).add(outcome.pushed);
  if (outcome.took_all && run.stages == stages_) schedule_.took_all(peer, outcome.damaged_there);
  if (outcome.took_all) schedule_.set_complete_to(peer, run.begun);
  if (outcome.took_needed && run.stages == stages_) {
    const membership::Source now_taken{!outcome.is_incomplete && outcome.damaged_there == 0,
                                       !outcome.took_all};
    membership::Source& best = took_needed_.try_emplace(peer, now_taken).first->second;
    if (best != membership::Source{}) best = now_taken;
  }
  if (outcome.took_deletes && outcome.damaged_there == 0 && run.number >= first_run_of_purge_)
    took_deletes(peer, outcome.took_all);
  if (outcome.error) {
    rounds_total_.with({"failed"}).add();
    schedule_.failed(peer, now);
    world_.log.debug("anti_entropy.failed",
                     {{"peer", peer}, {"keys", keys}, {"why", outcome.error->message}});
  } else {
    rounds_total_.with({outcome.equal ? "equal" : "different"}).add();
    schedule_.finished(peer, now, outcome.equal, keys, run.is_remote);
    if (keys > 0) {
      world_.log.info("anti_entropy.mended",
                      {{"peer", peer}, {"pulled", outcome.pulled}, {"pushed", outcome.pushed}});
    }
    leave_rounds(peer, run.number, keys);
  }
  tell_compared();
  schedule_next();
}

void AntiEntropy::run_round(Duration timeout, std::function<void(Result<std::uint64_t>)> done) {
  const auto round = rounds_.emplace(rounds_.end(), world_.loop);
  round->done = std::move(done);
  round->first_run = runs_begun_ + 1;
  const auto is_up = liveness();
  for (const auto& [node, peer] : schedule_.peers()) {
    if (!is_up(node)) continue;
    round->waiting.insert(node);
  }
  for (const NodeId& node : round->waiting) schedule_.want(node, world_.loop.now());
  if (round->waiting.empty()) timeout = Duration{0};
  round->timer.after(timeout, [this, round] {
    if (round->waiting.empty()) return end_round(round, result_of(*round));
    end_round(round, Error{ErrorCode::Unknown, kLate});
  });
  schedule_next();
}

void AntiEntropy::drop_the_gone(const membership::View& view) {
  for (auto round = rounds_.begin(); round != rounds_.end();) {
    const auto next = std::next(round);
    const std::size_t before = round->waiting.size();
    std::erase_if(round->waiting, [&](const NodeId& peer) {
      if (!schedule_.peers().contains(peer)) return true;  // off the ring: it shares nothing
      if (view.is_up(peer)) return false;
      const auto* member = view.find(peer);
      round->missed += (round->missed.empty() ? "" : ", ") +
                       (member == nullptr ? to_text(peer) : node_address(member->record));
      return true;
    });
    if (before != 0 && round->waiting.empty()) end_round(round, result_of(*round));
    round = next;
  }
}

Result<std::uint64_t> AntiEntropy::result_of(const Round& round) {
  if (round.missed.empty()) return round.keys;
  return Error{ErrorCode::Unknown, "not compared, as they went down: " + round.missed};
}

void AntiEntropy::leave_rounds(const NodeId& peer, std::uint64_t run, std::uint64_t keys) {
  for (auto round = rounds_.begin(); round != rounds_.end();) {
    const auto next = std::next(round);
    if (run >= round->first_run) {
      const bool was_waiting = round->waiting.erase(peer) > 0;
      if (was_waiting) round->keys += keys;
      if (was_waiting && round->waiting.empty()) end_round(round, result_of(*round));
    }
    round = next;
  }
}

void AntiEntropy::end_round(RoundAt round, Result<std::uint64_t> result) {
  world_.loop.post(
      alive_.guard([done = std::move(round->done), result = std::move(result)] { done(result); }));
  rounds_.erase(round);
}

// Whether the schedule has all with whom this node shares keys.
bool AntiEntropy::is_known(const membership::ViewPtr& view) const {
  return started_ && view != nullptr && stage_of(*view) == stage_ && !view->keyspaces.empty();
}

Comparisons AntiEntropy::comparisons() const {
  Comparisons out;
  const auto view = world_.view();
  out.known = is_known(view);
  if (!out.known) return out;
  out.has_absent_holder = view->has_missed_changes;
  for (const auto& [node, peer] : schedule_.peers()) {
    if (!cache_.shares_any(*view, node)) continue;
    if (!peer.took_all && is_joining(*view, node) && can_do_without(*view, node))
      out.has_absent_holder = true;
    if (only_joins(*view) && is_outside_change(*view, node)) continue;
    ++out.co_owners;
    if (!peer.took_all) out.missing.push_back(node);
    out.damaged_there += peer.damaged_there;
  }
  return out;
}

// Who shares nothing with this node leaves the schedule when its turn comes. Another one may be
// found to be lost amid a step.
bool AntiEntropy::has_all() const {
  const auto view = world_.view();
  const auto& peers = schedule_.peers();
  return started_ && view != nullptr && stage_of(*view) == stage_ &&
         std::all_of(peers.begin(), peers.end(), [&](const auto& peer) {
           return peer.second.took_all || took_needed_.contains(peer.first) ||
                  is_lost(*view, peer.first) || is_outside_change(*view, peer.first) ||
                  (view->change != nullptr && !view->is_up(peer.first));
         });
}

std::map<NodeId, membership::Source> AntiEntropy::sources(bool hurry) {
  const auto view = world_.view();
  if (view == nullptr || stage_of(*view) != stage_) return {};
  if (!hurry) return took_needed_;
  for (const auto& [node, peer] : schedule_.peers()) {
    if (peer.soon || runs_.contains(node)) continue;
    const auto taken = took_needed_.find(node);
    if (taken == took_needed_.end()) {
      schedule_.want(node, world_.loop.now());
    } else if (taken->second != membership::Source{}) {
      schedule_.want(node, world_.loop.now() + kPeerMends);
    }
  }
  schedule_next();
  return took_needed_;
}

void AntiEntropy::when_compared(std::function<void()> done) {
  compared_ = std::move(done);
  tell_compared();
}

void AntiEntropy::when_compared_anew(std::function<void()> done) {
  ++stages_;
  took_needed_.clear();
  schedule_.take_anew(world_.loop.now());
  when_compared(std::move(done));
  schedule_next();
}

void AntiEntropy::take_deletes(WallTime mark) {
  purge_mark_ = mark;
  purge_took_all_ = true;
  first_run_of_purge_ = runs_begun_ + 1;
  for (const auto& [node, peer] : schedule_.peers()) owe_deletes_.insert(node);
}

// Old disks rely on the note (purge/purge_plan.h), so the purge waits for it. If it cannot be
// saved, the next comparison with that peer tries again.
void AntiEntropy::took_deletes(const NodeId& peer, bool took_all) {
  if (!owe_deletes_.contains(peer)) return;
  purge_took_all_ = purge_took_all_ && took_all;
  const Bytes note = purge_took_all_ ? "" : "1";
  const bool is_known = !purge_took_all_ || owe_deletes_.size() == 1;
  if (!is_known || note == world_.store.named(kPurgeLeftOutName).value_or("")) {
    owe_deletes_.erase(peer);
    return;
  }
  auto on_saved = [this, peer, step = first_run_of_purge_](const Status& saved) {
    if (saved && step == first_run_of_purge_) owe_deletes_.erase(peer);
  };
  world_.store.put_named(kPurgeLeftOutName, note, alive_.guard(std::move(on_saved)));
}

std::optional<NodeId> AntiEntropy::owes_deletes() {
  std::erase_if(owe_deletes_,
                [this](const NodeId& node) { return !schedule_.peers().contains(node); });
  if (owe_deletes_.empty()) return std::nullopt;
  for (const NodeId& node : owe_deletes_) {
    if (!runs_.contains(node)) schedule_.want(node, world_.loop.now());
  }
  schedule_next();
  return *owe_deletes_.begin();
}

void AntiEntropy::tell_compared() {
  if (!compared_) return;
  const auto view = world_.view();
  if (!is_known(view)) return;
  // Until the others have dropped a lost node it may come back, with what only it has.
  const ring::Change* change = view->change.get();
  if (change != nullptr && change->is_removal() && !only_joins(*view)) return;
  // Working out what two nodes share takes its time: the first one that is missing will do.
  for (const auto& [node, peer] : schedule_.peers()) {
    const bool missing = !peer.took_all;
    if (missing && !can_do_without(*view, node) && cache_.shares_any(*view, node)) return;
  }
  world_.loop.post(alive_.guard(std::exchange(compared_, nullptr)));
}

std::vector<SyncRow> AntiEntropy::status() const {
  std::vector<SyncRow> rows;
  const auto view = world_.view();
  const Instant now = world_.loop.now();
  for (const auto& [node, peer] : schedule_.peers()) {
    SyncRow row;
    row.peer = node;
    const auto* member = view == nullptr ? nullptr : view->find(node);
    if (member != nullptr) row.address = member->record.address;
    if (peer.finished) row.last_sync_ms = to_millis(now - *peer.finished);
    row.keys_last = peer.keys_last;
    row.keys_total = peer.keys_total;
    row.running = runs_.contains(node);
    row.equal = peer.equal;
    row.known_ms = to_millis(now - peer.known_since);
    if (peer.complete_to) row.behind_ms = to_millis(now - *peer.complete_to);
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace parley::repair
