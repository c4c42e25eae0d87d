#include "membership/driver/copy_guard.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "membership/machine_majority.h"
#include "membership/membership_codec.h"
#include "membership/records/lacks_data.h"

namespace parley::membership {
namespace {

constexpr std::size_t kMaxAskedFirst = 8;
constexpr Duration kFirstTimeout = 400ms;
constexpr Duration kOtherBootTimeout = 200ms;
constexpr Duration kAskInterval = 1s;
constexpr Duration kCopyLogInterval = 60s;

// Where else a process may run with this disk. A boot that was in doubt may do so, and so may the
// one that it doubted.
std::optional<Endpoint> other_place(const NodeRecord& self, const SavedState& last) {
  for (const NodeRecord& record : last.nodes) {
    if (record.node == self.node && record.peer() != self.peer()) return record.peer();
  }
  return last.tried_at == self.peer() ? std::nullopt : last.tried_at;
}

// Only the addresses of the other members stay known. Whatever they say of themselves is newer.
void forget_other_boots(const NodeId& self, SavedState& state) {
  state.marks.clear();
  state.later_boots.clear();
  for (NodeRecord& record : state.nodes) {
    if (record.node != self) record.generation = record.version = record.ring.version = 0;
  }
}

// The ring cannot tell this, since it lacks the members that still join.
bool has_further_nodes(const Records& records) {
  return std::ranges::any_of(records.nodes(), [](const auto& one) {
    return one.second.ring.machine != 0 && !one.second.ring.has_left();
  });
}

bool has_other_machine(const LocalMember& local) {
  return std::ranges::any_of(local.records.nodes(), [&local](const auto& one) {
    return !one.second.ring.has_left() &&
           one.second.ring.machine_id() != local.self.ring.machine_id();
  });
}

// The nodes of the own machine do not count, since they may run on the same old copy of a disk.
bool are_most_machines(const LocalMember& local, const std::set<NodeId>& nodes) {
  MachineMajority others;
  for (const auto& [node, record] : local.records.nodes()) {
    if (!record.ring.has_left() && record.ring.machine_id() != local.self.ring.machine_id())
      others.add_voter(record, nodes.contains(node));
  }
  return others.is_reached();
}

}  // namespace

std::optional<Endpoint> exclusive_place(const GossiperStart& start) {
  const bool same_address = start.bind_address.empty() || start.bind_address == start.self.address;
  const bool same_port = start.bind_port == 0 || start.bind_port == start.self.peer_port;
  if (!same_address || !same_port) return std::nullopt;
  return start.self.peer();
}

Lineage lineage_at_start(const GossiperStart& start, const std::optional<SavedState>& saved,
                         std::uint64_t store_commits, Random& random) {
  const auto boots = saved ? saved->lives : std::nullopt;
  const std::uint64_t commits = store_commits + (saved ? saved->voter.votes : 0);
  const bool lacks_data = !start.self.serves;
  // A disk without a record of its boots was written by an earlier version, or is new.
  const Generation settled = boots ? boots->settled : start.self.generation - 1;
  Lineage lineage{start.self.generation, random.next() | 1U, std::max(settled, start.settled), {}};
  // A node that rebuilds itself lacks nothing of an earlier boot once it serves. But at another
  // address that boot may only be restarting: this disk waits for it, unless it had less.
  lineage.rebuilding = lacks_data && !(saved && other_place(start.self, *saved));
  const bool settles_now = !boots || start.settled > boots->settled;
  lineage.settled_commits = settles_now ? commits : boots->settled_commits;
  // An empty disk that replaces a lost one lacks nothing of that one's boots once it serves.
  if (!boots && lacks_data) lineage.settled_commits = std::numeric_limits<std::uint64_t>::max();
  if (!boots) return lineage;
  lineage.told = boots->told;
  // The others may know of every commit that the last boot made.
  lineage.add(boots->last.first, {boots->last.second, commits});
  return lineage;
}

CopyGuard::CopyGuard(const GossipWorld& world, const Lineage& lineage, Swim& swim,
                     const RecordExchange& exchange, Hooks hooks)
    : world_(world),
      swim_(swim),
      exchange_(exchange),
      hooks_(std::move(hooks)),
      lineage_(lineage),
      own_boot_(lineage, exclusive_place(world.start), world.options.copy_patience()),
      timer_(world.loop) {}

bool CopyGuard::was_replaced() const {
  return world_.start.exclusion == Exclusion{Exclusion::Kind::Replaced, world_.start.self.node};
}

void CopyGuard::end_exclusion() {
  if (was_replaced()) world_.start.save_exclusion({}, [] {});
}

void CopyGuard::restore(SavedState& saved) {
  LocalMember& local = world_.local;
  was_at_ = other_place(local.self, saved);
  // A process that did not stop cleanly may still run there.
  if (local.was_member && earlier_place() && !world_.start.ended_well) local.self.serves = false;
  if (local.may_run_twice() && saved.layout) mark_has_data(local.self);
  // A directory that rebuilds itself may be a copy, and the boots that it remembers of the others
  // may be those of other copies.
  if (local.lacks_data) forget_other_boots(local.self.node, saved);
  // A copy may have written a record, in a boot with the member's generation.
  for (NodeRecord& record : saved.nodes) {
    if (record.node != local.self.node && !saved.marks.contains(record.node))
      record.version = record.ring.version = 0;
  }
}

void CopyGuard::save_into(SavedState& state) const {
  const NodeRecord& self = world_.local.self;
  // The next boot has to know too where another process may be.
  const bool may_run_elsewhere = earlier_place() && !self.serves && !gives_way_;
  for (NodeRecord& record : state.nodes) {
    if (record.node != self.node || !may_run_elsewhere) continue;
    record.address = was_at_->address;
    record.peer_port = was_at_->port;
    state.tried_at = self.peer();
  }
  Lineage boots = lineage_;
  boots.add(boots.generation, {boots.nonce, world_.saver.commits()});
  state.lives = {
      boots.settled, boots.settled_commits, {boots.generation, boots.nonce}, std::move(boots.told)};
  if (!gives_way_) return;
  // The next boot has to know whom to ask for what this one lacks.
  state.joined = true;
  forget_other_boots(self.node, state);
  for (const auto& [boot, commits] : own_boot_.others()) {
    add_life(state.lives->told, boot.first, {boot.second, commits});
  }
}

// The others hear of this boot only once the disk knows it. Otherwise the next boot could not tell
// it from a stranger's.
void CopyGuard::rejoin() {
  if (was_replaced() && has_other_machine(world_.local)) own_boot_.require_acceptance();
  world_.saver.save_as_member([this] {
    if (!world_.local.is_stopping) ask_first();
  });
}

// Members of an earlier version follow whoever speaks with the higher generation. So before this
// boot speaks, it asks some members whether another process is the node by now, and asks that one.
void CopyGuard::ask_first() {
  const LocalMember& local = world_.local;
  std::vector<Endpoint> members;
  // The own centre comes first, since the others may be cut off.
  for (const bool is_local : {true, false}) {
    for (const auto& [node, record] : local.records.nodes()) {
      if ((record.ring.dc == local.self.ring.dc) != is_local) continue;
      const bool is_asked = node != local.self.node && !record.ring.has_left();
      if (is_asked && members.size() < kMaxAskedFirst) members.push_back(record.peer());
    }
  }
  if (members.empty()) return speak_up();
  own_boot_.introduce(world_.loop.now());
  swim_.set_introducing(true);
  first_answers_.begin(members.size(), Inquiry::Needs::Most);
  const auto on_answer = [this](const Result<Bytes>& answer) {
    if (world_.local.is_stopping || !first_answers_.is_open()) return;
    if (answer.ok()) hear_first(decode_member_sync(*answer));
    if (world_.local.is_stopping || !first_answers_.answered(answer.ok())) return;
    if (own_boot_.places().empty()) return speak_up();
    world_.loop.start_timer(world_.loop.now() + kOtherBootTimeout,
                            lifetime_.guard([this] { speak_up(); }));
  };
  for (const Endpoint& member : members) {
    world_.rpc.call(member, runtime::Verb::MemberSync, encode_member_sync(exchange_.question()),
                    kFirstTimeout, on_answer);
  }
}

void CopyGuard::hear_first(const Result<MemberSync>& message) {
  if (!message.ok() || !hooks_.hear_of_self(*message)) return;
  SwimOutbox out;
  exchange_.take_own(*message, true, out);
  for (const OtherLife& other : out.other_lives) on_other_boot(other);
}

void CopyGuard::speak_up() {
  if (world_.local.is_stopping) return;
  world_.local.is_member = true;
  await_acceptance();
  world_.become_member();
}

void CopyGuard::await_acceptance() {
  if (world_.local.records.member_count() < 2) return;
  if (own_boot_.serves()) own_boot_.introduce(world_.loop.now());
  swim_.set_introducing(true);
  if (const auto place = earlier_place()) own_boot_.was_at(*place);
  ask_again();
}

bool CopyGuard::resume_from(const NodeRecord& own, const NodeId& told_by) {
  LocalMember& local = world_.local;
  was_at_ = own.peer();
  if (own.generation <= local.self.generation) return true;
  // This disk is from before the end of the node's join, which a later boot has ended.
  local.records.merge(local.self);  // the next boot begins with its places on the ring
  own_boot_.hear(world_.loop.now(),
                 {own.generation, 0, Liveness::Alive, own.peer(), told_by, true});
  if (own.peer() == local.self.peer()) {
    give_way();
  } else {
    world_.refuse({second_copy(local.self.node, to_text(own.peer()))});
  }
  return false;
}

void CopyGuard::end_rebuild() {
  world_.local.lacks_data = lineage_.rebuilding = false;
  share_lineage();
}

void CopyGuard::share_lineage() {
  own_boot_.set_lineage(lineage_);
  swim_.set_lineage(lineage_);
}

void CopyGuard::give_way() {
  gives_way_ = true;
  end_exclusion();
  world_.save_and_refuse({old_copy(world_.local.self.node), own_boot_.highest()});
}

void CopyGuard::on_other_boot(const OtherLife& other) {
  if (world_.local.is_stopping) return;
  if (own_boot_.rebuilds_past(other) && !is_behind_disk(other)) {
    lineage_.add(other.generation, other.mark);
    share_lineage();
    world_.saver.save();
  }
  const bool was_in_doubt = is_in_doubt();
  const std::size_t places = own_boot_.places().size(), objections = own_boot_.objections().size();
  own_boot_.hear(world_.loop.now(), other);
  if (is_in_doubt() && !was_in_doubt) {
    if (world_.start.in_doubt) world_.start.in_doubt(own_boot_.highest());
    world_.log.warn("membership.other_life", {{"generation", other.generation},
                                              {"own", world_.local.self.generation},
                                              {"waiting_for", hooks_.waiting_for()}});
  }
  judge();
  if (own_boot_.places().size() > places || own_boot_.objections().size() > objections) ask_again();
}

void CopyGuard::on_accepted_by(const NodeId& node, Instant asked) {
  const bool is_settled = is_accepted() && own_boot_.objections().empty();  // as nearly always
  if (is_settled || world_.local.is_stopping || world_.local.records.find(node) == nullptr) return;
  own_boot_.accepted(node, asked);
  judge();
}

void CopyGuard::on_boots_behind(const std::vector<std::pair<Generation, LifeMark>>& boots) {
  const auto known = lineage_.told;
  for (const auto& [generation, mark] : boots) lineage_.add(generation, mark);
  if (lineage_.told != known) world_.saver.save();
}

void CopyGuard::on_copy_at(const Endpoint& at) {
  const Instant now = world_.loop.now();
  if (copy_logged_at_ && now - *copy_logged_at_ < kCopyLogInterval) return;
  copy_logged_at_ = now;
  world_.log.warn("membership.copy_turned_away",
                  {{"node", world_.local.self.node}, {"copy_at", at}});
}

// A machine that was set back to a snapshot with its memory goes on in the same boot, and its disk
// lacks what that boot was told since.
void CopyGuard::on_rollback(std::uint64_t commits_known) {
  if (world_.local.is_stopping) return;
  lineage_.add(lineage_.generation, {lineage_.nonce, commits_known});
  give_way();
}

void CopyGuard::judge() {
  const LocalMember& local = world_.local;
  if (local.is_stopping) return;
  const bool awaits_acceptance = local.is_member && !is_accepted();
  const auto is_up_here = [this](const NodeId& node) {
    const auto peer = swim_.peers().find(node);
    return peer != swim_.peers().end() && is_up(peer->second.claim.liveness);
  };
  Company company{local.records.member_count() - 1, is_up_here};
  if (has_further_nodes(local.records))
    company.are_most = std::bind_front(are_most_machines, std::cref(local));
  switch (own_boot_.judge(world_.loop.now(), company)) {
    case OwnLife::Verdict::Wait: return;
    case OwnLife::Verdict::Serve:
      if (!awaits_acceptance) return;
      swim_.set_introducing(false);
      end_exclusion();
      return hooks_.accepted();
    case OwnLife::Verdict::BeginAgain: return give_way();
    case OwnLife::Verdict::Refused: {
      const bool has_served = is_accepted() && local.is_member;
      Refusal refusal{has_served ? replaced(local.self.node, own_boot_.rival_at())
                                 : second_copy(local.self.node, own_boot_.rival_at())};
      if (has_served || is_in_doubt()) refusal.exclusion = Exclusion::Kind::Replaced;
      return world_.refuse(refusal);
    }
  }
}

// Asks whoever may know more, until this boot is accepted and no member takes another for the node.
void CopyGuard::ask_again() {
  const LocalMember& local = world_.local;
  if (local.is_stopping) return;
  SwimOutbox questions;
  for (const Endpoint& place : own_boot_.places()) {
    if (!is_accepted()) swim_.ask_other_life(place, questions);
  }
  world_.carry_out(std::move(questions));
  for (const auto& [node, other] : own_boot_.objections()) {
    const NodeRecord* record = local.records.find(node);
    if (record != nullptr) hooks_.sync_with(node, other.told_from.value_or(record->peer()));
  }
  judge();
  if (local.is_stopping || (is_accepted() && own_boot_.objections().empty())) return;
  timer_.after(kAskInterval, [this] { ask_again(); });
}

std::string CopyGuard::waiting_for() const {
  if (is_accepted() && !is_in_doubt()) return {};
  const auto& places = own_boot_.places();
  const auto& objections = own_boot_.objections();
  if (own_boot_.awaits_return()) {
    return "the process that this disk was copied from, and which has newer data, to come back" +
           (places.empty() ? "" : " at " + to_text(*places.begin())) + "; this one takes its " +
           "place if it stays away for " + duration_text(world_.options.copy_patience());
  }
  if (!is_in_doubt() && (places.empty() || objections.empty())) {
    return was_replaced() ? "most members to take this node back, as another process had taken its "
                            "place (if that one still has it, stop this one)"
                          : kAwaitsAcceptance;
  }
  return "certainty that no other process runs with this node's id" +
         (places.empty() ? "" : ", as at " + to_text(*places.begin())) +
         (objections.empty() ? "" : ", as node " + to_text(objections.begin()->first) + " told");
}

}  // namespace parley::membership
