// What each fault does, and what undoes it.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "membership/layout/names.h"
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

constexpr Duration kRestartMost = 300ms;
constexpr Duration kPausedMost = 8s;
constexpr Duration kCutMost = 15s;
constexpr Duration kFlapMost = 3s;
constexpr Duration kFullMost = 6s;
constexpr Duration kSlowMost = 10s;
constexpr Duration kTurnMost = 4ms;
constexpr Duration kShortLifeMost = 1500ms;
// Four times what NTP slews. The age of a request allows no more (docs/internals/protocol.md).
constexpr double kDriftMost = 0.002;
constexpr Duration kSwizzleStep = 1s;
constexpr std::uint16_t kHeirsPort = 7500;
constexpr std::uint64_t kCallsBeforeCut = 24;  // a few batches, or amid a checkpoint

// A name counts once a node shows it. Until then, a member that loses its disk needs --replace,
// even at its own address (docs/operate/names.md).
bool awaits_name(const SimProcess& victim, bool is_member, const auto& nodes) {
  const std::string& name = victim.config().node_name;
  if (name.empty()) return false;
  for (const auto& node : nodes) {
    const membership::ViewPtr view = node->view();
    if (view == nullptr) continue;
    if (membership::find_named(*view, name)) return false;
    is_member =
        is_member || std::ranges::any_of(view->members, [&](const auto& member) {
          return member.record.address == victim.address() && member.record.ring.has_place();
        });
  }
  return is_member;
}

}  // namespace

void Nemesis::strike(Stroke stroke) {
  SimProcess& victim = node_for(stroke.random.next());
  if (strike_machine(stroke, victim) || strike_at(stroke, victim)) return on_strike();
  if (stroke.strike.fault == Fault::Partial) return part(stroke);
  SimProcess& other = node_for(stroke.random.next());
  if (&victim != &other) strike_link(stroke, victim, other);
}

bool Nemesis::strike_at(Stroke& stroke, SimProcess& victim) {
  switch (stroke.strike.fault) {
    case Fault::Kill:
    case Fault::PowerCut:
    case Fault::Restarts: strike_lives(stroke, victim); return true;
    case Fault::Stop: stop(stroke, victim); return true;
    case Fault::Pause:
    case Fault::Skew:
    case Fault::Drift:
    case Fault::SlowCpu: strike_time(stroke, victim); return true;
    case Fault::DiskError:
    case Fault::DiskFull:
    case Fault::ReadError: strike_disk(stroke, victim); return true;
    case Fault::Freeze: freeze_machine(stroke); return true;
    case Fault::ClockFix: fix_clocks_behind_cut(stroke); return true;
    case Fault::ClockBack: set_clocks_ahead(stroke); return true;
    case Fault::LongOneWay: cut_one_way_for_long(stroke, victim); return true;
    case Fault::AllFull: fill_disks(stroke); return true;
    case Fault::Swizzle: swizzle(stroke, victim); return true;
    case Fault::Operator: order(stroke, victim); return true;
    case Fault::OldCopy: put_old_copy_back(stroke, node_for(old_copy_)); return true;
    case Fault::Wipe: wipe(stroke, *draw_victims(stroke, victim).front()); return true;
    case Fault::BadPages: spoil_pages(stroke, victim); return true;
    case Fault::Move: move(stroke); return true;
    case Fault::Copies: strike_copies(stroke, victim); return true;
    case Fault::Factor:
    case Fault::Keyspaces:
      if (!victim.takes_orders() || is_lost(victim) || !options_.stir_keyspaces) return true;
      tell(stroke, options_.stir_keyspaces(stroke.strike.fault, victim, stroke.random));
      return true;
    case Fault::HandOver: abort_changes(stroke); return true;
    case Fault::Join: return true;
    case Fault::Leave: let_leave(stroke, victim); return true;
    case Fault::Shift: let_shift(stroke, victim); return true;
    case Fault::Recover: lose_most(stroke); return true;
    case Fault::Stranger: tell(stroke, options_.stir_strangers(stroke.random)); return true;
    case Fault::Damage: {
      SimProcess& rotten = rotting_node();
      // The file, of which the log may have something newer, or a record that is read for certain.
      const bool hit =
          stroke.random.below(2) == 0
              ? rotten.disk().damage("parley.db", ";..")
              : rotten.running() && rot_record(rotten.disk(), "/" + rotten.name(), stroke.random);
      if (hit) tell(stroke, rotten.address());
      if (hit && on_loss) on_loss(rotten.name());
      return true;
    }
    default: return strike_dc(stroke) || strike_clients(stroke, victim);
  }
}

void Nemesis::strike_lives(Stroke& stroke, SimProcess& victim) {
  if (!victim.running() || victim.host().paused()) return;
  tell(stroke, victim.address());
  const bool power = stroke.strike.fault == Fault::PowerCut;
  if (power && !stroke.lasting && stroke.random.below(2) == 0) return cut_at_work(stroke, victim);
  victim.die(power ? Death::PowerCut : Death::Kill);
  if (stroke.strike.fault != Fault::Restarts) {
    return undo_later(stroke, kDownMost, [this, &victim] { start_again(victim); });
  }
  Duration at{0};
  for (std::uint64_t left = 3 + stroke.random.below(4); left > 0; --left) {
    const auto how = stroke.random.below(2) == 0 ? Death::Kill : Death::PowerCut;
    at += stroke.up_to(300ms);
    after(at, [this, &victim] { start_again(victim); });
    at += stroke.up_to(kShortLifeMost);
    if (left == 1) return;
    after(at, [&victim, how] {
      if (victim.running() && !victim.failed()) victim.die(how);
    });
  }
}

// In half of the cases it starts again at once, as in a rolling restart.
void Nemesis::stop(Stroke& stroke, SimProcess& victim) {
  const bool at_once = stroke.random.below(2) == 0;
  const Duration down = stroke.up_to(at_once ? kRestartMost : kDownMost);
  if (!victim.running() || victim.failed() || victim.stopping()) return;
  tell(stroke, victim.address());
  if (stroke.lasting) return victim.stop([] {});
  victim.stop(alive_.guard([this, &victim, down] {
    tell(victim.address() + " has stopped");
    after(down, [this, &victim] { start_again(victim); });
  }));
}

// The power goes amid what the disk does: before one of its next writes, truncations or syncs, with
// whatever is unsynced then. (Between two batches nothing is.) At times it waits for the next run.
void Nemesis::cut_at_work(Stroke& stroke, SimProcess& victim) {
  auto left = static_cast<int>(stroke.random.below(kCallsBeforeCut));
  const Duration down = stroke.up_to(kDownMost);
  bool waits = stroke.random.below(3) == 0;
  victim.disk().add_fault(
      [=, this, &victim, life = victim.lives()](DiskCall call, const auto& file) mutable {
        waits = waits && !(call == DiskCall::Write && file.starts_with("runs"));
        if (waits) return DiskVerdict::Proceed;
        const bool over = victim.lives() != life;  // what another life does is not what was meant
        if (over || call == DiskCall::Read || left < 0 || left-- > 0) return DiskVerdict::Proceed;
        victim.disk().power_cut();
        // The machine follows in a turn of its own: this one is deep inside SQLite.
        after(0ms, [this, &victim, down, life] {
          if (!victim.running() || victim.lives() != life) return;
          victim.die(Death::PowerCut);
          victim.forget_failure();
          after(down, [this, &victim] { start_again(victim); });
        });
        return DiskVerdict::Proceed;
      });
}

void Nemesis::strike_time(Stroke& stroke, SimProcess& victim) {
  const Fault fault = stroke.strike.fault;
  const bool sets_shared_clock =
      victim.machine().is_shared() && (fault == Fault::Skew || fault == Fault::Drift);
  if (!sets_shared_clock && (!victim.running() || victim.host().paused())) return;
  tell(stroke, victim.address());
  fake::Loop& loop = victim.host().loop();
  switch (fault) {
    case Fault::Skew:
      loop.set_wall_skew(stroke.up_to(2 * 3600s) - 3600s);
      return undo_perhaps(stroke, [&loop] { loop.set_wall_skew(Duration{0}); });
    case Fault::Drift:
      loop.set_rate(1 + kDriftMost * (2 * stroke.random.unit() - 1));
      return undo_perhaps(stroke, [&loop] { loop.set_rate(1); });
    case Fault::SlowCpu:
      victim.host().set_turn_cost(stroke.up_to(kTurnMost));
      return undo_later(stroke, kSlowMost,
                        begin_delay(victim, [&victim] { victim.host().set_turn_cost(0ms); }));
    default:
      victim.host().pause();
      return undo_later(stroke, kPausedMost, [&victim] { victim.host().resume(); });
  }
}

void Nemesis::strike_disk(Stroke& stroke, SimProcess& victim) {
  if (!victim.running()) return;
  tell(stroke, victim.address());
  SimDisk& disk = victim.disk();
  if (stroke.strike.fault == Fault::DiskFull) {
    // A file may still have room within itself when new ones find none, which may show late.
    const auto kind = stroke.random.below(6);
    const auto full = disk.add_fault([kind](DiskCall call, const std::string& file) {
      const bool is_hit = call == (kind == 0 ? DiskCall::Sync : DiskCall::Write) &&
                          (kind > 1 || file.starts_with("runs/"));
      return is_hit ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
    });
    return undo_later(stroke, kFullMost, [&disk, full] { disk.faults.erase(full); });
  }
  DiskCall bad = stroke.random.below(3) == 0 ? DiskCall::Write : DiskCall::Sync;
  if (stroke.strike.fault == Fault::ReadError) bad = DiskCall::Read;
  // The log is what a checkpoint and a start need; in it is what was written last.
  static constexpr const char* kFiles[] = {"", "", "parley.db", "parley.db-wal", "runs"};
  const std::string only = kFiles[stroke.random.below(std::size(kFiles))];
  // The sync of the folder follows that of a run.
  int spared = only == "runs" ? static_cast<int>(stroke.random.below(2)) : 0;
  disk.add_fault([bad, only, spared](DiskCall call, const std::string& file) mutable {
    const bool is_meant = only.empty() || (file + "/").starts_with(only + "/");
    if (call != bad || !is_meant) return DiskVerdict::Proceed;
    return spared-- != 0 ? DiskVerdict::Proceed : DiskVerdict::IoError;
  });
}

// It keeps its address, but not its port for clients, who could not tell the clusters apart.
void Nemesis::give_away(SimProcess& node) {
  lost_ = &node;
  api::NodeConfig& config = node.config();
  config.cluster = "heirs";
  config.seeds.clear();
  config.client_port = kHeirsPort;
}

void Nemesis::wipe(Stroke& stroke, SimProcess& victim) {
  if (wiped_ != nullptr || victim.host().paused() || is_held_back(victim)) return;
  // It would be one more that is lost, and whoever recovers has named the others only.
  if (!lost_for_ever_.empty()) return;
  tell(stroke, victim.address());
  wiped_ = &victim;
  const bool was_member = !(lets_join() || may_be_empty(victim)) || victim.ready();
  // A cluster that was founded with a layout has to know each name from the admission on.
  const bool is_older = has(Fault::Upgrade) || victim.config().features != membership::kFeatures;
  const bool needs_replace =
      is_older && !victim.is_further() &&
      awaits_name(victim, was_member || member_ids_.contains(&victim), nodes_);
  if (victim.running()) victim.die(Death::PowerCut);
  victim.disk().wipe();
  if (on_loss) on_loss(victim.name());
  // The folders of further nodes may outlast that of a first node, which then has to stay a member.
  const bool is_partial = victim.is_further() || (victim.machine().is_shared() && was_member &&
                                                  !lets_leave() && stroke.random.below(4) == 0);
  if (!is_partial) wipe_further_nodes(victim.machine());
  if (!is_partial && has(Fault::Stranger) && stroke.random.below(2) == 0) {
    give_away(victim);
  } else if (needs_replace) {
    victim.config().replace = victim.address();
  }
  undo_later(stroke, kDownMost, [this, &victim] { start_again(victim); });
  if (!is_partial && lost_ == nullptr && was_member && stroke.random.below(2) == 0)
    replace_machine(stroke, victim);
  // Where nodes move, an address does not tell whose place an empty node takes.
  const bool needs_id = has(Fault::Move) && !victim.is_further() &&
                        (victim.config().node_name.empty() || needs_replace);
  if (needs_id && lost_ == nullptr && member_ids_.contains(&victim))
    victim.config().replace = to_text(member_ids_.at(&victim));
}

// Its operator names whose place the new one takes, unless it has a name.
void Nemesis::replace_machine(Stroke& stroke, SimProcess& victim) {
  const std::string old = victim.address();
  victim.move(new_address());
  for (SimProcess* node : victim.machine().further_nodes()) node->move(new_address());
  vacated_.push_back(old);
  if (victim.config().node_name.empty()) victim.config().replace = old;
  victim.config().seeds = draw_seeds(victim, stroke.random);
  tell(stroke, victim.name() + " is replaced at " + victim.address());
  options_.on_move();
}

void Nemesis::put_old_copy_back(Stroke& stroke, SimProcess& victim) {
  const auto is_empty = [this](const SimProcess* node) {
    return (options_.dcs != nullptr || node->is_further()) && may_be_empty(*node);
  };
  std::vector<SimProcess*> nodes = victim.machine().nodes();
  if (std::ranges::any_of(nodes, is_empty)) return;
  if (backups_.empty()) {
    for (SimProcess* node : draw_victims(stroke, victim)) {
      tell("backup of " + node->address());
      backups_[node->name()] = node->snapshot();
      if (!lives_on_ || !node->running()) continue;
      node->die(Death::Kill);
      after(stroke.up_to(kShortLifeMost), [this, node] { start_again(*node); });
    }
    return;
  }
  if (std::exchange(put_back_, true)) return;
  std::erase_if(nodes, [this](auto* node) { return !backups_.contains(node->name()); });
  if (nodes.size() > 1) count_machine(victim, "put back");
  for (SimProcess* node : nodes) {
    tell("old copy of " + node->address());
    node->die(Death::Kill);
    node->disk().restore(backups_.at(node->name()).disk);
    if (on_loss) on_loss(node->name());
    node->start();
  }
}

// `one`, and perhaps `other`, away from all the rest.
void Nemesis::cut(Stroke& stroke, SimProcess& one, SimProcess& other) {
  std::vector<std::string> inside = {one.address()};
  if (!stroke.lasting && stroke.random.below(2) == 0) inside.push_back(other.address());
  for (const auto& node : nodes_) {
    if (std::count(inside.begin(), inside.end(), node->address()) > 0) continue;
    for (const auto& in : inside) {
      world_.cut(in, node->address());
      undo_later(stroke, kCutMost, [this, in, out = node->address()] { world_.mend(in, out); });
    }
  }
}

// Datagrams pass and streams do not, or the reverse, in both directions or one. Or it forgot which
// streams it had let through: these end without a word, and new ones work.
void Nemesis::filter(Stroke& stroke, const std::string& a, const std::string& b) {
  const auto way = stroke.random.below(5);
  if (way == 4) {
    tell(stroke, "forgets streams of " + a + " " + b);
    return world_.forget_streams(a, b);
  }
  const auto what = way < 2 ? fake::Traffic::Datagrams : fake::Traffic::Streams;
  tell(stroke, std::string(what == fake::Traffic::Datagrams ? "no datagrams " : "no streams ") + a +
                   (way % 2 == 0 ? " <-> " : " -> ") + b);
  if (way % 2 == 0) {
    world_.cut(a, b, what);
    return undo_later(stroke, kCutMost, [this, a, b, what] { world_.mend(a, b, what); });
  }
  world_.cut_one_way(a, b, what);
  undo_later(stroke, kCutMost, [this, a, b, what] { world_.mend_one_way(a, b, what); });
}

// A node's own firewall: all of one kind, from and to everybody.
void Nemesis::filter_all(Stroke& stroke, SimProcess& one) {
  const auto what = stroke.random.below(2) == 0 ? fake::Traffic::Datagrams : fake::Traffic::Streams;
  tell(stroke, std::string(what == fake::Traffic::Datagrams ? "no datagrams " : "no streams ") +
                   "of " + one.address());
  const Duration span = stroke.up_to(kCutMost);
  for (const auto& node : nodes_) {
    if (node.get() == &one) continue;
    world_.cut(one.address(), node->address(), what);
    after(span, [this, a = one.address(), b = node->address(), what] { world_.mend(a, b, what); });
  }
}

void Nemesis::swizzle(Stroke& stroke, SimProcess& victim) {
  tell(stroke, victim.address());
  Duration at{0};
  for (const auto& other : nodes_) {
    if (other.get() == &victim) continue;
    const std::string a = victim.address(), b = other->address();
    at += stroke.up_to(kSwizzleStep);
    after(at, [this, a, b] { world_.cut(a, b); });
    const auto most = static_cast<std::int64_t>(nodes_.size()) * kSwizzleStep;
    after(most + stroke.up_to(2 * most), [this, a, b] { world_.mend(a, b); });
  }
}

// Each node is on one side, on the other, or between them.
void Nemesis::part(Stroke& stroke) {
  std::vector<std::string> left, right;
  for (const auto& node : nodes_) {
    const auto side = stroke.random.below(3);
    if (side == 0) left.push_back(node->address());
    if (side == 1) right.push_back(node->address());
  }
  std::string names;
  for (const auto& a : left) names += a + " ";
  names += "|";
  for (const auto& b : right) names += " " + b;
  tell(stroke, names);
  const Duration span = stroke.up_to(kCutMost);
  for (const auto& a : left) {
    for (const auto& b : right) {
      world_.cut(a, b);
      after(span, [this, a, b] { world_.mend(a, b); });
    }
  }
}

void Nemesis::strike_link(Stroke& stroke, SimProcess& one, SimProcess& other) {
  const std::string a = one.address(), b = other.address();
  tell(stroke, a + " " + b);
  switch (stroke.strike.fault) {
    case Fault::Cut:
      if (!stroke.lasting) return cut(stroke, one, other);
      return world_.cut(a, b);
    case Fault::OneWay:
      world_.cut_one_way(a, b);
      return undo_later(stroke, kCutMost, [this, a, b] { world_.mend_one_way(a, b); });
    case Fault::Flap:
      for (int i = 0; i < 6; ++i) {
        const Duration begin = stroke.up_to(kCutMost), end = begin + 1ms + stroke.up_to(kFlapMost);
        after(begin, [this, a, b] { world_.cut(a, b); });
        after(end, [this, a, b] { world_.mend(a, b); });
      }
      return;
    case Fault::Loss: {
      fake::LinkRules& link = world_.rules(a, b);
      link.datagram_loss = stroke.random.unit() * 0.5;
      link.datagram_twice = stroke.random.unit() * 0.3;
      link.latency_most = link.latency_least + stroke.up_to(60ms);
      return undo_perhaps(stroke, [this, a, b] { world_.forget_own_rules(a, b); });
    }
    case Fault::Firewall:
      if (stroke.lasting || stroke.random.below(2) == 0) return filter(stroke, a, b);
      return filter_all(stroke, one);
    case Fault::Corrupt:
      world_.rules(a, b).corrupt = stroke.random.unit() * 0.02;
      return undo_perhaps(stroke, [this, a, b] { world_.forget_own_rules(a, b); });
    case Fault::Slow: {
      fake::LinkRules& link = world_.rules(a, b);
      link.latency_least = stroke.up_to(200ms);
      link.latency_most = link.latency_least + stroke.up_to(100ms);
      return undo_perhaps(stroke, [this, a, b] { world_.forget_own_rules(a, b); });
    }
    default: PARLEY_UNREACHABLE();
  }
}

}  // namespace parley::sim
