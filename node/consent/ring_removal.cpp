#include "node/consent/ring_removal.h"

#include <algorithm>
#include <utility>

#include "membership/consent/removal_steps.h"
#include "membership/consent/steps.h"

namespace parley::node {
namespace {

constexpr Duration kRemovalLook = 200ms;
// Whoever is asked how far it is has to find out, and may as well go on with it.
constexpr Duration kAskedLately = 10s;
constexpr Duration kAgreeMost = 1s;
constexpr Duration kAgreePoll = 20ms;

const ring::Change* removal_in(const membership::ViewPtr& view) {
  const bool removes = view && !view->layout && view->change && view->change->is_removal();
  return removes ? view->change.get() : nullptr;
}

}  // namespace

void RingRemoval::view_changed() {
  if (removal_in(world_.gossiper.view()) != nullptr && !timer_.pending()) look();
}

void RingRemoval::look() {
  const auto view = world_.gossiper.view();
  const ring::Change* removal = removal_in(view);
  if (removal == nullptr) return timer_.cancel();
  timer_.after(kRemovalLook, [this] { look(); });
  const bool is_asked = asked_ && world_.loop.now() - *asked_ < kAskedLately;
  if (!is_asked && membership::remover_of(*view, removal->node()) != view->self) return;
  world_.takers.ask();
  step(*view);
}

void RingRemoval::step(const membership::View& view) {
  const NodeId lost = view.change->node();
  const membership::Member* member = view.find(lost);
  if (member == nullptr || !membership::may_lead_removal(view)) return;
  membership::RemovalSeen seen;
  seen.status = member->record.ring.status;
  seen.is_up = member->is_up();
  seen.others_are_up = membership::remaining_are_up(view);
  seen.others_have_all = world_.takers.have_all();
  const auto next = membership::next_step(seen);
  if (!next) return;
  const bool is_last = *next == ring::RingStatus::Removed;
  world_.log.info(is_last ? "removal.ended" : "removal.drops",
                  {{"node", lost}, {"address", member->record.address}});
  world_.gossiper.consent().go_on_removing(lost, *next);
}

void RingRemoval::heed(const std::vector<NodeId>& lost, client::RingWord word, Heeded done) {
  asked_ = world_.loop.now();
  if (word == client::RingWord::TellRemoval) return done(state(lost));
  if (word == client::RingWord::Keep) {
    // Another member may have begun the removal, and this one not have heard of it yet.
    const bool is_known = removal_in(world_.gossiper.view()) != nullptr;
    const Instant from = world_.loop.now() + (is_known ? Duration{0} : kAgreeMost);
    return answer_when_agreed(lost, from, std::move(done));
  }
  world_.gossiper.consent().remove_members(
      lost, word == client::RingWord::Recover,
      lifetime_.guard([this, lost, done = std::move(done)](const Status& begun) {
        if (!begun.ok()) return done(begun.error());
        for (const NodeId& node : lost) world_.log.info("removal.begun", {{"node", node}});
        answer(lost, done);
      }));
}

// When a crash does not change it any more.
void RingRemoval::answer(const std::vector<NodeId>& lost, Heeded done) {
  world_.gossiper.consent().when_saved(
      lifetime_.guard([this, lost, done = std::move(done)] { done(state(lost)); }));
}

// Another member may just have taken the step after which it is too late.
void RingRemoval::answer_when_agreed(const std::vector<NodeId>& lost, Instant from, Heeded done) {
  const auto view = world_.gossiper.view();
  for (const NodeId& node : lost) {
    const membership::Member* member = view ? view->find(node) : nullptr;
    if (member != nullptr && !member->record.ring.is_out()) continue;
    const std::string who = member == nullptr ? to_text(node) : member->record.address;
    return done(Error{ErrorCode::Refused,
                      "it is too late for " + who + ": the others own its data" +
                          (lost.size() == 1 ? "" : ". To keep the others, name them alone")});
  }
  for (const NodeId& node : lost) {
    world_.gossiper.consent().go_on_removing(node, ring::RingStatus::Normal);
  }
  const Instant now = world_.loop.now();
  if (now >= from && world_.gossiper.views_agree()) return answer(lost, std::move(done));
  if (now >= from + kAgreeMost) {
    return done(
        Error{ErrorCode::Unknown, "the nodes do not agree yet whether it stays: ask again"});
  }
  world_.loop.start_timer(world_.loop.now() + kAgreePoll,
                          lifetime_.guard([this, lost, from, done = std::move(done)] {
                            answer_when_agreed(lost, from, done);
                          }));
}

std::string RingRemoval::state(const std::vector<NodeId>& lost) const {
  const auto view = world_.gossiper.view();
  const ring::Change* removal = removal_in(view);
  const auto is_next = [removal](const NodeId& node) {
    return removal != nullptr && node == removal->node();
  };
  if (std::any_of(lost.begin(), lost.end(), is_next)) return world_.takers.state();
  const bool waits =
      view != nullptr && std::any_of(lost.begin(), lost.end(), [&view](const NodeId& node) {
        const auto* member = view->find(node);
        return member != nullptr && member->record.ring.is_removed();
      });
  return waits ? "another change ends first" : "";
}

}  // namespace parley::node
