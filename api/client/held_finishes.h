// Cap'n Proto sends a Finish for each answer that it has read. In a packet of its own, that Finish
// wakes the node once more for each request. It only lets the node forget the question, so it can
// wait and leave with the next call. A Finish that cancels a call leaves at once.
#pragma once

#include <memory>

#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::client {

// Shorter than TCP's delay of acknowledgements, which would send a packet anyway.
inline constexpr Duration kFinishHeldMost = 25ms;

// Each send() must bring whole messages. Their order stays as it is.
std::unique_ptr<runtime::Connection> with_held_finishes(
    std::unique_ptr<runtime::Connection> connection, runtime::Loop& loop);

}  // namespace parley::client
