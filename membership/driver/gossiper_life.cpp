// GossiperDriver: a restarted node comes back, if no other process is the node by now (own_life.h).
#include <algorithm>
#include <limits>
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

namespace {

constexpr Duration kLook = 1s;
constexpr Duration kMarksInterval = 10s;
constexpr Duration kCopyLogInterval = 60s;
constexpr std::size_t kAskedFirstMost = 8;
constexpr Duration kFirstTimeout = 400ms;
constexpr Duration kPlacePatience = 200ms;

std::uint64_t draw_nonce(Random& random) { return random.next() | 1U; }

}  // namespace

// Where else a process may run with this disk. One that was in doubt may do so, and so may the one
// that it doubted.
std::optional<Endpoint> GossiperDriver::other_place(const SavedState& last) const {
  for (const NodeRecord& record : last.nodes) {
    if (record.node == self_.node && record.peer() != self_.peer()) return record.peer();
  }
  return last.tried_at == self_.peer() ? std::nullopt : last.tried_at;
}

Lineage GossiperDriver::first_lineage(const std::optional<SavedState>& last) {
  const auto saved = last ? last->lives : std::nullopt;
  // A disk without a record of its lives was written by an earlier version, or is new.
  const Generation settled = saved ? saved->settled : start_.self.generation - 1;
  Lineage lives{self_.generation, draw_nonce(random_), std::max(settled, start_.settled), {}};
  // Whoever rebuilds itself lacks nothing of an earlier life once it serves. But elsewhere that one
  // may only be restarting: this disk waits for it, unless it had less.
  lives.rebuilding = lacks_data_ && !(last && other_place(*last));
  const bool settles_now = !saved || start_.settled > saved->settled;
  lives.settled_commits = settles_now ? commits() : saved->settled_commits;
  // An empty disk that takes a lost one's place lacks nothing of that one's lives once it serves.
  if (!saved && lacks_data_) lives.settled_commits = std::numeric_limits<std::uint64_t>::max();
  if (!saved) return lives;
  lives.told = saved->told;
  // The others may know of every commit that the last life made.
  lives.add(saved->last.first, {saved->last.second, commits()});
  return lives;
}

// What the last life knew.
void GossiperDriver::take_up(SavedState saved) {
  cluster_.id = saved.cluster;
  cluster_key_ = saved.cluster_key;
  was_member_ = saved.joined;
  was_at_ = other_place(saved);
  // A directory that rebuilds itself may be a copy, and what it remembers of the others' lives
  // those of other copies.
  if (lacks_data_) forget_lives(saved);
  saved_marks_ = saved.marks;
  exchange_.remember(saved_marks_);
  for (NodeRecord& record : saved.nodes) {
    if (record.node == self_.node) {
      if (was_member_ && earlier_place() && !start_.ended_well) self_.serves = false;
      if (saved.layout == nullptr) consent_.take_up_ring(record.ring);
      continue;
    }
    // Perhaps a copy wrote it, whose life had the member's number: what that one says is newer.
    if (saved_marks_.count(record.node) == 0) record.version = record.ring.version = 0;
    records_.merge(record);
  }
  for (const HeldKeyspace& keyspace : saved.keyspaces) records_.merge(keyspace);
  if (was_member_) records_.merge(self_);
  records_.merge(saved.layout);
  SwimOutbox unused;
  follow_layout(unused);
}

// Where racks count, another one would move data that nobody has copied.
void GossiperDriver::keep_rack() {
  if (self_.ring.spreads) {
    self_.rack = self_.ring.rack;
  } else {
    self_.ring.rack = self_.rack;
  }
}

// The others hear of this life only once the disk knows it: else its next one could not tell it
// from a stranger's.
void GossiperDriver::rejoin() {
  SavedState rejoined = state();
  rejoined.joined = true;
  keeper_.save(encode_state(rejoined), lifetime_.guard([this] {
    if (!leaving_) ask_first();
  }));
}

// Members of an earlier version follow whoever speaks with the higher generation. So before this
// life speaks it hears from some whether another process is the node by now, and asks that one.
void GossiperDriver::ask_first() {
  std::vector<Endpoint> members;
  for (const auto& [node, record] : records_.nodes()) {
    const bool asked = node != self_.node && !record.ring.has_left();
    if (asked && members.size() < kAskedFirstMost) members.push_back(record.peer());
  }
  if (members.empty()) return speak_up();
  own_life_.introduce(loop_.now());
  swim_.set_introducing(true);
  first_answers_.begin(members.size(), Inquiry::Needs::Most);
  for (const Endpoint& member : members) {
    call(member, runtime::Verb::MemberSync, encode_member_sync(exchange_.question()), kFirstTimeout,
         [this](const Result<Bytes>& answer) {
           if (leaving_ || !first_answers_.is_open()) return;
           if (answer.ok()) hear_first(decode_member_sync(*answer));
           if (leaving_ || !first_answers_.answered(answer.ok())) return;
           if (own_life_.places().empty()) return speak_up();
           loop_.start_timer(loop_.now() + kPlacePatience, lifetime_.guard([this] { speak_up(); }));
         });
  }
}

void GossiperDriver::hear_first(const Result<MemberSync>& message) {
  if (!message.ok() || !hear_of_self(*message)) return;
  SwimOutbox out;
  exchange_.take_own(*message, true, out);
  for (const OtherLife& other : out.other_lives) consider(other);
}

void GossiperDriver::speak_up() {
  if (leaving_) return;
  member_ = true;
  begin_introduction();
  become_member();
}

void GossiperDriver::begin_introduction() {
  if (records_.member_count() < 2) return;
  if (own_life_.serves()) own_life_.introduce(loop_.now());
  swim_.set_introducing(true);
  if (const auto place = earlier_place()) own_life_.was_at(*place);
  look_at_life();
}

// The others hear of this life's record at once, even where datagrams do not pass.
void GossiperDriver::end_introduction() {
  swim_.set_introducing(false);
  publish(std::exchange(returned_early_, {}));
  synced_at_.clear();
  announce();
  arm();
}

// How much the others have stored is news all the time, and must only survive a restart of all.
void GossiperDriver::save_marks_later() {
  marks_timer_.after(kMarksInterval, [this] {
    if (marks() != saved_marks_) save([] {});
    save_marks_later();
  });
}

void GossiperDriver::held_with_by(const NodeId& node, Instant asked) {
  const bool settled = own_life_.serves() && own_life_.objections().empty();  // as nearly always
  if (settled || leaving_ || records_.find(node) == nullptr) return;
  own_life_.accepted(node, asked);
  judge_life();
}

void GossiperDriver::consider(const OtherLife& other) {
  if (leaving_) return;
  if (own_life_.rebuilds_past(other) && !lineage_.holds(other.generation, other.mark)) {
    lineage_.add(other.generation, other.mark);
    own_life_.set_lineage(lineage_);
    swim_.set_lineage(lineage_);
    save([] {});
  }
  const bool doubted = own_life_.doubted();
  const std::size_t places = own_life_.places().size(), objected = own_life_.objections().size();
  own_life_.hear(loop_.now(), other);
  if (own_life_.doubted() && !doubted) {
    if (start_.in_doubt) start_.in_doubt(own_life_.highest());
    log_.warn("membership.other_life", {{"generation", other.generation},
                                        {"own", self_.generation},
                                        {"waiting_for", waiting_for()}});
  }
  judge_life();
  const bool news = own_life_.places().size() > places || own_life_.objections().size() > objected;
  if (news && !leaving_) look_at_life();
}

void GossiperDriver::judge_life() {
  if (leaving_) return;
  const bool served = own_life_.serves() || !member_;
  const auto is_up_here = [this](const NodeId& node) {
    const auto peer = swim_.peers().find(node);
    return peer != swim_.peers().end() && is_up(peer->second.claim.liveness);
  };
  switch (own_life_.judge(loop_.now(), {records_.member_count() - 1, is_up_here})) {
    case OwnLife::Verdict::Wait: return;
    case OwnLife::Verdict::Serve:
      if (!served) end_introduction();
      return;
    case OwnLife::Verdict::BeginAgain: return give_way();
    case OwnLife::Verdict::Refused: {
      const bool was_member = own_life_.serves() && member_;
      return refuse({was_member ? replaced(self_.node, own_life_.rival_at())
                                : second_copy(self_.node, own_life_.rival_at())});
    }
  }
}

// Asks whoever may know more, until this life serves and nobody holds with another one.
void GossiperDriver::look_at_life() {
  if (leaving_) return;
  SwimOutbox questions;
  for (const Endpoint& place : own_life_.places()) {
    if (!own_life_.serves()) swim_.ask_other_life(place, questions);
  }
  carry_out(std::move(questions));
  for (const auto& [node, other] : own_life_.objections()) {
    const NodeRecord* record = records_.find(node);
    if (record != nullptr) sync_with(node, other.told_from.value_or(record->peer()));
  }
  judge_life();
  if (leaving_ || (own_life_.serves() && own_life_.objections().empty())) return;
  life_timer_.after(kLook, [this] { look_at_life(); });
}

// Of the lives that the records name.
std::map<NodeId, LifeMark> GossiperDriver::marks() const {
  std::map<NodeId, LifeMark> marks;
  for (const auto& [node, record] : records_.nodes()) {
    const Claim claim = exchange_.claim_of(record);
    if (node == self_.node || claim.nonce == 0 || claim.generation != record.generation) continue;
    marks[node] = claim.mark();
  }
  return marks;
}

SavedState GossiperDriver::state() const {
  SavedState state;
  state.cluster = cluster_.id;
  state.cluster_name = start_.cluster_name;
  state.cluster_key = cluster_key_;
  state.joined = member_;
  state.nodes = records_.all_nodes();
  for (NodeRecord& record : state.nodes) {
    if (record.node != self_.node) continue;
    // The next life, too, has to know where another process may be.
    const bool in_doubt = earlier_place() && !self_.serves && !gives_way_;
    if (in_doubt) {
      record.address = was_at_->address;
      record.peer_port = was_at_->port;
      state.tried_at = self_.peer();
    }
    record.ring.status = consent_.status_to_save(record.ring);
  }
  state.keyspaces = records_.all_keyspaces();
  state.layout = records_.layout();
  state.voter = voter_state_;
  state.marks = marks();
  Lineage lives = lineage_;
  lives.add(lives.generation, {lives.nonce, commits()});
  state.lives = {
      lives.settled, lives.settled_commits, {lives.generation, lives.nonce}, std::move(lives.told)};
  if (gives_way_) prepare_next_life(state);
  return state;
}

// Whatever the members say of themselves is newer then.
void GossiperDriver::forget_lives(SavedState& state) const {
  state.marks.clear();
  for (NodeRecord& record : state.nodes) {
    if (record.node != self_.node) record.generation = record.version = record.ring.version = 0;
  }
}

// The next life must know whom it has to ask for what this one lacks.
void GossiperDriver::prepare_next_life(SavedState& state) const {
  state.joined = true;
  forget_lives(state);
  for (const auto& [life, commits] : own_life_.others()) {
    add_life(state.lives->told, life.first, {life.second, commits});
  }
}

void GossiperDriver::give_way() {
  leaving_ = gives_way_ = true;
  view_ = nullptr;
  stop_timers();
  save([this] { refuse({old_copy(self_.node), own_life_.highest()}); });
}

// A process with a copy of this disk was started within reach. It goes by itself.
void GossiperDriver::log_copy(const Endpoint& at) {
  const Instant now = loop_.now();
  if (copy_logged_at_ && now - *copy_logged_at_ < kCopyLogInterval) return;
  copy_logged_at_ = now;
  log_.warn("membership.copy_turned_away", {{"node", self_.node}, {"copy_at", at}});
}

// A machine that was set back to a snapshot with its memory goes on in the same life, and its disk
// lacks what that life was told since.
void GossiperDriver::go_back(std::uint64_t commits_known) {
  if (leaving_) return;
  lineage_.add(lineage_.generation, {lineage_.nonce, commits_known});
  give_way();
}

}  // namespace parley::membership
