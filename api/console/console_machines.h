// What the nodes of each machine have told the console, taken together. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/console/console_facts.h"
#include "api/schema/machine_rows.h"

namespace parley::api {

// The node_address() of the node that has gathered the facts.
std::string own_node_address(const ConsoleFacts& facts);

// A fault that all answering nodes have is listed once. Any other names its node, and no longer
// counts as a cut, since the remaining nodes pass traffic. nullopt: no node has answered.
std::optional<NodeWord> machine_word(const ConsoleFacts& facts, const client::MachineRow& machine);

// One row for each pair of machines.
std::vector<client::HintRow> hints_by_machine(const ConsoleFacts& facts);

}  // namespace parley::api
