#include "tools/cli/verbs/named_nodes.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "api/schema/machine_rows.h"
#include "base/address.h"
#include "base/split.h"
#include "base/text.h"

namespace parley::cli {
namespace {

constexpr std::size_t kMinIdDigits = 4;

template <typename Test>
NodeIndexes indexes_where(const NamedNodes& nodes, Test test) {
  NodeIndexes found;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (test(nodes[i])) found.push_back(i);
  }
  return found;
}

bool begins_machine(const NamedNode& node) { return node.seat <= 1; }

Error unknown_node_word(const NamedNodes& nodes, const std::string& word) {
  std::string known;
  std::size_t row = 0;
  for (const std::size_t i : indexes_where(nodes, begins_machine)) {
    known += (known.empty() ? "" : ", ") + std::to_string(++row) + " = " + nodes[i].address;
    if (!nodes[i].dc.empty()) known += " in " + nodes[i].dc;
  }
  return invalid("there is no node '" + word + "'; there are: " + known);
}

// Empty: it is neither.
Result<NodeIndexes> find_by_name_or_row(const NamedNodes& nodes, const std::string& word) {
  const NodeIndexes named =
      indexes_where(nodes, [wanted = lower_case(word)](const NamedNode& node) {
        return !node.name.empty() &&
               (lower_case(node.name) == wanted ||
                (!node.dc.empty() && lower_case(node.dc + "/" + node.name) == wanted));
      });
  if (!named.empty()) {
    const NamedNode& first = nodes[named.front()];
    if (first.dc == nodes[named.back()].dc)
      return begins_machine(first) ? machine_around(nodes, named.front()) : named;
    return invalid("several data centres have a node '" + word + "': say which, as in " + first.dc +
                   "/" + first.name);
  }
  const std::string digits = word.starts_with('n') ? word.substr(1) : word;
  if (digits.size() > 4 || digits.find_first_not_of("0123456789") != std::string::npos)
    return NodeIndexes{};
  const NodeIndexes rows = indexes_where(nodes, begins_machine);
  const auto row = std::strtoul(digits.c_str(), nullptr, 10);
  return row >= 1 && row <= rows.size() ? machine_around(nodes, rows[row - 1]) : NodeIndexes{};
}

Result<NodeIndexes> find_by_word(const NamedNodes& nodes, const std::string& word) {
  if (auto named = find_by_name_or_row(nodes, word); !named || !named->empty()) return named;
  if (const auto dot = word.rfind('.'); dot != std::string::npos) {
    const auto machine = find_by_name_or_row(nodes, word.substr(0, dot));
    if (!machine) return machine.error();
    for (const std::size_t i : *machine) {
      if (std::to_string(std::max(nodes[i].seat, 1U)) == word.substr(dot + 1))
        return NodeIndexes{i};
    }
  }
  const std::string address = canonical_address(word).value_or(word);
  const NodeIndexes found = indexes_where(nodes, [&](const NamedNode& node) {
    return (begins_machine(node) && node.address == address) ||
           parse_endpoint(word) == Endpoint{node.address, node.peer_port} ||
           (word.size() >= kMinIdDigits && node.node.starts_with(word));
  });
  if (found.empty()) return unknown_node_word(nodes, word);
  if (found.size() > 1) return invalid("'" + word + "' is more than one node");
  return nodes[found.front()].address == address ? machine_around(nodes, found.front()) : found;
}

}  // namespace

std::string NamedNode::label() const {
  return begins_machine(*this) ? address : to_text(Endpoint{address, peer_port});
}

NamedNodes nodes_of(const client::ClusterStatus& status) {
  NamedNodes nodes;
  for (const client::MachineRow& machine : client::machines_of(status)) {
    for (const client::StatusRow* row : machine.nodes) {
      nodes.push_back({row->address, row->node, row->client_port, row->name,
                       status.dcs.empty() ? "" : row->dc, row->seat, row->peer_port});
    }
  }
  return nodes;
}

NodeIndexes machine_around(const NamedNodes& nodes, std::size_t index) {
  while (index > 0 && !begins_machine(nodes[index])) --index;
  NodeIndexes all = {index};
  for (++index; index < nodes.size() && !begins_machine(nodes[index]); ++index)
    all.push_back(index);
  return all;
}

Result<NodeIndexes> find_nodes(const NamedNodes& nodes, const std::string& words) {
  std::set<std::size_t> all;
  for (const std::string& word : split(words, ", \t")) {
    const auto found = find_by_word(nodes, word);
    const auto is_in_group = [&word](const NamedNode& node) {
      return word == "all" || lower_case(node.dc) == lower_case(word);
    };
    const NodeIndexes named = found ? *found : indexes_where(nodes, is_in_group);
    if (named.empty()) return found.error();
    all.insert(named.begin(), named.end());
  }
  if (all.empty()) return invalid("a node is wanted");
  return NodeIndexes(all.begin(), all.end());
}

}  // namespace parley::cli
