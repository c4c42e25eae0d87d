#include "node/consent/departure.h"

namespace parley::node {

using ring::RingStatus;

Departure::Step Departure::next(Instant now, const Seen& seen) {
  const bool begins = seen.status == RingStatus::Leaving || seen.status == RingStatus::Shifting;
  if (seen.status != RingStatus::Emptying && seen.status != RingStatus::Shifted) {
    made_since_.reset();
    const bool ready = seen.others_serve && seen.others_have_all && now >= rests_until_;
    return begins && ready ? Step::HandOver : Step::Wait;
  }
  if (!made_since_) made_since_ = now;
  const bool ends = seen.others_serve && seen.others_have_all && !seen.holds_hints;
  const bool overdue = seen.may_stay && now - *made_since_ >= kEmptyingMost;
  if (ends && (seen.is_closed || !overdue)) return seen.is_closed ? Step::End : Step::Close;
  if (!seen.may_stay) return Step::Wait;
  if (!seen.others_serve) return Step::StepBack;
  if (!overdue) return Step::Wait;
  rests_until_ = now + kRest;
  return Step::StepBack;
}

}  // namespace parley::node
