// NodeReport: what a node tells the supervisor of its machine, about once a second. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "membership/machine_seat.h"
#include "membership/view.h"
#include "node/crashing_node.h"

namespace parley::daemon {

// The nodes of a machine are numbered from 1.
using NodeNumber = std::uint32_t;
inline constexpr NodeNumber kFirstNode = 1, kMaxNodes = membership::kMaxSeats;

struct NodeReport {
  Instant at{};
  std::string not_ready = {};  // empty: it serves
  bool has_left = false;       // its cluster, for ever

  // The first node fills these in, once it is a member or waits for the others to join with it.
  std::uint64_t machine = 0;
  bool can_grow = false;              // this machine stays in its cluster
  std::set<NodeNumber> members = {};  // the further nodes in the layout, but for those that go
  std::set<NodeNumber> owners = {};   // those of them that have joined
  bool is_joining = false;            // if its join is aborted, it comes back as another machine

  bool is_replaced = false;  // another process has its id
  bool is_periodic = false;  // its loop runs, and so will report again

  std::vector<node::CrashingNode> crashing = {};  // in the supervisor's own report
  bool operator==(const NodeReport&) const = default;
};

// A report with only the first node's part.
NodeReport describe_machine(const membership::ViewPtr& view);

Bytes encode_report(const NodeReport& report);
std::optional<NodeReport> decode_report(ByteView bytes);

}  // namespace parley::daemon
