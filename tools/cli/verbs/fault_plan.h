// From an operator's words to what each node is told: "fault partition 1,2 / 3,4,5". Pure.
#pragma once

#include <string>
#include <vector>

#include "api/client.h"
#include "base/result.h"
#include "base/units.h"
#include "tools/cli/verbs/named_nodes.h"

namespace parley::cli {

enum class FaultKind : std::uint8_t {
  Partition,
  OneWay,
  Drop,
  Delay,
  Duplicate,
  Reorder,
  Corrupt,
  Limit,
  SlowDisk,
  Skew,
  Pause
};

struct FaultWords {
  FaultKind kind = FaultKind::Partition;
  std::string verb;                // for messages, and for the note of the fault
  std::vector<std::string> words;  // after the verb
  std::string traffic = "all";
  Duration lasts{0}, jitter{0};
  bool one_way = false, behind = false;
};

struct FaultOrder {
  std::size_t node = 0;  // place in the list of nodes
  client::FaultSpec spec;
};

// One order for each node concerned and each of its faults. InvalidArgument says what is wrong
// with the words.
Result<std::vector<FaultOrder>> plan_faults(const FaultWords& words,
                                            const std::vector<NamedNode>& nodes);

}  // namespace parley::cli
