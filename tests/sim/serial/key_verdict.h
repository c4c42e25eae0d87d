// The verdict on the history of one serial key. Its calls must have an order, with the allowances
// that key_history.h makes for plain writes. If the key has lost its majority, that holds for the
// history up to the loss, and for the calls after its end. A search that gives up has proved
// nothing, and fails too. Pure.
#pragma once

#include "tests/sim/serial/key_history.h"

namespace parley::sim {

// The violation is `ghost` or `linearizable`, and names no key. An excuse counts once for each key
// for which a short search finds no order without it.
std::optional<Violation> judge_key(const KeyHistory& history, const ClockDoubt& clocks,
                                   const Excuses& excuses, std::size_t max_states = 1'000'000);

}  // namespace parley::sim
