#include "tests/unit/node/start_model.h"

#include <algorithm>

#include "node/start/wait_reason.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::node::start_model {
namespace {

using membership::Acceptance;
using membership::BootHistory;
using membership::Liveness;
using Kind = Pending::Kind;
using State = StartMachine::State;

constexpr NodeId kNode{{'A'}}, kNewNode{{'N'}};
const Error kReason{ErrorCode::StaleCopy, ""};

NodeId id_of(std::size_t member) { return NodeId{{static_cast<std::uint8_t>('B' + member)}}; }
Endpoint endpoint_of(int address) { return {"host", static_cast<std::uint16_t>(address)}; }

}  // namespace

void Model::found() {
  Disk& disk = processes[0].disk;
  disk.identity = {.node = kNode, .generation = 1, .last_tracked = 1};
  disk.history = BootHistory{.generation = 1, .nonce = 999, .untracked = 0}.to_save(0);
  for (Member& member : members) member = {.generation = 1, .mark = 999, .data = {}};
  start(0);
  while (!serves(0) || writes_ == 0) {
    if (!deliver_next()) tick();
  }
}

void Model::start(std::size_t process) {
  Process& p = processes[process];
  kill(process);
  p.runs = true;
  add(p, Kind::Open);
}

void Model::kill(std::size_t process) {
  Process& p = processes[process];
  Process fresh;
  fresh.address = p.address;
  fresh.disk = std::move(p.disk);
  fresh.reaches = p.reaches;
  p = std::move(fresh);
}

// The process starts again when it has stopped.
void Model::stop(std::size_t process) {
  Process& p = processes[process];
  if (p.machine.is_stopping() || p.machine.state() < State::Preparing) return start(process);
  p.machine.on_stop();
  add(p, Kind::Drain);
}

void Model::heal() {
  processes_reach_each_other = true;
  for (Member& member : members) member.is_up = true;
  for (Process& p : processes) p.reaches = {true, true};
}

// --- what the drivers do ---

void Model::perform(Process& p, const StartMachine::Effects& effects) {
  states_seen.set(static_cast<std::size_t>(p.machine.state()));
  for (const StartMachine::Effect effect : effects) perform(p, effect);
}

void Model::perform(Process& p, StartMachine::Effect effect) {
  using enum StartMachine::Effect;
  effects_seen.set(static_cast<std::size_t>(effect));
  const auto process = static_cast<std::size_t>(&p - processes.data());
  switch (effect) {
    case AwaitRoom: return add(p, Kind::FindRoom);
    case EraseOldData: return add(p, Kind::Erase);
    case SaveBoot: return add(p, Kind::SaveBoot);
    case OpenPorts: return open_ports(p);
    case ResolveSeeds: return add(p, Kind::Resolve);
    case StartGossip:
      if (p.disk.identity.node != kNode) return add(p, Kind::FindMember);
      p.acceptance->on_restart(p.disk.was_replaced);
      return add(p, Kind::SaveHistory);
    case Compare:
    case CompareAgain:
      p.compared = {};
      add(p, Kind::Compare, 0);
      return add(p, Kind::Compare, 1);
    case StartTimeout: p.timeout_at = now_ + kTakeoverTimeout; return;
    case SaveRebuildMark: return add(p, Kind::SaveMark, p.machine.rebuild_mark());
    case BeginServing:
      p.counts = true;
      p.acceptance->history().is_rebuilding = false;
      return add(p, Kind::SaveHistory);
    case SetOldDiskAside: return add(p, Kind::SaveVerdict);
    case SaveNodeId: return add(p, Kind::SaveId);
    case SaveCleanStop: return add(p, Kind::SaveCleanStop);
    case Restart: return start(process);
    case Exit: return kill(process);
    default: return;
  }
}

void Model::perform(Process& p, Acceptance::Step step) {
  if (p.is_refused) return;
  switch (step) {
    case Acceptance::Step::Wait: return;
    case Acceptance::Step::AskMembers: add(p, Kind::Answer, 0); return add(p, Kind::Answer, 1);
    case Acceptance::Step::AwaitOtherBoot: return add(p, Kind::RivalTimeout);
    case Acceptance::Step::Announce:
      p.gossips = true;
      p.acceptance->on_announced(
          now_, 2, p.has_moved ? std::optional(endpoint_of(p.disk.saved_address)) : std::nullopt);
      add(p, Kind::Gossip, 0);
      add(p, Kind::Gossip, 1);
      return ask_rival(p);
    case Acceptance::Step::Accept: return on_accepted(p);
    case Acceptance::Step::Rebuild:
    case Acceptance::Step::Exit:
      p.is_refused = true;
      p.machine.on_view(false);
      if (step == Acceptance::Step::Rebuild) return add(p, Kind::SaveLastHistory);
      return add(p, Kind::SaveReplaced, p.acceptance->is_accepted() || p.acceptance->is_in_doubt());
  }
}

void Model::open_ports(Process& p) {
  const NodeIdentity& identity = p.machine.identity();
  if (identity.node == kNode) {
    hold(identity.generation > p.disk.max_opened, "no generation is used twice");
    p.disk.max_opened = identity.generation;
  }
  p.has_moved = p.disk.history && p.disk.saved_address != p.address;
  const auto history =
      BootHistory::at_start({identity.generation, identity.untracked, ++next_nonce_, p.disk.commits,
                             identity.rebuilding, p.has_moved},
                            p.disk.history);
  p.acceptance.emplace(history, endpoint_of(p.address), kTakeoverTimeout);
  const bool may_run_twice =
      p.has_moved && !identity.stopped_cleanly && !identity.rebuilding && bug_ != Bug::MoveIgnored;
  p.counts = !may_run_twice && !identity.rebuilding;
  // The join and the users are left to the table, since no other process takes part in them.
  p.machine.on_ports_open({.may_run_twice = may_run_twice});
  add(p, Kind::Prepare);
}

void Model::save_history(Process& p, bool is_old_copy) {
  p.disk.history = p.acceptance->history().to_save(p.disk.commits);
  if (!p.has_moved || p.counts || is_old_copy) p.disk.saved_address = p.address;
  if (!is_old_copy) return;
  p.disk.was_replaced = false;
  for (const auto& [boot, commits] : p.acceptance->missed_boots())
    membership::add_boot(p.disk.history->boots, boot.first, {boot.second, commits});
}

bool Model::is_enabled(std::size_t process, std::size_t index) const {
  const Process& p = processes[process];
  const Pending& event = p.pending[index];
  const auto before = p.pending.begin() + static_cast<std::ptrdiff_t>(index);
  const bool is_disk_busy =
      std::any_of(p.pending.begin(), before, std::mem_fn(&Pending::needs_disk));
  // These two fail on a full disk, while the other writes are tried again until there is room.
  const bool may_fail = event.kind == Kind::SaveBoot || event.kind == Kind::SaveCleanStop;
  if (event.needs_disk()) return p.disk.is_full ? may_fail : !is_disk_busy;
  const bool has_view = p.machine.state() > State::NoView;
  switch (event.kind) {
    case Kind::FindRoom: return !p.disk.is_full;
    case Kind::FindMember: return reaches(p, 0) && reaches(p, 1);
    case Kind::Compare: return has_view && is_admitted(p, event.argument);
    case Kind::JudgeDisk: return has_view && is_admitted(p, 0) && is_admitted(p, 1);
    default: return true;
  }
}

void Model::deliver(std::size_t process, std::size_t index) {
  Process& p = processes[process];
  const Pending event = p.pending[index];
  p.pending.erase(p.pending.begin() + static_cast<std::ptrdiff_t>(index));
  event.needs_disk() ? on_saved(p, event) : on_event(p, event);
  check();
}

bool Model::deliver_next() {
  for (std::size_t process = 0; process < processes.size(); ++process) {
    for (std::size_t index = 0; index < processes[process].pending.size(); ++index) {
      if (!is_enabled(process, index)) continue;
      deliver(process, index);
      return true;
    }
  }
  return false;
}

void Model::on_saved(Process& p, const Pending& write) {
  StoredIdentity& stored = p.disk.identity;
  switch (write.kind) {
    case Kind::SaveBoot: {
      if (p.disk.is_full) return perform(p, p.machine.on_failed(kReason));
      if (stored.node.is_nil()) stored.node = kNewNode;
      const NodeIdentity next = *next_identity(stored);
      if (bug_ != Bug::GenerationNotSaved)
        stored.generation = stored.last_tracked = next.generation;
      return perform(p, p.machine.on_boot_saved(next));
    }
    case Kind::SaveHistory:
      if (!p.is_refused) save_history(p, false);
      if (p.acceptance->state() != Acceptance::State::Saving) return;
      return perform(p, p.acceptance->on_saved(now_, members.size()));
    case Kind::SaveLastHistory:
      save_history(p, true);
      return perform(p, p.machine.on_refused({kReason, p.acceptance->max_generation()}));
    case Kind::SaveMark: {
      p.disk.was_warned = write.argument > 0;
      const Bug skips = p.machine.is_over() ? Bug::RefusalNotMarked : Bug::DoubtNotMarked;
      if (write.argument == 0 || bug_ != skips) stored.rebuild_mark = write.argument;
      const bool is_overtaken = std::ranges::count(p.pending, Kind::SaveMark, &Pending::kind) > 0;
      return is_overtaken ? void() : perform(p, p.machine.on_mark_saved());
    }
    case Kind::SaveId:
      stored.node = p.machine.refusal().becomes;
      stored.generation = p.machine.refusal().later;
      return perform(p, p.machine.on_id_saved());
    case Kind::SaveCleanStop:
      if (!p.disk.is_full) stored.last_clean_stop = stored.generation;
      return start(static_cast<std::size_t>(&p - processes.data()));
    case Kind::SaveReplaced:
      p.disk.was_replaced |= write.argument != 0;
      return perform(p, p.machine.on_refused({kReason}));
    case Kind::SaveVerdict:
      p.disk.has_missed_purge = false;
      p.disk.has_old_data = true;
      return perform(p, p.machine.on_refused({.error = kReason, .restarts = true}));
    default: return perform(p, p.machine.on_prepared(now_));
  }
}

void Model::on_event(Process& p, const Pending& event) {
  using OldData = StartMachine::OldData;
  switch (event.kind) {
    case Kind::Open:
      if (!p.disk.has_old_data) return perform(p, p.machine.on_opened(OldData::None));
      return perform(p,
                     p.machine.on_opened(p.disk.is_full ? OldData::NeedsRoom : OldData::ToErase));
    case Kind::FindRoom:
    case Kind::Erase:
      p.disk.has_old_data = false;
      p.disk.data.reset();
      return perform(p, p.machine.on_old_data_handled());
    case Kind::Resolve: return perform(p, p.machine.on_seeds_resolved());
    case Kind::FindMember: {
      const Generation later = std::max(members[0].generation, members[1].generation);
      return perform(p, p.machine.on_refused({.error = kReason, .later = later, .becomes = kNode}));
    }
    case Kind::Answer:
      if (p.acceptance->state() != Acceptance::State::AskingMembers) return;
      if (reaches(p, event.argument)) report(p, event.argument);
      return p.is_refused ? void()
                          : perform(p, p.acceptance->on_answer(reaches(p, event.argument)));
    case Kind::RivalTimeout: return perform(p, p.acceptance->on_timeout());
    case Kind::Gossip: return gossip(p, event.argument);
    case Kind::Compare: return compare(p, event.argument);
    case Kind::JudgeDisk: return perform(p, p.machine.on_old_disk_judged());
    default: {
      const StartMachine::Effects effects = p.machine.on_drained();
      p.is_refused = true;  // It has said goodbye.
      if (effects.empty() && bug_ == Bug::StopAlwaysClean) return add(p, Kind::SaveCleanStop);
      if (effects.empty()) return start(static_cast<std::size_t>(&p - processes.data()));
      return perform(p, effects);
    }
  }
}

void Model::compare(Process& p, std::size_t member) {
  members[member].admitted = p.machine.identity().generation;
  p.disk.data |= members[member].data;
  p.compared[member] = true;
  if (bug_ == Bug::OneCoOwnerIsEnough) {
    std::erase_if(p.pending, [](const Pending& one) { return one.kind == Kind::Compare; });
  } else if (!p.compared[0] || !p.compared[1]) {
    return;
  }
  perform(p, p.machine.on_compared(now_, {}));
}

// --- what the members do (membership/swim/swim_boots.cpp) ---

bool Model::is_current(const Process& p, const Member& member) const {
  return p.acceptance && member.mark.nonce == p.acceptance->history().nonce;
}

bool Model::is_admitted(const Process& p, std::size_t member) const {
  const Member& m = members[member];
  const Generation generation = p.machine.identity().generation;
  return reaches(p, member) && !p.is_refused && m.address == p.address &&
         generation >= m.admitted && (generation > m.generation || is_current(p, m));
}

void Model::gossip(Process& p, std::size_t member) {
  if (!p.gossips || p.is_refused || !reaches(p, member)) return;
  Member& m = members[member];
  const BootHistory& history = p.acceptance->history();
  const bool is_known_over = m.silent_for >= 2 || m.address == p.address;
  if (history.generation > m.generation && history.includes(m.generation, m.mark) &&
      is_known_over) {
    if (history.is_rebuilding) p.acceptance->history().add(m.generation, m.mark);
    m.generation = history.generation;
    m.mark = history.nonce;
    m.address = p.address;
  }
  if (!is_current(p, m)) return report(p, member);
  m.silent_for = 0;
  m.mark.commits = p.disk.commits;
  p.acceptance->on_accepted_by(id_of(member), now_);
  decide(p);
}

void Model::report(Process& p, std::size_t member) {
  const Member& m = members[member];
  membership::OtherBoot known{m.generation, m.mark,
                              m.silent_for >= 2 ? Liveness::Dead : Liveness::Alive,
                              endpoint_of(m.address), id_of(member)};
  if (bug_ == Bug::AddressNeverLearned && p.acceptance->is_missed(known))
    known = {m.generation, m.mark, Liveness::Alive, std::nullopt, id_of(member)};
  hear(p, known);
  if (!p.is_refused && !p.acceptance->is_accepted()) ask_rival(p);
}

void Model::hear(Process& p, const membership::OtherBoot& other) {
  Acceptance& acceptance = *p.acceptance;
  if (p.is_refused) return;
  if (acceptance.rebuild_makes_up_for(other))
    acceptance.history().add(other.generation, other.mark);
  const bool was_in_doubt = acceptance.is_in_doubt();
  acceptance.on_other_boot(now_, other);
  if (acceptance.is_in_doubt() && !was_in_doubt)
    perform(p, p.machine.on_doubt(acceptance.max_generation()));
  decide(p);
}

void Model::ask_rival(Process& p) {
  const Process& other = processes[&p == processes.data() ? 1 : 0];
  const bool answers = other.acceptance && !other.is_refused && processes_reach_each_other &&
                       (other.gossips || other.acceptance->expects_rival());
  if (!answers || !p.acceptance->other_addresses().contains(endpoint_of(other.address))) return;
  if (bug_ == Bug::RivalsIgnored) return;
  const BootHistory& its = other.acceptance->history();
  hear(p, {its.generation, its.nonce, Liveness::Alive, endpoint_of(other.address), NodeId{},
           other.acceptance->is_accepted()});
}

void Model::decide(Process& p) {
  if (p.is_refused) return;
  const auto is_up = [&](const NodeId& member) { return reaches(p, member == id_of(0) ? 0 : 1); };
  const Acceptance::Step step = p.acceptance->decide(now_, {members.size(), is_up});
  if (bug_ != Bug::RivalsIgnored || step != Acceptance::Step::Exit) perform(p, step);
}

void Model::on_accepted(Process& p) {
  const BootHistory& history = p.acceptance->history();
  const Disk& other = processes[&p == processes.data() ? 1 : 0].disk;
  const bool is_old =
      !history.includes(other.accepted.first, {other.accepted.second, other.commits});
  bool could_know = p.disk.was_warned || (p.has_moved && p.disk.was_copied_running);
  for (std::size_t member = 0; member < members.size(); ++member) {
    could_know |=
        reaches(p, member) && !history.includes(members[member].generation, members[member].mark);
  }
  p.disk.is_past_limit |= is_old && !could_know;
  p.disk.accepted = {history.generation, history.nonce};
  p.disk.was_replaced = false;
  p.accepted_at = now_;
  perform(p, p.machine.on_view(true));
  if (!p.disk.has_missed_purge) return;
  p.machine.on_missed_purge();
  add(p, Kind::JudgeDisk);
}

void Model::tick() {
  now_ += 1s;
  for (Member& member : members) ++member.silent_for;
  // The process that a member accepts answers its probe before any other is heard.
  for (const bool is_first : {true, false}) {
    for (Process& p : processes) {
      for (std::size_t member = 0; member < members.size(); ++member) {
        if (is_current(p, members[member]) == is_first) gossip(p, member);
      }
    }
  }
  for (Process& p : processes) {
    if (p.gossips && !p.is_refused && !p.acceptance->is_accepted()) ask_rival(p);
    if (p.gossips) decide(p);
    if (p.timeout_at && *p.timeout_at <= now_) {
      p.timeout_at.reset();
      hold(p.accepted_at && now_ - *p.accepted_at >= kTakeoverTimeout,
           "co-owners get the whole timeout");
      p.disk.is_past_limit |= p.machine.may_run_twice();
      perform(p, p.machine.on_timeout());
    }
    write(p);
  }
  check();
}

// --- what clients see ---

bool Model::serves(std::size_t process) const {
  const Process& p = processes[process];
  return p.runs && !p.is_refused && p.machine.state() == State::Serving;
}

bool Model::has_quorum(const Process& p) const {
  return p.machine.state() == State::Serving && (is_admitted(p, 0) || is_admitted(p, 1));
}

// Only one member gets the write, which is the worst that a quorum allows.
void Model::write(Process& p) {
  if (!has_quorum(p) || p.disk.is_full || writes_ == acknowledged_.size()) return;
  const std::size_t member = is_admitted(p, writes_ % 2) ? writes_ % 2 : 1 - writes_ % 2;
  members[member].admitted = p.machine.identity().generation;
  ++p.disk.commits;
  if (is_current(p, members[member])) members[member].mark.commits = p.disk.commits;
  for (Writes* set : {&p.disk.data, &members[member].data, &acknowledged_}) set->set(writes_);
  ++writes_;
}

void Model::check() {
  for (const Process& p : processes) states_seen.set(static_cast<std::size_t>(p.machine.state()));
  for (std::size_t process = 0; process < processes.size(); ++process)
    hold(!serves(process) || !processes[process].disk.was_warned, "a marked disk does not serve");
  if (processes[0].disk.is_past_limit || processes[1].disk.is_past_limit) return;
  hold(!has_quorum(processes[0]) || !has_quorum(processes[1]),
       "no two processes serve as one node");
  for (const Process& p : processes) {
    for (std::size_t member = 0; member < members.size() && has_quorum(p); ++member) {
      const bool sees_all = (acknowledged_ & ~(p.disk.data | members[member].data)).none();
      hold(sees_all || !is_admitted(p, member), "a quorum has all acknowledged writes");
    }
  }
}

std::string Model::wait_reason(std::size_t process) const {
  const Process& p = processes[process];
  if (p.machine.state() == State::AwaitingRoom) return *node::wait_reason(p.machine, lacks_room(0));
  if (p.machine.state() == State::NoView && p.disk.identity.node == kNode) {
    const bool is_saving = p.is_refused || p.acceptance->is_accepted();
    return *node::wait_reason(p.machine,
                              is_saving ? membership::kAwaitsDisk : p.acceptance->waiting_for());
  }
  repair::Comparisons compared{.known = true, .co_owners = members.size(), .missing = {}};
  std::string down;
  for (std::size_t member = 0; member < members.size(); ++member) {
    if (!p.compared[member]) compared.missing.push_back(id_of(member));
    if (!reaches(p, member)) down += membership::lettered::name_of(id_of(member));
  }
  const auto view =
      membership::lettered::view_of(membership::lettered::layout_of("ABC"), down, 'A');
  const std::string obstacle = p.acceptance && !p.counts ? p.acceptance->waiting_for() : "";
  const std::string details = p.machine.state() == State::OldDisk
                                  ? has_old_disk(down)
                                  : describe(compared, &view, obstacle);
  return node::wait_reason(p.machine, details).value_or("");
}

std::uint64_t Model::progress() const {
  std::uint64_t sum = 0;
  const auto mix = [&sum](auto value) {
    sum = sum * 1'000'003 + static_cast<std::uint64_t>(value);
  };
  for (const Member& member : members) mix(member.mark.nonce);
  for (const Process& p : processes) {
    mix(p.machine.state());
    mix(p.disk.identity.generation);
    mix(p.disk.identity.rebuild_mark);
    mix(p.pending.size());
    if (!p.acceptance) continue;
    mix(p.acceptance->state());
    mix(p.acceptance->is_in_doubt());
  }
  return sum;
}

}  // namespace parley::node::start_model
