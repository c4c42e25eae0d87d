#include "api/console/console_machines.h"

#include <algorithm>
#include <map>

namespace parley::api {
namespace {

using FaultRows = std::vector<client::FaultRow>;

FaultRows merge_faults(std::map<std::uint32_t, FaultRows> by_seat) {
  FaultRows out;
  const FaultRows candidates = by_seat.begin()->second;
  for (const client::FaultRow& fault : candidates) {
    const auto find_in = [&fault](const FaultRows& rows) {
      return std::ranges::find(rows, fault.spec, &client::FaultRow::spec);
    };
    const auto lacks = [&](const auto& node) { return find_in(node.second) == node.second.end(); };
    if (std::ranges::any_of(by_seat, lacks)) continue;
    for (auto& [seat, rows] : by_seat) rows.erase(find_in(rows));
    out.push_back(fault);
  }
  for (auto& [seat, rows] : by_seat) {
    for (client::FaultRow& fault : rows) {
      fault.text += " (node " + std::to_string(seat) + ")";
      fault.spec.cut = false;
      fault.spec.drop = 0;
      out.push_back(std::move(fault));
    }
  }
  return out;
}

}  // namespace

std::string own_node_address(const ConsoleFacts& facts) {
  for (const client::StatusRow& row : facts.status.nodes) {
    if (row.seat != 0 && row.node == facts.self.node) return node_address(row);
  }
  return facts.self.address;
}

std::optional<NodeWord> machine_word(const ConsoleFacts& facts, const client::MachineRow& machine) {
  std::optional<NodeWord> out;
  std::map<std::uint32_t, FaultRows> faults;
  for (const client::StatusRow* node : machine.nodes) {
    const auto found = facts.words.find(node_address(*node));
    if (found == facts.words.end()) continue;
    const NodeWord& word = found->second;
    faults[node->seat] = word.faults.value_or(FaultRows{});
    if (!out) {
      out = word;
      continue;
    }
    client::NodeInfo& sum = out->info;
    sum.hints += word.info.hints;
    sum.uptime_ms = std::max(sum.uptime_ms, word.info.uptime_ms);
    sum.work.insert(sum.work.end(), word.info.work.begin(), word.info.work.end());
  }
  if (out && out->faults) out->faults = merge_faults(std::move(faults));
  return out;
}

std::vector<client::HintRow> hints_by_machine(const ConsoleFacts& facts) {
  if (!shares_machines(facts.status)) return facts.hints.rows;
  std::map<std::string, std::string> machine_at;
  for (const client::StatusRow& row : facts.status.nodes)
    machine_at[node_address(row)] = row.address;
  const auto machine_of = [&machine_at](const std::string& node) {
    return machine_at.emplace(node, node).first->second;
  };
  std::map<std::pair<std::string, std::string>, std::size_t> places;
  std::vector<client::HintRow> out;
  for (const client::HintRow& row : facts.hints.rows) {
    const std::pair ends(machine_of(row.holder), machine_of(row.target));
    const auto [place, is_new] = places.emplace(ends, out.size());
    if (is_new) out.push_back({ends.first, ends.second, ""});
    client::HintRow& sum = out[place->second];
    sum.hints += row.hints;
    sum.sole_hints += row.sole_hints;
    sum.bytes += row.bytes;
    sum.oldest_ms = std::max(sum.oldest_ms, row.oldest_ms);
  }
  return out;
}

}  // namespace parley::api
