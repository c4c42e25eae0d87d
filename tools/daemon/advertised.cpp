#include "tools/daemon/advertised.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/address.h"
#include "runtime/own_address.h"

namespace parley::daemon {
namespace {

constexpr Duration kAgainAfter = 1s;

// In a cluster that is just being made a node's own name may come a little later than the node.
Result<runtime::Addresses> look_up_patiently(const std::string& name,
                                             const runtime::LookUp& look_up, Duration patience,
                                             const Logger& log) {
  const auto until = std::chrono::steady_clock::now() + patience;
  for (bool first = true;; first = false) {
    auto found = look_up(name);
    if (found.ok() || std::chrono::steady_clock::now() >= until) return found;
    if (first) {
      log.warn("advertise.unresolved", {{"name", name}, {"reason", found.error().message}});
    }
    std::this_thread::sleep_for(std::min(kAgainAfter, patience));
  }
}

bool is_v6(const std::string& address) { return address.find(':') != std::string::npos; }

}  // namespace

Status settle_advertised(node::NodeConfig& node, const Logger& log, const runtime::LookUp& look_up,
                         Duration patience) {
  if (is_wildcard_address(node.listen)) node.machine_addresses = runtime::machine_addresses();
  if (!node.advertise && !is_wildcard_address(node.listen)) return Done{};
  if (!node.advertise) {
    const auto only = runtime::only_address(node.machine_addresses, node.listen);
    if (!only)
      return Error{ErrorCode::InvalidArgument,
                   "--listen " + node.listen + ": " + only.error().message};
    node.advertise = Endpoint{*only, node.peer_port};
    log.info("advertise.found", {{"address", *only}, {"listen", node.listen}});
    return Done{};
  }
  const std::string name = node.advertise->address;
  if (is_numeric_address(name)) return Done{};
  const auto found = look_up_patiently(name, look_up, patience, log);
  if (!found) return Error{ErrorCode::InvalidArgument, "--advertise: " + found.error().message};
  // Hosts files often give a machine's own name a loopback address, which is another machine's own.
  const bool local = is_loopback_address(node.listen);
  const auto fits = std::find_if(found->begin(), found->end(), [&](const std::string& address) {
    return (node.listen == "::" || is_v6(address) == is_v6(node.listen)) &&
           (local || !is_loopback_address(address));
  });
  if (fits == found->end()) {
    return Error{ErrorCode::InvalidArgument,
                 "--advertise: '" + name + "' is " + found->front() +
                     " here, where others do not reach this node: give its address"};
  }
  node.advertise->address = *fits;
  log.info("advertise.resolved", {{"name", name}, {"address", *fits}});
  return Done{};
}

}  // namespace parley::daemon
