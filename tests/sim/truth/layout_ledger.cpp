#include "tests/sim/truth/layout_ledger.h"

#include <algorithm>
#include <utility>

#include "membership/layout/distribution.h"
#include "membership/layout/ring_edits.h"
#include "tests/sim/history/receipts.h"
#include "tests/sim/truth/machine_votes.h"

namespace parley::sim {
namespace {

bool has_acked(const NodeId& node, const client::WriteResult& result) {
  return std::ranges::any_of(result.replicas, [id = to_text(node)](const auto& replica) {
    return replica.node == id && (replica.state == "durable" || replica.state == "memory");
  });
}

// "3", or with centres "east3*,west2", where the star marks a home.
std::string distribution_text(const membership::Layout& layout,
                              const membership::Distribution& one) {
  std::string out;
  for (const ring::DcId dc : one.factors.dcs()) {
    out += (out.empty() ? "" : ",") + dc_name(layout, dc) + std::to_string(one.factors.of(dc));
    if (!layout.dcs.empty() && one.homes.contains(dc)) out += "*";
  }
  return out;
}

}  // namespace

LayoutLedger::News LayoutLedger::add(const membership::LayoutPtr& layout) {
  if (const auto known = seen_.find(layout->version); known != seen_.end())
    return *known->second.layout == *layout ? News::Known : News::Fork;
  membership::Layout step = *layout;
  membership::step_back(step);
  const auto before = ring::Ring::build(step.ring_records());
  membership::hand_over(step);
  seen_[layout->version] = {
      layout, before, layout->is_changing() ? ring::Ring::build(step.ring_records()) : before};
  return News::New;
}

void LayoutLedger::add_vote(const NodeId& voter, const membership::VoterState& state) {
  if (state.last.value && !seen_.contains(state.last.value->version))
    votes_.emplace(state.last.value->version, std::pair(voter, state));
}

bool LayoutLedger::was_chosen(const membership::Layout& layout) const {
  const auto base = seen_.find({layout.version.series, layout.version.number - 1});
  if (base == seen_.end()) return true;  // the first of a series
  std::set<NodeId> all, counted;
  for (auto [at, end] = votes_.equal_range(layout.version); at != end; ++at) {
    const auto& [voter, state] = at->second;
    const auto* member = base->second.layout->find(voter);
    if (member == nullptr || !member->votes() || *state.last.value != layout) continue;
    all.insert(voter);
    if (member->disk == state.disk) counted.insert(voter);
  }
  const auto voters =
      std::ranges::count_if(base->second.layout->members, &membership::LayoutMember::votes);
  return std::ssize(all) == voters ||
         is_majority(*base->second.layout, [&](auto& node) { return counted.contains(node); });
}

bool LayoutLedger::is_majority(const membership::Layout& layout, const NodeTest& agrees) const {
  MachineVotes votes;
  for (const auto& member : layout.members) {
    if (member.votes()) votes.add(machine_of_(member.record.node), agrees(member.record.node));
  }
  return votes.is_majority();
}

std::string LayoutLedger::misplacement(const membership::Layout& layout) {
  const Seen& seen = seen_.at(layout.version);
  for (const auto& keyspace : layout.keyspaces) {
    for (const auto& [ring, factors] : {std::pair(seen.before, keyspace.before().factors),
                                        std::pair(seen.after, keyspace.after().factors)}) {
      for (const ring::DcId dc : factors.dcs()) {
        const std::string wrong = misplacement(ring->of(dc), factors.of(dc));
        if (!wrong.empty()) return "keys of " + keyspace.name + " have " + wrong;
      }
    }
  }
  return {};
}

std::string LayoutLedger::misplacement(const ring::Ring& ring, std::size_t factor) {
  if (well_placed_.contains({ring.digest(), factor})) return {};
  const auto count_machines = [this](const std::vector<NodeId>& nodes) {
    std::set<std::string> machines;
    for (const NodeId& node : nodes) machines.insert(machine_of_(node));
    return machines.size();
  };
  const std::size_t copies = std::min(factor, count_machines(ring.nodes()));
  for (const auto& vnode : ring.vnodes()) {
    const auto owners = ring.preference_list(vnode.slot, factor);
    if (count_machines(owners) != owners.size()) return "two owners on one machine";
    if (owners.size() != copies)
      return std::to_string(owners.size()) + " owners instead of " + std::to_string(copies);
  }
  well_placed_.emplace(ring.digest(), factor);
  return {};
}

DcCounts LayoutLedger::Group::count(const NodeTest& test) const {
  DcCounts out{};
  for (std::size_t dc = 0; dc < kMaxDcs; ++dc)
    out[dc] = static_cast<std::size_t>(std::ranges::count_if(by_dc[dc], test));
  return out;
}

LayoutLedger::Group LayoutLedger::group_of(const membership::Layout& layout, const ring::Ring& ring,
                                           const membership::Distribution& distribution,
                                           Slot slot) {
  Group out{{}, {}, {{}, {}}};
  for (const ring::DcId id : distribution.factors.dcs()) {
    const std::size_t dc = dc_named(dc_name(layout, id));
    const auto& nodes = out.by_dc[dc] =
        ring.of(id).preference_list(slot, distribution.factors.of(id));
    out.nodes.insert(out.nodes.end(), nodes.begin(), nodes.end());
    out.spread.copies[dc] = nodes.size();
    out.spread.homes[dc] = distribution.homes.contains(id);
  }
  return out;
}

LayoutLedger::Groups LayoutLedger::groups_of(const Seen& seen, const std::string& key) {
  for (const auto& one : seen.layout->keyspaces) {
    if (one.number != keyspace_of(key)) continue;
    const Token token = expected_token(key, one.partitioner.separator.has_value());
    return groups_of(seen, one.number, slot_of(token));
  }
  return {};
}

LayoutLedger::Groups LayoutLedger::groups_of(const Seen& seen, std::uint32_t keyspace, Slot slot) {
  for (const auto& one : seen.layout->keyspaces) {
    if (one.number != keyspace) continue;
    return {group_of(*seen.layout, *seen.before, one.before(), slot),
            group_of(*seen.layout, *seen.after, one.after(), slot)};
  }
  return {};
}

bool LayoutLedger::bears_out(const WriteRecord& write, const client::WriteResult& result) const {
  if (result.replicas.empty() || result.outcome == client::Outcome::NotWritten) return true;
  return std::any_of(seen_.rbegin(), seen_.rend(), [&](const auto& one) {
    auto [earlier, later] = groups_of(one.second, write.key);
    if (!one.second.layout->hands_over) later = earlier;
    std::vector<NodeId> all = later.nodes;
    for (const NodeId& node : earlier.nodes) {
      if (std::ranges::count(later.nodes, node) == 0) all.push_back(node);
    }
    const auto is_named = [](const NodeId& node, auto& told) { return to_text(node) == told.node; };
    if (!std::equal(all.begin(), all.end(), result.replicas.begin(), result.replicas.end(),
                    is_named))
      return false;
    if (write.level == "any") return true;
    const std::size_t dc = write.replicas.dc;
    const auto has_level = [&](const Group& group) {
      return group.spread.is_met(write.level, dc,
                                 group.count([&](auto& node) { return has_acked(node, result); }));
    };
    const bool is_met = has_level(earlier) && has_level(later);
    if (result.outcome != client::Outcome::Ok) return !is_met || has_late_date(result);
    return is_met && result.required == std::max(earlier.spread.required(write.level, dc),
                                                 later.spread.required(write.level, dc));
  });
}

std::vector<NodeId> LayoutLedger::owners(const std::string& key) const {
  return groups_of(seen_.rbegin()->second, key).earlier.nodes;
}

Scopes LayoutLedger::held_by(const std::string& key, const NodeTest& test) const {
  const Group group = groups_of(seen_.rbegin()->second, key).earlier;
  return group.spread.held_by(group.count(test));
}

Scopes LayoutLedger::ever_held_by(const std::string& key, const NodeTest& test) const {
  Scopes out = 0;
  for (auto at = seen_.lower_bound(first_with_data_); at != seen_.end(); ++at) {
    const auto [earlier, later] = groups_of(at->second, key);
    out |= earlier.spread.held_by(earlier.count(test)) | later.spread.held_by(later.count(test));
  }
  return out;
}

Scopes LayoutLedger::held_since_settled(const std::string& key, const NodeTest& test) const {
  Scopes out = 0;
  for (auto at = seen_.rbegin(); at != seen_.rend(); ++at) {
    const auto [earlier, later] = groups_of(at->second, key);
    out |= earlier.spread.held_by(earlier.count(test)) | later.spread.held_by(later.count(test));
    if (is_settled(*at->second.layout)) break;
  }
  return out;
}

std::set<NodeId> LayoutLedger::owners_ever(const std::string& key) const {
  std::set<NodeId> out;
  for (const auto& [version, seen] : seen_) {
    const auto [earlier, later] = groups_of(seen, key);
    out.insert(earlier.nodes.begin(), earlier.nodes.end());
    out.insert(later.nodes.begin(), later.nodes.end());
  }
  return out;
}

bool LayoutLedger::moves_after(const std::string& key, membership::LayoutVersion version) const {
  const auto first = seen_.find(version);
  if (first == seen_.end()) return true;
  const std::vector<NodeId> nodes = groups_of(first->second, key).earlier.nodes;
  return std::any_of(first, seen_.end(), [&](const auto& one) {
    const Groups groups = groups_of(one.second, key);
    return groups.earlier.nodes != nodes || groups.later.nodes != nodes;
  });
}

std::vector<Spread> LayoutLedger::spreads(const membership::Layout& layout,
                                          std::uint32_t keyspace) const {
  const auto [earlier, later] = groups_of(seen_.at(layout.version), keyspace, 0);
  if (earlier.nodes.empty()) return {};
  if (later.nodes.empty()) return {earlier.spread};  // its only centre is lost, and not yet removed
  return {earlier.spread, later.spread};
}

bool LayoutLedger::can_go_on_without(const std::set<NodeId>& absent) const {
  const auto has_most = [&absent](const std::vector<NodeId>& group) {
    return group.empty() || 2 * std::ranges::count_if(group, [&](auto& node) {
                              return absent.contains(node);
                            }) < std::ssize(group);
  };
  const Seen& seen = seen_.rbegin()->second;
  for (const auto& keyspace : seen.layout->keyspaces) {
    const auto before = keyspace.before(), after = keyspace.after();
    const bool moves_dcs =
        before.homes != after.homes || before.factors.dcs() != after.factors.dcs();
    for (const auto& ring : {seen.before, seen.after}) {
      for (const auto& vnode : ring->vnodes()) {
        const auto [earlier, later] = groups_of(seen, keyspace.number, vnode.slot);
        for (std::size_t dc = 0; dc < kMaxDcs; ++dc) {
          if (!moves_dcs && std::ranges::is_permutation(earlier.by_dc[dc], later.by_dc[dc]))
            continue;
          if (!has_most(earlier.by_dc[dc]) || !has_most(later.by_dc[dc])) return false;
        }
      }
    }
  }
  return is_majority(*seen.layout, [&](const NodeId& node) { return !absent.contains(node); });
}

std::string text_of(const membership::Layout& layout) {
  std::string out = "layout " + std::to_string(layout.version.series) + "." +
                    std::to_string(layout.version.number) +
                    (layout.hands_over ? ", hand-over:" : ":");
  for (const auto& member : layout.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (ring.has_left()) continue;
    out += " " + member.record.address;
    if (ring.comes()) out += "(joins)";
    if (ring.goes()) out += ring.is_removed() ? "(lost)" : "(leaves)";
    if (ring.shifts()) out += "(shifts)";
    if (ring.other_rack) out += "(gets a rack)";
    if (!member.missed.empty()) out += "(missed)";
  }
  for (const auto& keyspace : layout.keyspaces) {
    out += " " + keyspace.name + "=" + distribution_text(layout, keyspace.before());
    if (keyspace.later_factor != 0) out += ">" + distribution_text(layout, keyspace.after());
    if (keyspace.is_dropped()) out += "(trash)";
  }
  return out;
}

bool is_settled(const membership::Layout& layout) {
  return !layout.is_changing() &&
         std::ranges::all_of(layout.members, [](auto& member) { return member.missed.empty(); });
}

}  // namespace parley::sim
