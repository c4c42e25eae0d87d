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

// `parley cluster` gives its nodes no names, but it and the console call the one at 127.x.y.4 "n4".
NamedNodes with_local_names(const NamedNodes& nodes) {
  NamedNodes out = nodes;
  for (NamedNode& node : out) {
    if (!node.name.empty() || !begins_machine(node) || !node.address.starts_with("127.")) continue;
    const std::string block = node.address.substr(0, node.address.rfind('.') + 1);
    const std::string name = "n" + node.address.substr(block.size());
    const auto is_beside = [&](const NamedNode& other) {
      return other.address != node.address && other.address.starts_with(block);
    };
    const auto has_name = [&](const NamedNode& other) { return lower_case(other.name) == name; };
    const bool is_local =
        nodes.front().address == nodes.back().address || std::ranges::any_of(nodes, is_beside);
    if (is_local && std::ranges::none_of(nodes, has_name)) node.name = name;
  }
  return out;
}

// It is 4 for "4" and "n4", and 0 for all other words.
std::size_t number_in(const std::string& word) {
  const std::string digits = lower_case(word).substr(lower_case(word).starts_with('n') ? 1 : 0);
  if (digits.size() > 4 || digits.find_first_not_of("0123456789") != std::string::npos) return 0;
  return std::strtoul(digits.c_str(), nullptr, 10);
}

// Once n2 has left, the fourth row is n5, while `parley cluster` still takes 4 for n4.
bool is_row_ambiguous(const NamedNodes& nodes, const NamedNode& machine, std::size_t row) {
  if (const std::size_t own = number_in(machine.name)) return own != row;
  return std::ranges::any_of(nodes, [row](const auto& one) { return number_in(one.name) == row; });
}

Error unknown_node_word(const NamedNodes& nodes, const std::string& word) {
  std::string known;
  std::size_t row = 0;
  for (const std::size_t i : indexes_where(nodes, begins_machine)) {
    const NamedNode& node = nodes[i];
    const std::string called =
        is_row_ambiguous(nodes, node, ++row) ? node.name : std::to_string(row);
    known += (known.empty() ? "" : ", ") + (called.empty() ? "" : called + " = ") + node.address;
    if (!node.dc.empty()) known += " in " + node.dc;
  }
  return invalid("there is no node '" + word + "'; there are: " + known);
}

Result<NodeIndexes> find_by_row(const NamedNodes& nodes, const std::string& word) {
  const NodeIndexes rows = indexes_where(nodes, begins_machine);
  const std::size_t row = number_in(word);
  // Where nodes are called n1, n2 and so on, such a word is never a row.
  const bool is_name =
      word != std::to_string(row) && std::ranges::any_of(nodes, number_in, &NamedNode::name);
  if (row == 0 || row > rows.size() || is_name) return NodeIndexes{};
  const NamedNode& machine = nodes[rows[row - 1]];
  if (!is_row_ambiguous(nodes, machine, row)) return machine_around(nodes, rows[row - 1]);
  return invalid("'" + word + "' is ambiguous, since row " + word + " of the status is " +
                 (machine.name.empty() ? machine.address : machine.name) +
                 ": give the node's name or address");
}

// Empty: it is neither.
Result<NodeIndexes> find_by_name_or_row(const NamedNodes& nodes, const std::string& word) {
  const NodeIndexes named =
      indexes_where(nodes, [wanted = lower_case(word)](const NamedNode& node) {
        return !node.name.empty() &&
               (lower_case(node.name) == wanted ||
                (!node.dc.empty() && lower_case(node.dc + "/" + node.name) == wanted));
      });
  if (named.empty()) return find_by_row(nodes, word);
  const NamedNode& first = nodes[named.front()];
  if (named.size() == 1)
    return begins_machine(first) ? machine_around(nodes, named.front()) : named;
  if (first.dc == nodes[named.back()].dc) return invalid("'" + word + "' is more than one node");
  return invalid("several data centres have a node '" + word + "': say which, as in " + first.dc +
                 "/" + first.name);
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
  const NamedNodes as_shown = with_local_names(nodes);
  std::set<std::size_t> all;
  for (const std::string& word : split(words, ", \t")) {
    const auto found = find_by_word(as_shown, word);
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
