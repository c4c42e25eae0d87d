#include "membership/topology/place_poll.h"

#include <algorithm>

#include "membership/layout/names.h"
#include "membership/machine_majority.h"
#include "membership/node_address.h"
#include "membership/placement.h"

namespace parley::membership {

PlacePoll::PlacePoll(const JoinAskReply& shown, const NodeId& member)
    : cluster_(shown.cluster), member_(member) {
  records_.merge(shown.layout.layout);
  for (const NodeRecord& record : shown.nodes) records_.merge(record);
  for (const auto& [node, record] : records_.nodes()) {
    if (!record.ring.has_left()) awaited_.insert(record.peer());
  }
}

// An address may have passed to another node, so an answer counts for whoever gives it.
void PlacePoll::on_answer(const Endpoint& from, const Result<JoinAskReply>& answer) {
  awaited_.erase(from);
  if (!answer || answer->cluster != cluster_ || answer->place == PlaceVerdict::None) return;
  if (answer->nodes.front().node != member_) return;
  // The name may be another member's by now.
  is_seed_behind_ = is_seed_behind_ || answer->layout.version > records_.layout()->version;
  generation_ = std::max(generation_, answer->place_generation);
  if (answer->node == member_) running_boot_ = answer->place_generation;
  if (const NodeRecord* witness = records_.find(answer->node))
    machine_runs_ = machine_runs_ || witness->ring.machine_id() == member().ring.machine_id();
  if (answer->place == PlaceVerdict::Free) {
    see_it_down_.insert(answer->node);
  } else {
    is_seen_up_ = true;
  }
}

Result<Generation> PlacePoll::verdict() const {
  if (const Status down = check_down(); !down) return down.error();
  if (const Status present = check_co_owners(); !present) return present.error();
  if (is_seed_behind_) return Error{ErrorCode::NotReady, "its seed to learn the newest layout"};
  return generation_;
}

Error PlacePoll::still_up() const {
  return {ErrorCode::NotReady,
          described(member_) +
              " to be down, as this empty node has its name and is to take its place (if "
              "this is to be a new member, give it another --name)"};
}

Status PlacePoll::check_down() const {
  if (is_seen_up_) return still_up();
  // A voter's own machine is no witness, as a lone node is none for itself.
  const LayoutMember& lost = *layout().find(member_);
  MachineMajority down;
  for (const LayoutMember& one : records_.layout()->members) {
    const bool is_own =
        lost.votes() && one.record.ring.machine_id() == lost.record.ring.machine_id();
    if (one.votes()) down.add_voter(one.record, !is_own && see_it_down_.contains(one.record.node));
  }
  const std::size_t others = down.machines() - (lost.votes() ? 1 : 0);
  const std::size_t needed = std::clamp<std::size_t>(others, 1, down.needed());
  const std::size_t witnesses = down.in_favour();
  if (witnesses >= needed) return Done{};
  return Error{ErrorCode::NotReady,
               "a majority to see " + described(member_) +
                   " as down, as this empty node is to take its place: it has " +
                   std::to_string(witnesses) + " of the " + std::to_string(needed) +
                   " answers that it needs (if the other members are lost too, " + way_out() + ")"};
}

Status PlacePoll::check_co_owners() const {
  View view;
  view.layout = records_.layout();
  view.keyspaces = view.layout->keyspaces;
  view.ring = records_.ring();
  view.change = records_.change();
  const NodeRecord* absent = absent_co_owner(
      records_.nodes(), member_, [this](const NodeId& node) { return see_it_down_.contains(node); },
      [&view](const NodeId& one, const NodeId& other) { return share_keys(view, one, other); });
  if (absent == nullptr) return Done{};
  return Error{ErrorCode::NotReady,
               described(absent->node) +
                   " to serve, as data may be only on its disk and on the one that this node "
                   "replaces (if it never will, " +
                   way_out() + ")"};
}

std::string PlacePoll::described(const NodeId& node) const {
  const std::string name = name_of(records_.layout()->find(node)->record);
  return "the member " + (name.empty() ? "" : name + " ") + "at " +
         to_text(records_.find(node)->peer());
}

std::string PlacePoll::way_out() const {
  const std::string name = name_of(layout().find(member_)->record);
  return "start this node with --replace " + (name.empty() ? node_address(member()) : name);
}

}  // namespace parley::membership
