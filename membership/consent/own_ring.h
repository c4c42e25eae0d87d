// How a node changes its own ring record when it leaves the cluster for good or takes another
// stand, and how its next life goes on with that. Pure; the driver tells each new record.
//
//   Leaving    Emptying   Left     docs/internals/consent.md
//   Shifting   Shifted    Normal   docs/internals/consent.md
//
// The last step is on disk before anybody hears of it, and is never undone: whoever hears of it may
// count on copies that are newer than this node's, or than those of the earlier owners.
#pragma once

#include "ring/ring.h"

namespace parley::membership {

// The record with the next step taken, or the same one if there is none to take.
ring::RingRecord handed_over(ring::RingRecord ring);
// The way back, also of one that joins. `ends`: the disk says already that this step is over.
ring::RingRecord stepped_back(ring::RingRecord ring, bool ends);
ring::RingRecord ended(ring::RingRecord ring);

// May one that leaves or shifts stay as it was?
bool may_stay(const ring::RingRecord& ring, bool ends);

// What the disk says once a step ends, whether or not anybody has heard of it.
ring::RingStatus status_at_end(const ring::RingRecord& ring);

// Of a record that resume() gave: its join was taken back in an earlier life.
bool is_aborted_join(const ring::RingRecord& ring);

struct ResumedRing {
  ring::RingRecord record;
  bool ends = false;
};
// `last`: what the disk says, or the others where they know better. `lacks_data`: this life has to
// rebuild itself.
ResumedRing resume(const ring::RingRecord& last, bool lacks_data);

}  // namespace parley::membership
