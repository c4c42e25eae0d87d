#include "membership/driver/copy_guard.h"

#include <algorithm>
#include <utility>

#include "membership/machine_majority.h"
#include "membership/peer_calls.h"
#include "membership/records/lacks_data.h"

namespace parley::membership {
namespace {

constexpr std::size_t kMaxAskedFirst = 8;
constexpr Duration kFirstTimeout = 400ms;
constexpr Duration kOtherBootTimeout = 200ms;
constexpr Duration kAskInterval = 1s;
constexpr Duration kUnknownObjectorTimeout = 10s;
constexpr Duration kCopyLogInterval = 60s;

// Gives another address at which a process with this disk may run. The last boot may have had that
// address, or it may have been in doubt about a boot that had it.
std::optional<Endpoint> other_address(const NodeRecord& self, const SavedState& last) {
  for (const NodeRecord& record : last.nodes) {
    if (record.node == self.node && record.peer() != self.peer()) return record.peer();
  }
  return last.tried_at == self.peer() ? std::nullopt : last.tried_at;
}

// Keeps only the addresses of the other members, so that whatever they say of themselves is newer.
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

// The nodes of the local machine do not vote, since they may run on the same old copy of a disk.
bool is_on_other_machine(const LocalMember& local, const NodeRecord& record) {
  return !record.ring.has_left() && record.ring.machine_id() != local.self.ring.machine_id();
}

bool are_most_machines(const LocalMember& local, const std::set<NodeId>& nodes) {
  MachineMajority others;
  for (const auto& [node, record] : local.records.nodes()) {
    if (is_on_other_machine(local, record)) others.add_voter(record, nodes.contains(node));
  }
  return others.is_reached();
}

}  // namespace

std::optional<Endpoint> exclusive_address(const GossiperStart& start) {
  const bool same_address = start.bind_address.empty() || start.bind_address == start.self.address;
  const bool same_port = start.bind_port == 0 || start.bind_port == start.self.peer_port;
  if (!same_address || !same_port) return std::nullopt;
  return start.self.peer();
}

BootHistory history_at_start(const GossiperStart& start, const std::optional<SavedState>& saved,
                             std::uint64_t store_commits, Random& random) {
  return BootHistory::at_start({.generation = start.self.generation,
                                .untracked = start.untracked,
                                .nonce = random.next() | 1U,
                                .commits = store_commits + (saved ? saved->voter.votes : 0),
                                .lacks_data = !start.self.serves,
                                .has_moved = saved && other_address(start.self, *saved)},
                               saved ? saved->history : std::nullopt);
}

CopyGuard::CopyGuard(const GossipWorld& world, const BootHistory& history, Swim& swim,
                     const RecordExchange& exchange, Hooks hooks)
    : world_(world),
      swim_(swim),
      exchange_(exchange),
      hooks_(std::move(hooks)),
      acceptance_(history, exclusive_address(world.start), world.options.takeover_timeout()),
      timer_(world.loop) {}

void CopyGuard::restore(SavedState& saved) {
  LocalMember& local = world_.local;
  rival_address_ = other_address(local.self, saved);
  // A process that did not stop cleanly may still run at its address.
  if (local.was_member && previous_address() && !world_.start.stopped_cleanly)
    local.self.serves = false;
  if (local.may_run_twice()) mark_has_data(local.self);
  // A directory that rebuilds itself may be a copy, and the boots that it remembers of the others
  // may be those of other copies.
  if (local.lacks_data) forget_other_boots(local.self.node, saved);
  // Without a nonce, a record may have been written by a copy that had the member's generation.
  for (NodeRecord& record : saved.nodes) {
    if (record.node != local.self.node && !saved.marks.contains(record.node))
      record.version = record.ring.version = 0;
  }
}

void CopyGuard::save_into(SavedState& state) const {
  const NodeRecord& self = world_.local.self;
  // Until this boot serves, the next one has to know too where another process may run.
  const bool may_run_elsewhere = previous_address() && !self.serves && !is_old_copy_;
  for (NodeRecord& record : state.nodes) {
    if (record.node != self.node || !may_run_elsewhere) continue;
    record.address = rival_address_->address;
    record.peer_port = rival_address_->port;
    state.tried_at = self.peer();
  }
  state.history = acceptance_.history().to_save(world_.saver.commits());
  if (!is_old_copy_) return;
  // The next boot rebuilds itself from the members, and so makes up for the boots that they know.
  state.joined = true;
  forget_other_boots(self.node, state);
  for (const auto& [boot, commits] : acceptance_.missed_boots())
    add_boot(state.history->boots, boot.first, {boot.second, commits});
}

void CopyGuard::rejoin() {
  const LocalMember& local = world_.local;
  const auto can_vote = [&](const auto& one) { return is_on_other_machine(local, one.second); };
  acceptance_.on_restart(was_replaced() && std::ranges::any_of(local.records.nodes(), can_vote));
  world_.saver.save_as_member(
      [this] { perform(acceptance_.on_saved(world_.loop.now(), members_to_ask().size())); });
}

void CopyGuard::perform(Acceptance::Step step) {
  if (world_.local.is_stopping) return;
  switch (step) {
    case Acceptance::Step::Wait: return;
    case Acceptance::Step::AskMembers: return ask_members();
    case Acceptance::Step::AwaitOtherBoot:
      world_.loop.start_timer(world_.loop.now() + kOtherBootTimeout,
                              lifetime_.guard([this] { perform(acceptance_.on_timeout()); }));
      return;
    case Acceptance::Step::Announce:
      world_.local.is_member = true;
      await_acceptance();
      return world_.become_member();
    case Acceptance::Step::Accept:
      swim_.set_introducing(false);
      end_exclusion();
      return hooks_.accepted();
    case Acceptance::Step::Rebuild: return restart_as_old_copy();
    case Acceptance::Step::Exit: return exit_for_rival();
  }
}

// The members of the local centre come first, since the others may be cut off.
std::vector<Endpoint> CopyGuard::members_to_ask() const {
  const LocalMember& local = world_.local;
  std::vector<Endpoint> members;
  for (const bool is_local : {true, false}) {
    for (const auto& [node, record] : local.records.nodes()) {
      if ((record.ring.dc == local.self.ring.dc) != is_local) continue;
      const bool is_asked = node != local.self.node && !record.ring.has_left();
      if (is_asked && members.size() < kMaxAskedFirst) members.push_back(record.peer());
    }
  }
  return members;
}

void CopyGuard::ask_members() {
  swim_.set_introducing(true);
  for (const Endpoint& member : members_to_ask()) {
    world_.rpc.call(kMemberSync, {member, {}, kFirstTimeout}, exchange_.question(),
                    std::bind_front(&CopyGuard::on_answer, this));
  }
}

void CopyGuard::on_answer(const Result<MemberSync>& message) {
  if (world_.local.is_stopping || acceptance_.state() != Acceptance::State::AskingMembers) return;
  if (message && hooks_.hear_of_self(*message)) {
    SwimOutbox out;
    exchange_.take_own(*message, true, out);
    for (const OtherBoot& other : out.other_boots) on_other_boot(other);
  }
  perform(acceptance_.on_answer(message.ok()));
}

void CopyGuard::await_acceptance() {
  acceptance_.on_announced(world_.loop.now(), world_.local.records.member_count() - 1,
                           previous_address());
  swim_.set_introducing(!is_accepted());
  if (!is_accepted()) ask_objectors();
}

// A datagram tells of a boot without its address, so each member that objects is asked for its
// records. It may have joined after this disk was copied, and then has no record here. Only one
// such member can be asked at a time, so that is the one that was heard last.
void CopyGuard::ask_objectors() {
  const LocalMember& local = world_.local;
  if (local.is_stopping) return;
  SwimOutbox questions;
  for (const Endpoint& address : acceptance_.other_addresses()) {
    if (!is_accepted()) swim_.ask_other_boot(address, questions);
  }
  world_.carry_out(std::move(questions));
  const OtherBoot* unknown = nullptr;
  Instant heard = world_.loop.now() - kUnknownObjectorTimeout;
  for (const auto& [member, objection] : acceptance_.objections()) {
    if (const NodeRecord* record = local.records.find(member)) {
      hooks_.sync_with(member, objection.boot.reporter_at.value_or(record->peer()));
    } else if (objection.boot.reporter_at && objection.last >= heard) {
      unknown = &objection.boot;
      heard = objection.last;
    }
  }
  if (unknown != nullptr) hooks_.sync_with(unknown->reporter, *unknown->reporter_at);
  decide();
  if (local.is_stopping || acceptance_.is_settled()) return;
  timer_.after(kAskInterval, [this] { ask_objectors(); });
}

void CopyGuard::decide() {
  const LocalMember& local = world_.local;
  if (local.is_stopping) return;
  const auto is_member_up = [this](const NodeId& node) {
    const auto peer = swim_.peers().find(node);
    return peer != swim_.peers().end() && is_up(peer->second.claim.liveness);
  };
  OtherMembers members{local.records.member_count() - 1, is_member_up};
  if (has_further_nodes(local.records))
    members.are_most = std::bind_front(are_most_machines, std::cref(local));
  perform(acceptance_.decide(world_.loop.now(), members));
}

bool CopyGuard::resume_from(const NodeRecord& record, const NodeId& seed) {
  LocalMember& local = world_.local;
  rival_address_ = record.peer();
  if (record.generation <= local.self.generation) return true;
  // This disk was copied during the node's join, and a later boot has ended that.
  local.records.merge(local.self);  // The next boot needs its slots on the ring.
  acceptance_.on_other_boot(world_.loop.now(),
                            {record.generation, 0, Liveness::Alive, record.peer(), seed});
  if (record.peer() == local.self.peer()) {
    restart_as_old_copy();
  } else {
    world_.refuse({second_copy(local.self.node, to_text(record.peer()))});
  }
  return false;
}

void CopyGuard::on_rebuilt() {
  world_.local.lacks_data = acceptance_.history().is_rebuilding = false;
  swim_.set_history(acceptance_.history());
}

void CopyGuard::restart_as_old_copy() {
  is_old_copy_ = true;
  end_exclusion();
  world_.save_and_refuse({old_copy(world_.local.self.node), acceptance_.max_generation()});
}

void CopyGuard::exit_for_rival() {
  const NodeId& self = world_.local.self.node;
  const bool has_served = is_accepted() && world_.local.is_member;
  Refusal refusal{(has_served ? replaced : second_copy)(self, acceptance_.rival_address())};
  if (has_served || is_in_doubt()) refusal.exclusion = Exclusion::Kind::Replaced;
  world_.refuse(refusal);
}

bool CopyGuard::was_replaced() const {
  return world_.start.exclusion == Exclusion{Exclusion::Kind::Replaced, world_.start.self.node};
}

void CopyGuard::end_exclusion() {
  if (was_replaced()) world_.start.save_exclusion({}, [] {});
}

void CopyGuard::on_other_boot(const OtherBoot& other) {
  if (world_.local.is_stopping) return;
  if (acceptance_.rebuild_makes_up_for(other)) on_covered_boots({{other.generation, other.mark}});
  const bool was_in_doubt = is_in_doubt();
  const std::size_t addresses = acceptance_.other_addresses().size();
  const std::size_t objections = acceptance_.objections().size();
  acceptance_.on_other_boot(world_.loop.now(), other);
  if (is_in_doubt() && !was_in_doubt) {
    world_.start.on_doubt(acceptance_.max_generation());
    world_.log.warn("membership.other_life", {{"generation", other.generation},
                                              {"own", world_.local.self.generation},
                                              {"waiting_for", acceptance_.waiting_for()}});
  }
  decide();
  if (acceptance_.other_addresses().size() > addresses ||
      acceptance_.objections().size() > objections)
    ask_objectors();
}

void CopyGuard::on_accepted_by(const NodeId& member, Instant asked) {
  if (acceptance_.is_settled() || world_.local.records.find(member) == nullptr) return;
  acceptance_.on_accepted_by(member, asked);
  decide();
}

void CopyGuard::on_covered_boots(const std::vector<std::pair<Generation, BootMark>>& boots) {
  BootHistory& history = acceptance_.history();
  const Boots known = history.boots;
  for (const auto& [generation, mark] : boots) history.add(generation, mark);
  if (history.boots == known) return;
  swim_.set_history(history);
  world_.saver.save();
}

void CopyGuard::on_copy_at(const Endpoint& at) {
  const Instant now = world_.loop.now();
  if (copy_logged_at_ && now - *copy_logged_at_ < kCopyLogInterval) return;
  copy_logged_at_ = now;
  world_.log.warn("membership.copy_turned_away",
                  {{"node", world_.local.self.node}, {"copy_at", at}});
}

// A virtual machine that was set back to a snapshot with its memory goes on in the same boot, but
// its disk lacks what that boot has stored since.
void CopyGuard::on_rollback(std::uint64_t commits_known) {
  if (world_.local.is_stopping) return;
  BootHistory& history = acceptance_.history();
  history.add(history.generation, {history.nonce, commits_known});
  restart_as_old_copy();
}

}  // namespace parley::membership
