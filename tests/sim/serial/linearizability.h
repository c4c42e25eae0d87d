// Whether the operations on one key can be put in an order that keeps real time and key_spec.h: the
// search of Wing and Gong, which remembers where it has been. Pure.
#pragma once

#include <vector>

#include "tests/sim/serial/key_spec.h"

namespace parley::sim {

struct Linearization {
  enum class Verdict : std::uint8_t { Found, Impossible, GaveUp };
  Verdict verdict = Verdict::Found;
  std::size_t call = 0;  // unless Found: no order that was tried gets past its answer
};

Linearization linearize(const std::vector<KeyOp>& ops, bool last_writer_wins,
                        std::size_t max_states = 200'000);

}  // namespace parley::sim
