#include "node/consent/own_change.h"

#include <algorithm>
#include <utility>
#include "membership/consent/steps.h"

namespace parley::node {
namespace {

using ring::RingStatus;

constexpr Duration kChangeLook = 200ms;
constexpr Duration kGoodbyeMost = 10s;

}  // namespace

OwnChange::OwnChange(OwnChangeWorld world) : world_(std::move(world)), timer_(world_.loop) {}

bool OwnChange::joins() const {
  const RingStatus status = world_.gossiper.ring_status();
  return status == RingStatus::Joining || status == RingStatus::Entering;
}

bool OwnChange::leaves() const {
  const RingStatus status = world_.gossiper.ring_status();
  return status == RingStatus::Leaving || status == RingStatus::Emptying ||
         status == RingStatus::Left;
}

bool OwnChange::shifts() const {
  const RingStatus status = world_.gossiper.ring_status();
  return status == RingStatus::Shifting || status == RingStatus::Shifted;
}

void OwnChange::heed(const client::RingOrder& order, Heeded done) {
  const auto view = world_.gossiper.view();
  if (!view &&
      (!leaves() || order.word == client::RingWord::Stay || order.word == client::RingWord::Undo))
    return done(Error{ErrorCode::NotReady, "the node is starting", 500});
  if (order.word == client::RingWord::Leave && !leaves()) return begin(order, std::move(done));
  if (order.word == client::RingWord::Shift) {
    const auto* self = view ? view->find(view->self) : nullptr;
    const bool has_it =  // or will have it
        self != nullptr && ring::has_wish(self->record.ring, {order.rack, order.vnodes});
    if (!has_it) return begin(order, std::move(done));
  }
  if (order.word == client::RingWord::Undo) return undo(std::move(done));
  if (order.word == client::RingWord::Stay && leaves()) return stay(std::move(done));
  if (order.word == client::RingWord::Stay && shifts()) {
    return done(
        Error{ErrorCode::Refused, "it does not leave: parley topology abort ends its change"});
  }
  done(state());
}

// Whoever asks has seen a change, which may be over by now.
void OwnChange::undo(Heeded done) {
  if (joins()) return begin({client::RingWord::Leave, {}, {}}, std::move(done));
  if (leaves() || shifts()) return stay(std::move(done));
  done(Error{ErrorCode::Refused, "its change is over already"});
}

void OwnChange::stay(Heeded done) {
  if (!world_.gossiper.consent().may_stay()) {
    return done(Error{ErrorCode::Refused, "it is too late: the others own its data"});
  }
  world_.gossiper.consent().stay_on_ring();
  world_.log.info("node.stays");
  answer(std::move(done));
}

void OwnChange::answer(Heeded done) {
  world_.gossiper.consent().when_saved(
      lifetime_.guard([this, done = std::move(done)] { done(state()); }));
}

void OwnChange::begin(const client::RingOrder& order, Heeded done) {
  const bool is_leave = order.word == client::RingWord::Leave;
  auto begun = lifetime_.guard([this, is_leave, done = std::move(done)](const Status& outcome) {
    if (!outcome.ok()) return done(outcome.error());
    world_.log.info(is_leave ? "node.leaves" : "node.shifts",
                    {{"advice", "parley topology abort ends it"}});
    look();
    answer(done);
  });
  if (is_leave) return world_.gossiper.consent().leave_ring(std::move(begun));
  world_.gossiper.consent().shift_on_ring({order.rack, order.vnodes}, std::move(begun));
}

std::string OwnChange::state() const {
  if (!leaves() && !shifts()) return {};
  if (world_.gossiper.ring_status() == RingStatus::Left) return "it has left";
  const auto view = world_.gossiper.view();
  if (view && view->change && view->change->node() != view->self) {
    return "another node is removed first";
  }
  const bool empties = world_.gossiper.ring_status() == RingStatus::Emptying;
  if (empties && world_.takers.have_all()) {
    std::vector<NodeId> targets;
    for (const auto& [target, totals] : world_.hints.totals()) {
      if (totals.hints > 0) targets.push_back(target);
    }
    if (targets.empty()) return "it waits for the last writes";
    return "it delivers the hints that it keeps for others" + world_.takers.full_disks(targets);
  }
  return world_.takers.state();
}

bool OwnChange::holds_hints() const {
  const auto& totals = world_.hints.totals();
  return std::any_of(totals.begin(), totals.end(),
                     [](const auto& one) { return one.second.hints > 0; });
}

void OwnChange::view_changed() {
  if ((leaves() || shifts()) && !timer_.pending()) look();
}

void OwnChange::look() {
  const auto view = world_.gossiper.view();
  if ((!leaves() && !shifts()) || (view && view->layout)) {
    closed_ = false;  // it stays after all, or has what was asked for
    return timer_.cancel();
  }
  timer_.after(kChangeLook, [this] { look(); });
  if (world_.gossiper.ring_status() == RingStatus::Left) return say_goodbye();
  world_.takers.ask();
  step();
}

void OwnChange::step() {
  const auto view = world_.gossiper.view();
  if (!view || !view->change || view->change->node() != view->self) return;
  const bool is_shift = shifts();
  Departure::Seen seen;
  seen.status = world_.gossiper.ring_status();
  seen.others_serve = view->others_serve();
  seen.others_have_all = world_.takers.have_all();
  seen.holds_hints = !is_shift && holds_hints();
  seen.may_stay = world_.gossiper.consent().may_step_back();
  closed_ = closed_ && seen.status == RingStatus::Emptying;
  seen.is_closed = is_shift || (closed_ && !world_.has_writes());
  switch (departure_.next(world_.loop.now(), seen)) {
    case Departure::Step::Wait: return;
    case Departure::Step::HandOver:
      world_.log.info(is_shift ? "node.hands_over" : "node.empties");
      return world_.gossiper.consent().hand_over();
    case Departure::Step::StepBack:
      world_.log.warn("node.steps_back", {{"state", state()}});
      return world_.gossiper.consent().step_back();
    case Departure::Step::Close: closed_ = true; return;
    case Departure::Step::End: return world_.gossiper.consent().end_change();
  }
}

// One that knows it is enough, as members tell each other; but whoever asks any of them soon wants
// to hear it.
void OwnChange::say_goodbye() {
  if (!left_at_) left_at_ = world_.loop.now();
  const bool all = world_.gossiper.views_agree();
  if (!is_heard() || (!all && world_.loop.now() - *left_at_ < kGoodbyeMost)) return;
  timer_.cancel();
  world_.log.info("node.left");
  world_.left();
}

bool OwnChange::is_heard() const {
  const auto view = world_.gossiper.view();
  const auto rows = world_.gossiper.gossip();
  return view && std::any_of(rows.begin(), rows.end(), [&view](const auto& row) {
           return row.member.record.node != view->self && row.view_digest == view->view_digest;
         });
}

}  // namespace parley::node
