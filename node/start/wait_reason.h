// These functions tell people why a node is not ready, as /readyz, the log and the doctor show it.
// A wait that may never end by itself comes with its cure. Pure.
#pragma once

#include <optional>
#include <string>

#include "node/start/start_machine.h"
#include "repair/anti_entropy/comparisons.h"

namespace parley::node {

// `details` come from the part of the node that the state waits for. It is absent in Serving.
std::optional<std::string> wait_reason(const StartMachine& machine, const std::string& details);

// Gives the details of a wait for comparisons. `view` may be null. `obstacle` is empty, or
// tells what else the node may be waiting for (Gossiper::waiting_for()).
std::string describe(const repair::Comparisons& compared, const membership::View* view,
                     const std::string& obstacle);
// These give the details of the states OldDisk and AwaitingRoom.
std::string has_old_disk(const std::string& missing);
std::string lacks_room(std::uint64_t needed_bytes);

// A node at a new address takes requests, but should get no clients before it has heard from a
// majority of the cluster or of its centre. The others may have moved too, and their names lead to
// them only after a while. They may also be lost, so this wait has a timeout.
std::optional<std::string> awaits_majority(const membership::Gossiper& gossiper, Duration uptime,
                                           Duration timeout);

}  // namespace parley::node
