#include "tests/sim/faults/fault_sets.h"

#include <algorithm>
#include <utility>

namespace parley::sim {
namespace {

bool has_any(const std::vector<Fault>& on, std::initializer_list<Fault> faults) {
  return std::ranges::find_first_of(on, faults) != on.end();
}

void remove_all(std::vector<Fault>& on, std::initializer_list<Fault> faults) {
  for (const Fault fault : faults) std::erase(on, fault);
}

// It adds new addresses, copies of disks, or changes of the ring.
std::vector<Fault> add_move_faults(std::vector<Fault> on, Random random) {
  using enum Fault;
  const auto kind = random.below(8);
  const bool changes = kind == 6, joins = kind == 7;
  const auto beside = changes ? random.below(12) : kind;
  // Move and Copies never meet, since a copy rightly replaces a node that nobody finds.
  const bool moves = beside < 3, copies = beside >= 3 && beside < 6;
  // In half of the runs these faults are alone, so that no other one excuses a violation.
  if (random.below(2) == 0) on.clear();
  // Each of these already has a node whose disk or address was another one's.
  remove_all(on, {OldCopy, Wipe, Founding, Stranger});
  // Over links that lose or change messages, nobody can say which process a majority reaches.
  if (copies) remove_all(on, {Loss, Corrupt, Slow, SlowCpu, Damage, Operator});
  if (moves) on.push_back(Move);
  if (copies) on.push_back(Copies);
  if (changes) on.insert(on.end(), {Leave, Shift});
  if (joins) {
    on.push_back(Join);
    // Only one disk of a run may lose data.
    if (!has_any(on, {Damage}) && random.below(2) == 0) on.push_back(Wipe);
  }
  return on;
}

}  // namespace

std::vector<Fault> draw_basic_faults(Random random) {
  using enum Fault;
  // A restored node that reaches nobody cannot learn that it is old, so OldCopy meets no cuts.
  const auto kind = random.below(16);
  if (kind == 0) {
    if (random.below(2) == 0) return {OldCopy, Skew};
    return {OldCopy, Skew, Kill, PowerCut, Restarts, Stop};
  }
  std::vector<Fault> on;
  for (std::uint8_t i = 0; i < static_cast<std::uint8_t>(Damage); ++i) {
    if (random.below(2) == 0) on.push_back(static_cast<Fault>(i));
  }
  // A majority tolerates only one replica that loses what it has acknowledged.
  if (kind == 1) {
    on.push_back(Wipe);
  } else if (random.below(2) == 0) {
    on.push_back(Damage);
  }
  for (const Fault fault : {ClientKill, ClientPause, ClientLink, Firewall, Operator}) {
    if (random.below(2) == 0) on.push_back(fault);
  }
  for (const Fault fault : {Founding, Stranger}) {
    if (random.below(4) == 0) on.push_back(fault);
  }
  if (random.below(6) == 0) on.push_back(Stop);
  return on;
}

std::vector<Fault> add_layout_faults(std::vector<Fault> on, Random random) {
  using enum Fault;
  const auto perhaps = [&](std::initializer_list<Fault> faults) {
    for (const Fault fault : faults) {
      if (random.below(2) == 0 && !has_any(on, {fault})) on.push_back(fault);
    }
  };
  // Only one fault of a run may take data from disks.
  const auto with_data_loss = [&](Fault fault) {
    remove_all(on, {Damage, Wipe, OldCopy});
    on.push_back(fault);
  };
  const auto kind = random.below(16);
  if (kind < 3) {  // The owners of keys stay the same, so that the run can be in liveness mode.
    perhaps({Keyspaces});
    return on;
  }
  remove_all(on, {Founding, Stranger, OldCopy});
  if (kind < 7) {
    on = add_move_faults(std::move(on), random.fork("moves"));
  } else if (kind == 7) {
    on = {OldCopy};
    perhaps({Kill, PowerCut, Stop, Shift});
  } else if (kind == 8) {
    on = {BadPages};
    perhaps({Kill, PowerCut, Cut, Shift});
  } else if (kind == 9) {
    with_data_loss(Recover);
  } else if (kind == 10) {
    with_data_loss(Wipe);
    perhaps({Join, Shift});
  } else {
    if (random.below(3) == 0) on.clear();
    on.push_back(kind < 14 ? Absent : Leave);
    perhaps({Leave, Shift});
  }
  perhaps({Factor, Keyspaces});
  if (!has_any(on, {OldCopy})) perhaps({HandOver});
  if (random.below(5) == 0 && !has_any(on, {Absent, Recover})) {
    on.push_back(Upgrade);
    if (!has_any(on, {Keyspaces})) on.push_back(Keyspaces);
  }
  return on;
}

std::vector<Fault> add_harder_faults(std::vector<Fault> on, Random random) {
  using enum Fault;
  // A copy rightly replaces a node that is away for so long.
  if (has_any(on, {Copies})) return on;
  if (random.below(2) == 0 && has_any(on, {Pause})) on.push_back(Freeze);
  if (random.below(2) == 0 && has_any(on, {Cut})) on.push_back(ClockFix);
  if (random.below(2) == 0 && has_any(on, {OneWay})) on.push_back(LongOneWay);
  return on;
}

std::vector<Fault> add_dc_faults(std::vector<Fault> on, bool may_change, Random random) {
  using enum Fault;
  // A restored node behind a cut cannot learn that it is old.
  if (random.below(4) != 0 && !has_any(on, {OldCopy})) on.push_back(DcCut);
  if (random.below(3) == 0) on.push_back(DcDown);
  if (random.below(4) == 0) on.push_back(DcSkew);
  // The remaining faults make nodes leave, which does not go with these.
  if (!may_change || has_any(on, {Founding, Stranger, OldCopy, Recover})) return on;
  if (random.below(3) == 0) on.push_back(DcChanges);
  // A run that loses a centre must lose no other disk.
  if (random.below(3) != 0 || has_any(on, {Wipe, BadPages, Copies, Upgrade})) return on;
  std::erase(on, Damage);
  on.push_back(DcLoss);
  return on;
}

}  // namespace parley::sim
