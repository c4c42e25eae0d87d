// Departure: when a node that leaves the cluster for good, or shifts on the ring, may take its next
// step. A decider.
//
//   Leaving    It owns its slots and counts. The nodes that gain them copy their data.
//   Emptying   The others own its slots. Those that gained some do not count yet, and fetch what
//              was written meanwhile. So all the others have to serve: if one does not, a key may
//              have one owner left that counts, and this node steps back at once.
//   Left       The others have all that it had, and count. It ends.
//
// One that shifts is Shifting, Shifted and Normal: it gives away some slots or gains some, and goes
// on. Why nothing is lost stands in docs/internals/consent.md.
#pragma once

#include <optional>

#include "base/units.h"
#include "ring/ring.h"

namespace parley::node {

class Departure {
 public:
  // Those that gain slots may be unable to: a disk is full, or two nodes do not reach each other.
  static constexpr Duration kEmptyingMost = 30s;
  static constexpr Duration kRest = 30s;  // before it is tried again
  enum class Step : std::uint8_t {
    Wait,
    HandOver,
    StepBack,
    Close,  // keep no more hints, which would go with this node
    End,
  };
  struct Seen {
    ring::RingStatus status = ring::RingStatus::Normal;  // of the node that leaves or shifts
    bool others_serve = false;
    bool others_have_all = false;  // that they need of this very step
    bool holds_hints = false;      // for others
    bool may_stay = true;          // the step was not about to end in an earlier life
    // Since Close, and no write is left that may store something here; one that shifts serves on.
    bool is_closed = false;
  };
  Step next(Instant now, const Seen& seen);

 private:
  std::optional<Instant> made_since_;
  Instant rests_until_{};
};

}  // namespace parley::node
