// Faults that a node cannot see by itself: its machine stands still, clocks change behind a cut,
// and a link goes on working in one direction only.
#include <algorithm>

#include "base/hash.h"
#include "tests/sim/faults/nemesis.h"

namespace parley::sim {

std::vector<Fault> Nemesis::draw_harder(std::vector<Fault> on, Random random) {
  const auto is_on = [&on](Fault fault) { return std::ranges::count(on, fault) > 0; };
  // A copy rightly takes the place of a node that is away for so long.
  if (is_on(Fault::Copies)) return on;
  if (random.below(2) == 0 && is_on(Fault::Pause)) on.push_back(Fault::Freeze);
  if (random.below(2) == 0 && is_on(Fault::Cut)) on.push_back(Fault::ClockFix);
  if (random.below(2) == 0 && is_on(Fault::OneWay)) on.push_back(Fault::LongOneWay);
  return on;
}

// Mostly the same one, since one wrong clock excuses nothing.
SimProcess& Nemesis::node_with_bad_clock(Stroke& stroke) {
  return node_for(stroke.random.below(8) == 0 ? stroke.random.next()
                                              : hash64("bad clock", options_.seed));
}

void Nemesis::cut_off_for(const SimProcess& victim, Duration span, fake::Traffic what) {
  for (const auto& link : outer_links(victim)) {
    world_.cut(link.first, link.second, what);
    after(span, [this, link, what] { world_.mend(link.first, link.second, what); });
  }
}

// At times nothing of its peers waits in its sockets when it goes on, or gossip returns late.
void Nemesis::freeze_machine(Stroke& stroke) {
  SimProcess& victim = node_with_bad_clock(stroke);
  const std::vector<fake::Node*> hosts = victim.machine().hosts();
  if (!victim.running() || std::ranges::any_of(hosts, &fake::Node::paused)) return;
  count_machine(victim, "frozen");
  const Duration span = stroke.random.below(6) == 0 ? stroke.up_to(12s) : 12s + stroke.up_to(10s);
  tell(stroke, victim.address() + " for " + std::to_string(to_millis(span)) + " ms");
  std::ranges::for_each(hosts, &fake::Node::freeze);
  if (stroke.random.below(4) == 0) cut_off_for(victim, span);
  if (stroke.random.below(4) > 0)
    cut_off_for(victim, span + stroke.up_to(2s), fake::Traffic::Datagrams);
  after(span, [hosts] { std::ranges::for_each(hosts, &fake::Node::resume); });
  if (stroke.random.below(4) == 0) return;
  after(span + stroke.up_to(5s), [hosts] {
    for (fake::Node* host : hosts) host->loop().set_wall_skew({});
  });
}

// The victim's clock is wrong, or most clocks are wrong alike. The others are corrected while it is
// cut off, and its own during the cut or after it.
void Nemesis::fix_clocks_behind_cut(Stroke& stroke) {
  SimProcess& victim = node_with_bad_clock(stroke);
  const Duration skew = (stroke.random.below(3) == 0 ? -1 : 1) * (120s + stroke.up_to(3000s));
  const Duration cut_at = stroke.up_to(5s), span = 1s + stroke.up_to(15s);
  const auto set_until = [&](SimProcess& node, Duration end) {
    tell(stroke, node.address() + " is off by " + std::to_string(to_millis(skew)) + " ms for " +
                     std::to_string(to_millis(end)) + " ms");
    for (fake::Node* host : node.machine().hosts()) {
      host->loop().set_wall_skew(skew);
      after(end, [host] { host->loop().set_wall_skew({}); });
    }
  };
  set_until(victim, cut_at + stroke.up_to(2 * span));
  const auto machines = first_nodes(nodes_);
  std::size_t others = stroke.random.below(2) == 0 ? machines.size() / 2 : 0;
  for (SimProcess* node : machines) {
    if (node->is_beside(victim) || others == 0) continue;
    --others;
    set_until(*node, cut_at + stroke.up_to(span / 2));
  }
  after(cut_at, [this, &victim, span] {
    tell(victim.address() + " is cut off for " + std::to_string(to_millis(span)) + " ms");
    cut_off_for(victim, span);
  });
}

// A purge goes by the earliest clock, so only this fault leaves its mark in the future. It strikes
// once, so that the rest of the run is judged by right clocks.
void Nemesis::set_clocks_ahead(Stroke& stroke) {
  if (std::ranges::count(strikes_, Fault::ClockBack, &Strike::fault) > 1) return;
  const Duration skew = 120s + stroke.up_to(3000s);
  tell(stroke, "all clocks are ahead by " + std::to_string(to_millis(skew)) + " ms");
  for (const auto& node : nodes_) node->host().loop().set_wall_skew(skew);
  set_clocks_back(world_.now() + 15s);
}

void Nemesis::set_clocks_back(Instant at_latest) {
  const auto now = static_cast<double>(fake::wall_at(world_.now()).millis) / 1000;
  const bool has_purged = std::ranges::any_of(nodes_, [now](const auto& node) {
    return node->ready() && node->metrics().total("purge_horizon_timestamp_seconds") > now;
  });
  if (!has_purged && world_.now() < at_latest)
    return after(500ms, [this, at_latest] { set_clocks_back(at_latest); });
  tell(has_purged ? "all clocks are set back behind a purge" : "all clocks are set back");
  for (const auto& node : nodes_) node->host().loop().set_wall_skew({});
}

// From or to one node or all others.
void Nemesis::cut_one_way_for_long(Stroke& stroke, const SimProcess& victim) {
  const bool is_outwards = stroke.random.below(2) == 0;
  const SimProcess& only = node_for(stroke.random.next());
  const Duration span = 20s + stroke.up_to(100s);
  for (const auto& other : nodes_) {
    if (other.get() == &victim || (&only != &victim && &only != other.get())) continue;
    std::string from = other->address(), to = victim.address();
    if (is_outwards) std::swap(from, to);
    tell(stroke, from + " -> " + to + " for " + std::to_string(to_millis(span)) + " ms");
    world_.cut_one_way(from, to);
    after(span, [this, from, to] { world_.mend_one_way(from, to); });
  }
}

}  // namespace parley::sim
