#include "node/consent/takers.h"

#include <utility>

#include "api/admin/changes/change_report.h"
#include "api/admin/peer_calls.h"
#include "membership/consent/removal_steps.h"

namespace parley::node {
namespace {

constexpr Duration kQuestionTimeout = 2s;

}  // namespace

void Takers::view_changed() {
  const auto view = gossiper_.view();
  if (!view) return;
  // What was said of a step holds no more once another one came between.
  if (!view->change || view->change->id() != change_) {
    has_all_.clear();
    is_full_.clear();
    change_ = 0;
  }
}

api::PeerTaken Takers::taken(std::uint64_t change) const {
  api::PeerTaken out;
  out.has_all = has_taken(change);
  out.is_full = progress_.lacks_room();
  return out;
}

bool Takers::has_taken(std::uint64_t change) const {
  const auto view = gossiper_.view();
  if (!view || !view->change || view->change->id() != change) return false;
  // Whoever reaches a node that the others take for lost is not ready to do without it.
  const bool is_back = view->change->is_removal() && view->is_up(view->change->node());
  if (is_back && !view->change->is_made()) return false;
  // Another process with this node's id may still make quorums with the lost one.
  if (view->change->is_removal() && gossiper_.may_run_twice()) return false;
  return progress_.has_all();
}

std::vector<NodeId> Takers::missing() const {
  const auto view = gossiper_.view();
  std::vector<NodeId> out;
  if (!view || !view->change) return out;
  for (const membership::Member& member : view->members) {
    const NodeId& node = member.record.node;
    const bool gives_all = node == view->change->node() && !view->change->is_shift();
    if (gives_all || !member.record.ring.owns() || member.record.ring.is_removed()) continue;
    const auto said = has_all_.find(node);
    const bool has_all = node == view->self ? has_taken(view->change->id())
                                            : change_ == view->change->id() &&
                                                  said != has_all_.end() && said->second;
    if (!has_all) out.push_back(node);
  }
  return out;
}

bool Takers::have_all() const {
  const auto view = gossiper_.view();
  return view && view->change && missing().empty();
}

std::string Takers::state() const {
  const auto view = gossiper_.view();
  const bool removes = view && view->change && view->change->is_removal();
  if (!view || !(removes ? membership::remaining_are_up(*view) : view->others_serve())) {
    return "it waits until all other nodes serve";
  }
  const bool is_made = view->change && view->change->is_made();
  const auto left = missing();
  if (left.empty() && view->change && view->change->is_shift()) return "all data is copied";
  if (left.empty()) {
    return is_made ? "the others have all its data" : "the others have its data";
  }
  std::string text = is_made ? "the last changes are still to come to " : "data is copied to ";
  for (std::size_t i = 0; i < left.size(); ++i) {
    text += (i == 0 ? "" : ", ") + view->find(left[i])->record.address;
  }
  return text + full_disks(left);
}

bool Takers::is_full(const NodeId& node) const {
  const auto said = is_full_.find(node);
  return said != is_full_.end() && said->second;
}

std::string Takers::full_disks(const std::vector<NodeId>& nodes) const {
  const auto view = gossiper_.view();
  std::vector<std::string> full;
  for (const NodeId& node : nodes) {
    const auto* member = view ? view->find(node) : nullptr;
    if (member == nullptr) continue;
    if (node == view->self ? progress_.lacks_room() : is_full(node))
      full.push_back(member->record.address);
  }
  return api::full_disks_text(full);
}

void Takers::ask() {
  const auto view = gossiper_.view();
  if (!view || !view->change) return;
  const auto before = std::exchange(change_, view->change->id());
  if (before != change_) {
    has_all_.clear();
    calls_.clear();
  }
  // Whoever hears a lost node again takes its word back.
  const bool asks_again = view->change->is_removal() && !view->change->is_made();
  for (const membership::Member& member : view->members) {
    const NodeId node = member.record.node;
    const bool takes_part = view->change->is_removal() ? member.is_up() : member.serves();
    const bool asked = node != view->self && node != view->change->node() && takes_part &&
                       (asks_again || !has_all_[node]);
    if (!asked || calls_.contains(node)) continue;
    calls_[node] = api::kPeerTaken.send(
        rpc_, {member.record.peer(), node, kQuestionTimeout}, change_,
        lifetime_.guard([this, node, change = change_](const Result<api::PeerTaken>& taken) {
          if (change != change_) return;
          // It is still on the stack: it dies in a later turn.
          loop_.post([over = std::make_shared<runtime::CallHandle>(
                          std::exchange(calls_[node], nullptr))] {});
          calls_.erase(node);
          has_all_[node] = taken && taken->has_all;
          is_full_[node] = taken && taken->is_full;
        }));
  }
}

}  // namespace parley::node
