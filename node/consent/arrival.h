// Arrival: when a node that lacks data may take its next step. A decider.
//
//   Joining    It owns nothing yet, and copies the data of the slots that it is to own.
//   Entering   It owns them and does not count yet, and fetches what was written meanwhile. So all
//              the others have to serve: if one does not, a key may have one owner left that
//              counts, and this node steps back at once.
//
// A node that replaces a lost disk, or is an old copy, owns its slots already and needs neither
// step. Why nothing is lost stands in docs/internals/consent.md.
#pragma once

#include <cstdint>

#include "ring/ring.h"

namespace parley::node {

struct Arrival {
  enum class Step : std::uint8_t { Wait, Enter, StepBack, Serve };

  ring::RingStatus status = ring::RingStatus::Normal;
  bool others_serve = false;
  bool has_all = false;  // that its co-owners had when this very step began

  Step next() const {
    if (status == ring::RingStatus::Left) return Step::Wait;  // its join was taken back
    if (status == ring::RingStatus::Joining) {
      return has_all && others_serve ? Step::Enter : Step::Wait;
    }
    if (has_all) return Step::Serve;
    return status == ring::RingStatus::Entering && !others_serve ? Step::StepBack : Step::Wait;
  }
};

}  // namespace parley::node
