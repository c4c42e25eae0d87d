#include "tests/sim/truth/layout_ledger.h"

#include <algorithm>
#include <utility>

#include "membership/layout/ring_edits.h"

namespace parley::sim {
namespace {

bool has_level(const std::vector<NodeId>& group, const std::string& level,
               const client::WriteResult& result) {
  std::size_t acks = 0;
  for (const NodeId& node : group) {
    const std::string id = to_text(node);
    for (const auto& replica : result.replicas) {
      if (replica.node == id && (replica.state == "durable" || replica.state == "memory")) ++acks;
    }
  }
  return acks >= replicas_asked(level, group.size());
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
  return 2 * std::ssize(counted) > voters || std::ssize(all) == voters;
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
    return {seen.before->preference_list(slot, one.factor_before()),
            seen.after->preference_list(slot, one.factor_after())};
  }
  return {};
}

bool LayoutLedger::bears_out(const WriteRecord& write, const client::WriteResult& result) const {
  if (result.replicas.empty() || result.outcome == client::Outcome::NotWritten) return true;
  return std::any_of(seen_.rbegin(), seen_.rend(), [&](const auto& one) {
    auto [earlier, later] = groups_of(one.second, write.key);
    if (!one.second.layout->hands_over) later = earlier;
    std::vector<NodeId> all = later;
    for (const NodeId& node : earlier) {
      if (std::ranges::count(later, node) == 0) all.push_back(node);
    }
    const auto is_named = [](const NodeId& node, auto& told) { return to_text(node) == told.node; };
    if (!std::equal(all.begin(), all.end(), result.replicas.begin(), result.replicas.end(),
                    is_named))
      return false;
    if (write.level == "any") return true;
    const bool is_met =
        has_level(earlier, write.level, result) && has_level(later, write.level, result);
    if (result.outcome != client::Outcome::Ok) return !is_met;
    return is_met &&
           result.required == replicas_asked(write.level, std::max(earlier.size(), later.size()));
  });
}

std::vector<NodeId> LayoutLedger::owners(const std::string& key) const {
  return groups_of(seen_.rbegin()->second, key).earlier;
}

std::set<NodeId> LayoutLedger::owners_ever(const std::string& key, std::size_t max_owners) const {
  std::set<NodeId> out;
  for (const auto& [version, seen] : seen_) {
    const auto [earlier, later] = groups_of(seen, key);
    if (earlier.size() <= max_owners) out.insert(earlier.begin(), earlier.end());
    if (later.size() <= max_owners) out.insert(later.begin(), later.end());
  }
  return out;
}

bool LayoutLedger::can_go_on_without(const std::set<NodeId>& absent) const {
  const auto has_most = [&absent](const std::vector<NodeId>& group) {
    return 2 * std::ranges::count_if(group, [&](auto& node) { return absent.contains(node); }) <
           std::ssize(group);
  };
  const Seen& seen = seen_.rbegin()->second;
  std::vector<NodeId> voters;
  for (const auto& member : seen.layout->members) {
    if (member.votes()) voters.push_back(member.record.node);
  }
  for (const auto& keyspace : seen.layout->keyspaces) {
    for (const auto& ring : {seen.before, seen.after}) {
      for (const auto& vnode : ring->vnodes()) {
        const auto [earlier, later] = groups_of(seen, keyspace.number, vnode.slot);
        if (std::ranges::is_permutation(earlier, later)) continue;
        if (!has_most(earlier) || !has_most(later)) return false;
      }
    }
  }
  return has_most(voters);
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
    out += " " + keyspace.name + "=" + std::to_string(keyspace.factor_before());
    if (keyspace.later_factor != 0) out += ">" + std::to_string(keyspace.later_factor);
    if (keyspace.is_dropped()) out += "(trash)";
  }
  return out;
}

bool is_settled(const membership::Layout& layout) {
  return !layout.is_changing() &&
         std::ranges::all_of(layout.members, [](auto& member) { return member.missed.empty(); });
}

}  // namespace parley::sim
