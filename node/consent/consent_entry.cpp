#include "node/consent/consent_entry.h"

#include "membership/consent/steps.h"
#include "node/consent/arrival.h"

namespace parley::node {
namespace {

constexpr Duration kRingPoll = 200ms;

}  // namespace

void ConsentEntry::advance(bool has_all) {
  if (stopping_) return;
  const auto view = world_.gossiper.view();
  // Under a layout it serves first, and then the change goes on.
  if (view && view->layout && has_all) return end();
  const Arrival arrival{world_.gossiper.ring_status(), view && view->others_serve(), has_all};
  switch (arrival.next()) {
    case Arrival::Step::Wait: return look_again(has_all);
    case Arrival::Step::Enter: return enter();
    case Arrival::Step::StepBack: return step_back();
    case Arrival::Step::Serve: return end();
  }
}

// What was copied counts for the present step only.
void ConsentEntry::look_again(bool has_all) {
  ring_timer_.after(kRingPoll, [this, has_all, status = world_.gossiper.ring_status()] {
    if (world_.gossiper.ring_status() == status) advance(has_all);
  });
}

void ConsentEntry::enter() {
  world_.gossiper.consent().enter_ring();
  if (world_.gossiper.ring_status() != ring::RingStatus::Entering) return look_again(true);
  world_.log.info("node.enters_ring", {{"node", world_.self}});
  world_.await_copies();
  look_again(false);
}

void ConsentEntry::step_back() {
  world_.gossiper.consent().step_back();
  world_.log.warn("node.steps_back", {{"node", world_.self}, {"state", world_.state()}});
  world_.await_copies();
}

void ConsentEntry::end() {
  ring_timer_.cancel();  // from here on nothing is missing, whoever goes away
  has_ended_ = true;
  world_.end();
}

void ConsentEntry::stop() {
  stopping_ = true;
  const bool enters = world_.gossiper.ring_status() == ring::RingStatus::Entering;
  if (enters && !has_ended_) world_.gossiper.consent().step_back();
}

}  // namespace parley::node
