#include "tests/sim/faults/network_faults.h"

#include <set>

#include "base/check.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxCut = 15s, kMaxFlap = 3s, kSwizzleStep = 1s;

std::string blocked_text(fake::Traffic what) {
  return what == fake::Traffic::Datagrams ? "no datagrams " : "no streams ";
}

}  // namespace

void NetworkFaults::inject(Injection& injection, SimProcess& victim) {
  if (injection.fault == Fault::Swizzle) return swizzle(injection, victim);
  if (injection.fault == Fault::Partial) return partition_partly(injection);
  if (injection.fault == Fault::LongOneWay) return cut_one_way_for_long(injection, victim);
  SimProcess& other = context_.node_for(injection.random.next());
  if (&victim != &other) inject_on_link(injection, victim, other);
}

void NetworkFaults::heal() {
  if (!context_.core) {
    world_.forget_own_rules();
    return world_.heal_all();
  }
  std::set<std::string> addresses;
  for (const auto& node : context_.nodes) {
    if (context_.core->contains(node->name())) addresses.insert(node->address());
  }
  for (const auto& a : addresses) {
    for (const auto& b : addresses) {
      world_.forget_own_rules(a, b);
      if (a < b) world_.heal(a, b);
    }
    for (const auto& client : context_.clients) {
      world_.forget_own_rules(a, client->address());
      world_.forget_own_rules(client->address(), a);
      world_.heal(a, client->address());
    }
  }
}

bool NetworkFaults::inject_on_machine(Injection& injection, SimProcess& victim) {
  if (injection.fault == Fault::Firewall || injection.fault == Fault::Partial) return false;
  if (injection.fault == Fault::Cut) {
    const Duration span = injection.up_to(kMaxCut);
    context_.log(injection, "the machine " + victim.machine().name() + " for " +
                                std::to_string(to_millis(span)) + " ms");
    isolate_for(victim, span);
    return true;
  }
  const SimProcess& other = context_.node_for(injection.random.next());
  if (other.is_beside(victim)) return false;
  const bool is_outwards = injection.random.below(2) == 0;
  for (SimProcess* inside : victim.machine().nodes()) {
    for (SimProcess* outside : other.machine().nodes()) {
      Injection copy = injection;  // So all links fail alike and for the same time.
      is_outwards ? inject_on_link(copy, *inside, *outside)
                  : inject_on_link(copy, *outside, *inside);
    }
  }
  return true;
}

void NetworkFaults::inject_towards(Injection& injection, SimProcess& victim,
                                   const std::vector<SimProcess*>& others) {
  for (SimProcess* other : others) {
    const auto direction = injection.random.below(3);
    if (direction == 0) inject_on_link(injection, victim, *other);
    if (direction == 1) inject_on_link(injection, *other, victim);
  }
}

std::vector<NetworkFaults::Link> NetworkFaults::outer_links(const SimProcess& node) const {
  std::vector<Link> links;
  for (const SimProcess* inside : node.machine().nodes()) {
    for (const auto& outside : context_.nodes) {
      if (!outside->is_beside(node)) links.emplace_back(inside->address(), outside->address());
    }
  }
  return links;
}

void NetworkFaults::isolate_for(const SimProcess& node, Duration span, fake::Traffic what) {
  for (const Link& link : outer_links(node)) {
    world_.cut(link.first, link.second, what);
    context_.after(span, [this, link, what] { world_.mend(link.first, link.second, what); });
  }
}

void NetworkFaults::isolate(const SimProcess& node) {
  for (const auto& [inside, outside] : outer_links(node)) world_.cut(inside, outside);
}

void NetworkFaults::reconnect(const SimProcess& node) {
  for (const auto& [inside, outside] : outer_links(node)) world_.heal(inside, outside);
}

void NetworkFaults::inject_on_link(Injection& injection, SimProcess& from, SimProcess& to) {
  const std::string a = from.address(), b = to.address();
  context_.log(injection, a + " " + b);
  const auto reset_rules = [this, a, b] { world_.forget_own_rules(a, b); };
  switch (injection.fault) {
    case Fault::Cut:
      if (!injection.is_lasting) return cut_off(injection, from, to);
      return world_.cut(a, b);
    case Fault::OneWay:
      world_.cut_one_way(a, b);
      return context_.undo_later(injection, kMaxCut, [this, a, b] { world_.mend_one_way(a, b); });
    case Fault::Flap:
      for (int i = 0; i < 6; ++i) {
        const Duration begin = injection.up_to(kMaxCut);
        const Duration end = begin + 1ms + injection.up_to(kMaxFlap);
        context_.after(begin, [this, a, b] { world_.cut(a, b); });
        context_.after(end, [this, a, b] { world_.mend(a, b); });
      }
      return;
    case Fault::Loss: {
      fake::LinkRules& link = world_.rules(a, b);
      link.datagram_loss = injection.random.unit() * 0.5;
      link.datagram_twice = injection.random.unit() * 0.3;
      link.latency_most = link.latency_least + injection.up_to(60ms);
      return context_.undo_perhaps(injection, reset_rules);
    }
    case Fault::Firewall:
      if (injection.is_lasting || injection.random.below(2) == 0)
        return filter_link(injection, a, b);
      return filter_node(injection, from);
    case Fault::Corrupt:
      world_.rules(a, b).corrupt = injection.random.unit() * 0.02;
      return context_.undo_perhaps(injection, reset_rules);
    case Fault::Slow: {
      fake::LinkRules& link = world_.rules(a, b);
      link.latency_least = injection.up_to(200ms);
      link.latency_most = link.latency_least + injection.up_to(100ms);
      return context_.undo_perhaps(injection, reset_rules);
    }
    default: PARLEY_UNREACHABLE();
  }
}

// Cuts `one` off from all other nodes. In half of the cases `other` is on its side of the cut.
void NetworkFaults::cut_off(Injection& injection, SimProcess& one, SimProcess& other) {
  std::vector<std::string> inside = {one.address()};
  if (injection.random.below(2) == 0) inside.push_back(other.address());
  for (const auto& node : context_.nodes) {
    if (std::ranges::count(inside, node->address()) > 0) continue;
    for (const auto& in : inside) {
      world_.cut(in, node->address());
      context_.undo_later(injection, kMaxCut,
                          [this, in, out = node->address()] { world_.mend(in, out); });
    }
  }
}

// A firewall blocks either datagrams or streams, in one direction or both. Or it forgets the
// streams that it has let through, so that these end silently while new ones work.
void NetworkFaults::filter_link(Injection& injection, const std::string& a, const std::string& b) {
  const auto kind = injection.random.below(5);
  if (kind == 4) {
    context_.log(injection, "forgets streams of " + a + " " + b);
    return world_.forget_streams(a, b);
  }
  const auto what = kind < 2 ? fake::Traffic::Datagrams : fake::Traffic::Streams;
  const bool is_two_way = kind % 2 == 0;
  context_.log(injection, blocked_text(what) + a + (is_two_way ? " <-> " : " -> ") + b);
  is_two_way ? world_.cut(a, b, what) : world_.cut_one_way(a, b, what);
  context_.undo_later(injection, kMaxCut, [this, a, b, what, is_two_way] {
    is_two_way ? world_.mend(a, b, what) : world_.mend_one_way(a, b, what);
  });
}

// The node's own firewall blocks one kind of traffic, from and to all other nodes.
void NetworkFaults::filter_node(Injection& injection, SimProcess& victim) {
  const auto what =
      injection.random.below(2) == 0 ? fake::Traffic::Datagrams : fake::Traffic::Streams;
  context_.log(injection, blocked_text(what) + "of " + victim.address());
  const Duration span = injection.up_to(kMaxCut);
  for (const auto& node : context_.nodes) {
    if (node.get() == &victim) continue;
    const std::string a = victim.address(), b = node->address();
    world_.cut(a, b, what);
    context_.after(span, [this, a, b, what] { world_.mend(a, b, what); });
  }
}

void NetworkFaults::swizzle(Injection& injection, SimProcess& victim) {
  context_.log(injection, victim.address());
  const Duration all_cut = std::ssize(context_.nodes) * kSwizzleStep;
  Duration at{0};
  for (const auto& other : context_.nodes) {
    if (other.get() == &victim) continue;
    const std::string a = victim.address(), b = other->address();
    at += injection.up_to(kSwizzleStep);
    context_.after(at, [this, a, b] { world_.cut(a, b); });
    context_.after(all_cut + injection.up_to(2 * all_cut), [this, a, b] { world_.mend(a, b); });
  }
}

// Each node is on the left side, on the right side, or reaches both.
void NetworkFaults::partition_partly(Injection& injection) {
  std::vector<std::string> left, right;
  for (const auto& node : context_.nodes) {
    const auto side = injection.random.below(3);
    if (side == 0) left.push_back(node->address());
    if (side == 1) right.push_back(node->address());
  }
  std::string names;
  for (const auto& a : left) names += a + " ";
  names += "|";
  for (const auto& b : right) names += " " + b;
  context_.log(injection, names);
  const Duration span = injection.up_to(kMaxCut);
  for (const auto& a : left) {
    for (const auto& b : right) {
      world_.cut(a, b);
      context_.after(span, [this, a, b] { world_.mend(a, b); });
    }
  }
}

// The cut is between the victim and a second node, or all others if the victim is drawn again.
void NetworkFaults::cut_one_way_for_long(Injection& injection, const SimProcess& victim) {
  const bool is_outwards = injection.random.below(2) == 0;
  const SimProcess& second = context_.node_for(injection.random.next());
  const Duration span = 20s + injection.up_to(100s);
  for (const auto& other : context_.nodes) {
    if (other.get() == &victim || (&second != &victim && &second != other.get())) continue;
    std::string from = other->address(), to = victim.address();
    if (is_outwards) std::swap(from, to);
    context_.log(injection, from + " -> " + to + " for " + std::to_string(to_millis(span)) + " ms");
    world_.cut_one_way(from, to);
    context_.after(span, [this, from, to] { world_.mend_one_way(from, to); });
  }
}

}  // namespace parley::sim
