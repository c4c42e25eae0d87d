// The faults of runs with a layout: upgrades, absences, and strikes at the hand-over.
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "tests/sim/faults/nemesis.h"

namespace parley::sim {

std::vector<Fault> Nemesis::draw_for_layout(std::vector<Fault> on, Random random) {
  const auto is_on = [&on](Fault fault) { return std::ranges::count(on, fault) > 0; };
  const auto perhaps = [&](std::initializer_list<Fault> faults) {
    for (const Fault fault : faults) {
      if (random.below(2) == 0 && !is_on(fault)) on.push_back(fault);
    }
  };
  // One disk of a run may lose something.
  const auto with_disk_fault = [&](Fault fault) {
    for (const Fault other : {Fault::Damage, Fault::Wipe, Fault::OldCopy}) std::erase(on, other);
    on.push_back(fault);
  };
  const auto kind = random.below(16);
  if (kind < 3) {  // the owners stay, so that a core can be asked to serve
    perhaps({Fault::Keyspaces});
    return on;
  }
  for (const Fault fault : {Fault::Founding, Fault::Stranger, Fault::OldCopy})
    std::erase(on, fault);
  if (kind < 7) {
    on = draw_moves(std::move(on), random.fork("moves"));
  } else if (kind == 7) {
    on = {Fault::OldCopy};
    perhaps({Fault::Kill, Fault::PowerCut, Fault::Stop, Fault::Shift});
  } else if (kind == 8) {
    on = {Fault::BadPages};
    perhaps({Fault::Kill, Fault::PowerCut, Fault::Cut, Fault::Shift});
  } else if (kind == 9) {
    with_disk_fault(Fault::Recover);
  } else if (kind == 10) {
    with_disk_fault(Fault::Wipe);
    perhaps({Fault::Join, Fault::Shift});
  } else {
    if (random.below(3) == 0) on.clear();
    on.push_back(kind < 14 ? Fault::Absent : Fault::Leave);
    perhaps({Fault::Leave, Fault::Shift});
  }
  perhaps({Fault::Factor, Fault::Keyspaces});
  if (!is_on(Fault::OldCopy)) perhaps({Fault::HandOver});
  if (random.below(5) == 0 && !is_on(Fault::Absent) && !is_on(Fault::Recover)) {
    on.push_back(Fault::Upgrade);
    if (!is_on(Fault::Keyspaces)) on.push_back(Fault::Keyspaces);
  }
  return on;
}

void Nemesis::let_upgrade() {
  constexpr std::uint64_t kMaxUpgradeMs = 25'000;
  for (const auto& node : nodes_) {
    const auto word = hash64("upgrade of " + node->machine().name(), options_.seed);
    const std::chrono::milliseconds pause(word % kMaxUpgradeMs);
    if (!options_.upgrades_in_two_steps) {
      after(pause, [this, one = node.get()] { upgrade(*one); });
      continue;
    }
    after(pause / 8, [this, one = node.get()] { upgrade(*one, membership::Release::V0_5); });
    after(12s + pause / 4, [this, one = node.get()] { upgrade(*one); });
  }
}

void Nemesis::upgrade(SimProcess& node, membership::Release release) {
  const membership::Features features = membership::features_of(release);
  if (node.config().features >= features) return;
  tell("upgrade " + node.name() + " to " + name_of(release));
  const bool runs = node.running() && !node.failed();
  if (node.host().paused()) node.host().resume();
  if (runs) node.die(Death::Kill);
  node.config().features = features;
  if (runs) start_again(node);
}

void Nemesis::aim_at_hand_over() {
  static constexpr Fault kAimed[] = {Fault::Kill,   Fault::PowerCut, Fault::Pause,   Fault::Cut,
                                     Fault::OneWay, Fault::Partial,  Fault::HandOver};
  if (!aims_) return;
  const std::size_t number = kAiming + aimed_++;
  const auto word = hash64("aim " + std::to_string(number), options_.seed);
  // Most hand-overs are shorter than the pause between two calls.
  after(0ms, [this, word] {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      if ((word >> (32 + i % 32) & 1U) != 0) clients_[i]->rush();
    }
  });
  if (word % 3 != 0) return;
  auto stroke = begin(number, kAimed[word / 3 % std::size(kAimed)]);
  if (!stroke) return;
  const Duration delay = stroke->up_to(stroke->random.below(2) == 0 ? 5ms : 200ms);
  after(delay, [this, aimed = *stroke] { strike(aimed); });
}

void Nemesis::abort_changes(Stroke& stroke) {
  tell(stroke, "aborts");
  for (const auto& node : nodes_) {
    if (node->takes_orders() && node->is_moving()) take_back_after(0ms, *node);
    if (node->takes_orders() && node->layout() && node->layout()->is_enabling_racks())
      node->abort_racks();
  }
}

// It can end only once in a run, so most attempts are aborted.
bool Nemesis::enable_racks(Stroke& stroke, SimProcess& at) {
  const auto layout = at.layout();
  if (!layout || hash64("enables racks", options_.seed) % 3 == 0) return false;
  const std::uint64_t count = 2 + stroke.random.below(3);
  std::vector<std::string> nodes, racks;
  for (const ring::RingRecord& member : layout->ring_records()) {
    if (member.has_left() || member.machine != 0) continue;
    if (member.binds_rack()) return false;
    nodes.push_back(to_text(member.node));
    racks.push_back("r" + std::to_string(stroke.random.below(count)));
  }
  tell(stroke, "racks are turned on at " + at.name());
  at.enable_racks(std::move(nodes), std::move(racks));
  if (stroke.random.below(3) == 0) return true;
  after(stroke.up_to(stroke.random.below(2) == 0 ? 100ms : 1000ms), [&at] {
    if (at.takes_orders()) at.abort_racks();
  });
  return true;
}

// One that is only cut off goes on serving clients by the layout that it has.
void Nemesis::take_away(SimProcess& node, Random& random) {
  const auto way = random.below(4);
  tell(node.name() + (way < 2 ? " is away" : " is away, and runs"));
  count_machine(node, "absent");
  if (way < 2) return node.machine().die(way == 0 ? Death::Kill : Death::PowerCut);
  for (const auto& [inside, outside] : outer_links(node)) world_.cut(inside, outside);
}

void Nemesis::bring_back(SimProcess& node, Random& random) {
  const auto pause = random.below(static_cast<std::uint64_t>(kDownMost.count()));
  after(Duration(static_cast<std::int64_t>(pause)), [this, &node] {
    tell(node.name() + " is back");
    for (const auto& [inside, outside] : outer_links(node)) world_.heal(inside, outside);
    for (SimProcess* one : node.machine().nodes()) start_again(*one);
  });
}

bool Nemesis::join_together(std::size_t count) {
  if (held_back_.empty()) return false;
  for (const auto& node : nodes_) {
    if (count == 0 || held_back_.erase(node.get()) == 0) continue;
    --count;
    joining_.insert(node.get());
    start_again(*node);
  }
  return true;
}

void Nemesis::leave_and_wait(SimProcess& node) {
  tell(node.name() + " is to leave");
  node.leave([this, &node] {
    begin_anew(node);
    if (founded_) return start_again(node);  // the other faults have begun
    held_back_.insert(&node);
  });
}

}  // namespace parley::sim
