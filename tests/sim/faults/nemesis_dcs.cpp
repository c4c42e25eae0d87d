// Faults of whole data centres.
#include <algorithm>

#include "tests/sim/dcs/dcs.h"
#include "tests/sim/faults/nemesis.h"

namespace parley::sim {

std::vector<Fault> Nemesis::draw_for_dcs(std::vector<Fault> on, bool may_change, Random random) {
  const auto is_on = [&on](std::initializer_list<Fault> faults) {
    return std::ranges::find_first_of(on, faults) != on.end();
  };
  // An old disk behind a cut can ask nobody whether it is old.
  if (random.below(4) != 0 && !is_on({Fault::OldCopy})) on.push_back(Fault::DcCut);
  if (random.below(3) == 0) on.push_back(Fault::DcDown);
  if (random.below(4) == 0) on.push_back(Fault::DcSkew);
  // These go with no fault that makes nodes leave.
  if (!may_change || is_on({Fault::Founding, Fault::Stranger, Fault::OldCopy, Fault::Recover}))
    return on;
  if (random.below(3) == 0) on.push_back(Fault::DcChanges);
  // A lost centre is the one loss of disks that a run may have.
  if (random.below(3) != 0 || is_on({Fault::Wipe, Fault::BadPages, Fault::Copies, Fault::Upgrade}))
    return on;
  std::erase(on, Fault::Damage);
  on.push_back(Fault::DcLoss);
  return on;
}

std::vector<SimProcess*> Nemesis::nodes_in(std::size_t dc) const {
  std::vector<SimProcess*> out;
  for (const auto& node : nodes_) {
    if (world_.sites().of(node->name()) == dc) out.push_back(node.get());
  }
  return out;
}

// False: it is another fault.
bool Nemesis::strike_dc(Stroke& stroke) {
  const Fault fault = stroke.strike.fault;
  if (fault < Fault::DcCut) return false;
  if (options_.dcs == nullptr) return true;
  const std::size_t dc = stroke.random.below(options_.dcs->count());
  if (fault == Fault::DcCut) {
    cut_dc(stroke, dc);
  } else if (fault == Fault::DcLoss) {
    lose_dc(stroke, dc);
  } else if (fault == Fault::DcChanges) {
    for (SimProcess* node : nodes_in(dc)) {
      node->on_left([this, node] {
        begin_anew(*node);
        defer_start(*node);
      });
    }
    tell(stroke, options_.dcs->add_or_remove(dc));
  } else if (fault == Fault::DcSkew) {
    const Duration skew = stroke.up_to(2h) - 1h, span = stroke.up_to(20s);
    tell(stroke, kDcNames[dc] + (" by " + std::to_string(to_millis(skew)) + " ms"));
    for (SimProcess* node : nodes_in(dc)) {
      node->host().loop().set_wall_skew(skew);
      after(span, [&host = node->host()] { host.loop().set_wall_skew({}); });
    }
  } else {
    tell(stroke, kDcNames[dc]);
    const Duration span = stroke.up_to(kDownMost);
    for (SimProcess* node : nodes_in(dc)) {
      if (!node->running() || node->host().paused()) continue;
      node->die(Death::PowerCut);
      after(span + stroke.up_to(1s), [this, node] { start_again(*node); });
    }
  }
  return true;
}

void Nemesis::cut_dc(Stroke& stroke, std::size_t dc) {
  // A copy rightly takes the place of a node that is away for long.
  const Duration span = stroke.up_to(stroke.random.below(4) != 0 || has(Fault::Copies) ? 10s : 40s);
  const bool is_one_way = stroke.random.below(5) == 0;
  const std::size_t spared = stroke.random.below(2 * kMaxDcs);
  const auto cut_link = [&](const std::string& from, const std::string& to) {
    world_.cut_one_way(from, to);
    after(span, [this, from, to] { world_.mend_one_way(from, to); });
  };
  for (std::size_t other = 0; other < options_.dcs->count(); ++other) {
    if (other == dc || other == spared) continue;
    tell(stroke, kDcNames[dc] + std::string(is_one_way ? " -> " : " <-> ") + kDcNames[other] +
                     " for " + std::to_string(to_millis(span)) + " ms");
    for (const SimProcess* inside : nodes_in(dc)) {
      for (const SimProcess* outside : nodes_in(other)) {
        cut_link(inside->address(), outside->address());
        if (!is_one_way) cut_link(outside->address(), inside->address());
      }
    }
  }
}

// All members have to serve, so that it is known who is lost. A change may be under way.
void Nemesis::lose_dc(Stroke& stroke, std::size_t dc) {
  const bool is_whole = std::ranges::all_of(
      nodes_, [this](const auto& node) { return node->takes_orders() || is_held_back(*node); });
  if (!is_whole || !lost_for_ever_.empty() || !options_.dcs->can_spare(dc)) return;
  tell(stroke, kDcNames[dc]);
  std::vector<std::string> names;
  for (SimProcess* node : nodes_in(dc)) {
    lost_for_ever_.insert(node);
    names.push_back(node->name());
    if (node->running()) node->die(Death::PowerCut);
    node->disk().wipe();
  }
  on_lose_most(names);
}

bool Nemesis::has_lost_dc(std::size_t dc) const {
  return std::ranges::all_of(nodes_in(dc),
                             [this](auto* node) { return lost_for_ever_.contains(node); });
}

}  // namespace parley::sim
