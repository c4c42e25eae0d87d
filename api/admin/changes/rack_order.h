// Which rack each member gets when racks are turned on, and what stands against that. Pure.
//
// A member gets the rack that the order names for it, and otherwise the one that it was last
// started with. "default" counts only if the order names it: a node whose flag was forgotten would
// be a rack of its own, and would get a far larger share of the keys.
#pragma once

#include "api/schema/admin_rows.h"
#include "membership/layout/ring_edits.h"

namespace parley::api {

inline bool is_of_racks(client::RingWord word) {
  using client::RingWord;
  return word == RingWord::TellRacks || word == RingWord::EnableRacks ||
         word == RingWord::AbortRacks;
}

bool is_enabling_racks(const membership::View& view);
inline bool has_racks(const membership::View& view) {
  return view.ring->spreads() && !is_enabling_racks(view);
}

// Members without a rack are left out. Errors: InvalidArgument, NotFound.
Result<membership::MemberRacks> racks_of(const membership::View& view,
                                         const client::RingOrder& order);
// Errors: Refused, which names the members, and NotReady.
Status check_racks(const membership::View& view, const membership::MemberRacks& racks);

}  // namespace parley::api
