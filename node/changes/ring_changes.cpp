#include "node/changes/ring_changes.h"

#include "api/admin/changes/change_plan.h"
#include "api/admin/changes/change_report.h"
#include "api/admin/changes/rack_order.h"
#include "api/admin/peer_calls.h"
#include "membership/layout/outdated.h"
#include "membership/topology/removal.h"

namespace parley::node {
namespace {

using membership::Layout;

Error is_starting() { return {ErrorCode::NotReady, "this node is starting", 500}; }

membership::Proposal moving_data(membership::LayoutEdit edit) {
  return {.edit = std::move(edit), .moves_data = true};
}

// `base`: the layout before the order. The abort for one node may end the changes of others too.
Status abort_as_told(const Layout& base, Layout& layout, const NodeId& node,
                     client::RingWord word) {
  const auto* member = base.find(node);
  if (member == nullptr || member->record.ring.has_left()) return abort_change(layout, node);
  const ring::RingRecord& ring = member->record.ring;
  if (word == client::RingWord::Undo && !ring.moves())
    return Error{ErrorCode::Refused, "its change is over already"};
  if (word == client::RingWord::Stay && ring.shifts())
    return Error{ErrorCode::Refused, "it does not leave: parley topology abort ends its change"};
  const bool is_meant = word == client::RingWord::Undo ||
                        (word == client::RingWord::Stay ? ring.goes() : ring.is_removed());
  return is_meant ? abort_change(layout, node) : Done{};
}

}  // namespace

RingChanges::RingChanges(const World& node)
    : data_(node.store, node.replication, node.repair),
      world_{node.options,
             node.loop,
             node.rpc,
             node.gossiper,
             data_,
             node.log,
             node.left,
             [this, &time = node.replication.time()] {
               return time.to_empty_trash(world_.options.trash_time()).until();
             }},
      progress_(world_.loop, world_.gossiper, node.repair, node.store),
      history_(node.store, world_.loop, world_.rpc, world_.gossiper),
      own_(world_),
      driver_(world_, own_) {
  handlers_.serve(api::kPeerChange, std::bind_front(&RingChanges::heed_own, this));
  handlers_.serve(api::kPeerTaken, [this](const auto&) { return progress_.report(); });
}

void RingChanges::view_changed() {
  progress_.view_changed();
  history_.view_changed();
  own_.view_changed();
  driver_.view_changed();
}

api::RingWorld RingChanges::for_admin() {
  return {std::bind_front(&RingChanges::heed_own, this),
          std::bind_front(&RingChanges::heed_absent, this), [this] { return progress_.report(); },
          [this] { return history_.events(); }, [this] { return state_text(); }};
}

std::string RingChanges::join_state() const {
  const auto view = world_.view();
  std::string blocked = view != nullptr ? own_.join_obstacle(*view) : "";
  if (view != nullptr && blocked.empty()) blocked = blocked_by(*view);
  return "it joins the ring" +
         (blocked.empty() ? "" : ", and " + blocked + version_obstacles(*view));
}

void RingChanges::heed(const client::RingOrder& order, Heeded done) {
  if (order.nodes.empty() || api::is_of_racks(order.word)) return heed_own(order, std::move(done));
  const auto view = world_.view();
  if (view == nullptr) return done(is_starting());
  const auto absent = api::find_lost(*view, order.nodes);
  absent ? heed_absent(*absent, order.word, std::move(done)) : done(absent.error());
}

void RingChanges::heed_own(const client::RingOrder& order, Heeded done) {
  if (api::is_of_racks(order.word)) return heed_racks(order, std::move(done));
  const auto view = world_.view();
  if (view == nullptr) return done(is_starting());
  const NodeId self = view->self;
  switch (order.word) {
    case client::RingWord::Leave:
      return propose(moving_data([self](Layout& layout) { return begin_leave(layout, self); }),
                     {self}, "node.leaves", std::move(done));
    case client::RingWord::Shift:
      return propose(moving_data([self, order](Layout& layout) {
                       return begin_shift(layout, self, {order.rack, order.vnodes});
                     }),
                     {self}, "node.shifts", std::move(done));
    case client::RingWord::Stay:
    case client::RingWord::Undo: return heed_absent({self}, order.word, std::move(done));
    default: return done(state_of({self}));
  }
}

void RingChanges::heed_racks(const client::RingOrder& order, Heeded done) {
  const auto view = world_.view();
  if (view == nullptr) return done(is_starting());
  const auto racks = api::racks_of(*view, order);
  if (!racks) return done(racks.error());
  if (order.word == client::RingWord::TellRacks) return done(state_of_racks());
  membership::LayoutEdit edit = membership::abort_racks;
  const bool begins = order.word == client::RingWord::EnableRacks;
  if (begins) {
    if (const Status free = api::check_racks(*view, *racks); !free) return done(free.error());
    // Whoever repeats the order only wants to watch, which needs no majority.
    if (api::has_racks(*view) || api::is_enabling_racks(*view)) return done(state_of_racks());
    edit = [wanted = *racks](Layout& layout) { return begin_racks(layout, wanted); };
  }
  world_.gossiper.layouts().propose(
      {.edit = std::move(edit), .moves_data = begins},
      lifetime_.guard([this, begins, done = std::move(done)](const auto& chosen) {
        if (!chosen) return done(chosen.error());
        begins ? world_.log.info("racks.begun") : world_.log.info("racks.aborted");
        done(state_of_racks());
      }));
}

std::string RingChanges::state_of_racks() {
  const auto view = world_.view();
  if (view == nullptr) return {};
  if (api::has_racks(*view)) return "racks are on";
  return api::is_enabling_racks(*view) ? state_text() : "";
}

void RingChanges::heed_absent(const std::vector<NodeId>& nodes, client::RingWord word,
                              Heeded done) {
  const auto view = world_.view();
  if (view == nullptr) return done(is_starting());
  if (word == client::RingWord::Keep || word == client::RingWord::Stay ||
      word == client::RingWord::Undo) {
    // Also if nothing moves, so that no earlier order with an unknown outcome takes effect later.
    const auto abort = [nodes, word](Layout& layout) -> Status {
      const Layout base = layout;
      for (const NodeId& node : nodes) {
        if (Status kept = abort_as_told(base, layout, node, word); !kept) return kept;
      }
      return Done{};
    };
    return propose({abort}, nodes, "node.stays", std::move(done));
  }
  const auto is_removed = [&view](const NodeId& node) {
    return view->find(node)->record.ring.is_removed();
  };
  // Whoever repeats the order only wants to watch, which needs no majority.
  const bool is_repeated =
      word == client::RingWord::Remove && std::ranges::all_of(nodes, is_removed);
  if (is_repeated || (word != client::RingWord::Remove && word != client::RingWord::Recover)) {
    return done(word != client::RingWord::TellRemoval || std::ranges::any_of(nodes, is_removed)
                    ? state_of(nodes)
                    : "");
  }
  for (const NodeId& node : nodes) {
    if (const Status is_down = may_remove(*view->find(node)); !is_down)
      return done(is_down.error());
  }
  membership::Proposal proposal{[view, nodes, word](Layout& layout) {
    if (word == client::RingWord::Recover) return begin_removal(layout, nodes);
    Status meant = check_dcs_remain(layout, nodes);
    if (meant) meant = check_other_removals(*view, layout, nodes);
    return meant ? begin_removal(layout, nodes) : meant;
  }};
  proposal.moves_data =
      word == client::RingWord::Remove;  // after a lost majority there is no choice
  if (word == client::RingWord::Recover) {
    proposal.lost = nodes;
    for (const auto& member : view->members) {
      if (member.record.ring.is_removed()) proposal.lost.push_back(member.record.node);
    }
  } else if (const Status majority = check_majority(*view, nodes); !majority) {
    return done(majority.error());
  }
  propose(std::move(proposal), nodes, "removal.begun", std::move(done));
}

void RingChanges::propose(membership::Proposal proposal, const std::vector<NodeId>& nodes,
                          const char* event, Heeded done) {
  world_.gossiper.layouts().propose(
      std::move(proposal),
      lifetime_.guard([this, nodes, event, done = std::move(done)](const auto& chosen) {
        if (!chosen) return done(chosen.error());
        for (const NodeId& node : nodes) world_.log.info(event, {{"node", node}});
        done(state_of(nodes));
      }));
}

std::string RingChanges::state_text() {
  const ChangeState state = driver_.state();
  if (state.text.empty()) return {};
  return state.text + version_obstacles(*world_.view()) + api::full_disks_text(state.full_disks);
}

std::string RingChanges::state_of(const std::vector<NodeId>& nodes) {
  const auto view = world_.view();
  for (const NodeId& node : nodes) {
    const auto* member = view != nullptr ? view->find(node) : nullptr;
    if (member == nullptr) continue;
    const ring::RingRecord& ring = member->record.ring;
    if (ring.has_left()) return "it has left";
    if (ring.goes() || ring.shifts()) return state_text();
  }
  return {};
}

}  // namespace parley::node
