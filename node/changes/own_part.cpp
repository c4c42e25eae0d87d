#include "node/changes/own_part.h"

#include <algorithm>

#include "membership/peer_calls.h"
#include "membership/placement.h"

namespace parley::node {
namespace {

using membership::Layout;
using membership::View;
using ring::RingStatus;

constexpr Duration kLookInterval = 200ms;

}  // namespace

OwnPart::OwnPart(const ChangeWorld& world) : world_(world), steps_(world), timer_(world.loop) {
  handlers_.serve(membership::kPeerProgress, std::bind_front(&OwnPart::progress, this));
}

void OwnPart::view_changed() {
  const auto view = world_.view();
  if (view == nullptr) return;
  const RingStatus before = std::exchange(status_, view->find(view->self)->record.ring.status);
  if (before != status_) log_step(before);
  if (status_ != RingStatus::Joining)
    witnesses_.reset();
  else if (!witnesses_)
    witnesses_.emplace(world_);
  // Writes that began before may still leave a hint.
  if (before != status_ && status_ == RingStatus::Emptying) world_.rpc.fence().renew_token();
  if (!timer_.pending()) look();
}

void OwnPart::log_step(RingStatus before) const {
  const Logger& log = world_.log;
  switch (status_) {
    case RingStatus::Entering: return log.info("node.enters_ring", {{"node", world_.view()->self}});
    case RingStatus::Emptying: return log.info("node.empties");
    case RingStatus::Shifted: return log.info("node.hands_over");
    case RingStatus::Joining:
    case RingStatus::Leaving:
    case RingStatus::Shifting:
      if (before != RingStatus::Normal)
        log.warn("node.steps_back", {{"state", blocked_by(*world_.view())}});
      return;
    default: return;
  }
}

Result<membership::Progress> OwnPart::progress(const membership::ProgressRequest& request) {
  const auto view = world_.view();
  // Another process with this node's id may still make quorums under an earlier layout.
  if (view == nullptr || world_.gossiper.may_run_twice())
    return Error{ErrorCode::NotReady, "this node does not serve yet", 500};
  if (stage_of(*view) != request.stage || !view->ring_saved)
    return Error{ErrorCode::WrongRing, "this node has saved another layout"};
  if (witnesses_ && !witnesses_->have_confirmed(*view))
    return Error{ErrorCode::NotReady, "the others have not reached this node yet", 500};
  membership::Progress own{world_.data.sources(request.is_awaited)};
  own.is_whole = view->find(view->self)->record.serves && !world_.data.has_damage();
  own.is_full = world_.data.is_full();
  own.holds_hints = status_ == RingStatus::Emptying &&
                    (world_.rpc.fence().has_earlier_work() || world_.data.holds_hints(*view));
  own.reaches_lost = std::ranges::any_of(view->members, [](const auto& member) {
    return member.record.ring.is_removed() && member.is_up();
  });
  return own;
}

void OwnPart::look() {
  const auto view = world_.view();
  if (view == nullptr) return;
  const membership::LayoutMember& own = *view->layout->find(view->self);
  if (own.record.ring.has_left()) {
    say_goodbye();
  } else if (own.record.ring.is_removed()) {
    steps_.propose(*view, [self = view->self](Layout& layout) { object_to_removal(layout, self); });
  } else if (!own.missed.empty()) {
    catch_up(*view, own.missed);
  } else if (!witnesses_ || !is_present(*view, view->self) || witnesses_->have_confirmed(*view)) {
    return;
  }
  timer_.after(kLookInterval, [this] { look(); });
}

void OwnPart::catch_up(const View& view, const membership::Missed& missed) {
  const auto own = progress({stage_of(view), !missed.gained.empty()});
  if (!own || hands_over(view)) return;
  const bool has_fetched = !missed.gained.empty() && has_fetched_missed(view, *own);
  const bool has_given =
      !missed.lost.empty() && view.change == nullptr && !world_.data.hurry_cleanup();
  if (!has_fetched && !has_given) return;
  steps_.propose(view, [self = view.self, has_fetched, has_given](Layout& layout) {
    membership::Missed& left = layout.find(self)->missed;
    if (has_fetched) left.gained = {};
    if (has_given) left.lost = {};
  });
}

// Until most of the others have this layout, they may need this node's vote to learn of it.
void OwnPart::say_goodbye() {
  if (std::exchange(says_goodbye_, true)) return;
  world_.gossiper.layouts().spread(lifetime_.guard([this](bool is_known) {
    says_goodbye_ = is_known;
    if (!is_known) return;
    world_.log.info("node.left");
    world_.left();
  }));
}

}  // namespace parley::node
