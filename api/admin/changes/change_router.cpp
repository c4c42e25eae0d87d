#include "api/admin/changes/change_router.h"

#include <algorithm>
#include <utility>

#include "api/admin/changes/level_warnings.h"
#include "api/admin/changes/machine_plan.h"
#include "api/admin/changes/rack_order.h"
#include "api/admin/changes/voting_majority.h"
#include "api/admin/cluster_admin_rows.h"
#include "api/admin/peer_calls.h"
#include "base/alternative.h"
#include "base/join_all.h"
#include "membership/layout/distribution.h"
#include "membership/layout/machines.h"
#include "membership/layout/ring_edits.h"
#include "membership/node_address.h"
#include "membership/topology/removal.h"

namespace parley::api {
namespace {

bool is_of_lost(RingWord word) {
  return word == RingWord::TellRemoval || word == RingWord::Remove || word == RingWord::Keep ||
         word == RingWord::Recover;
}

bool is_shift(RingWord word) { return word == RingWord::TellShift || word == RingWord::Shift; }

ring::ShiftWish wish_of(const RingOrder& order) { return {order.rack, order.vnodes}; }

Result<ring::DcId> dc_to_join(const membership::View& view, const RingOrder& order) {
  if (order.dc.empty() || !view.has_dcs()) return view.self_dc;
  return membership::find_dc(*view.layout, order.dc);
}

bool begins(RingWord word) {
  return word == RingWord::Leave || word == RingWord::Shift || word == RingWord::Remove ||
         word == RingWord::Recover || word == RingWord::EnableRacks;
}

// Any member can abort the change of a node that is down.
bool aborts_for(const membership::View& view, RingWord word, const NodeId& node) {
  const bool aborts = word == RingWord::Undo || word == RingWord::Stay;
  return aborts && !view.is_up(node);
}

Status check_layout(const membership::View& view) {
  if (view.change && view.change->node().is_nil()) return membership::check_no_change(*view.layout);
  if (is_voting_majority_up(view)) return Done{};
  return with_alternative({ErrorCode::Unavailable, "a majority of the members has to be up"},
                          Alternative::SameKeyspaces);
}

// The other nodes of a machine shift with one that leaves or shifts, so they have to be up too.
Status check_machine_is_up(const membership::View& view, const ring::RingRecord& node) {
  if (node.moves()) return Done{};
  for (const membership::Member& member : view.members) {
    const ring::RingRecord& other = member.record.ring;
    if (other.machine_id() != node.machine_id() || other.moves() || other.is_out() ||
        member.is_up())
      continue;
    const std::string at = node_address(member.record);
    std::string text = "the node at " + at + " is down, and all nodes of its machine take part: ";
    text += "start it, or repair the link";
    if (other.machine != 0) text += ". Only if it is stopped for good, use parley remove " + at;
    return Error{ErrorCode::Unavailable, text};
  }
  return Done{};
}

// An order may be repeated: then the ring may have changed by that very order.
Status check_ring(const membership::View& view, const RingOrder& order,
                  const std::vector<NodeId>& nodes) {
  if (order.ring.empty() || order.ring == digest_text(view.ring->digest())) return Done{};
  if (is_of_racks(order.word) && view.ring->spreads()) return Done{};
  const bool is_repeated = std::any_of(nodes.begin(), nodes.end(), [&](const NodeId& node) {
    const ring::RingRecord& ring = view.find(node)->record.ring;
    if (is_shift(order.word)) return ring.shifts() || ring::has_wish(ring, wish_of(order));
    return is_of_lost(order.word) ? ring.is_removed() : ring.goes();
  });
  if (is_repeated || !begins(order.word)) return Done{};
  return Error{ErrorCode::Refused,
               "the ring has changed since that plan was made: look at the new plan first"};
}

// What can be told before anybody is asked.
Status obstacle_to(const membership::View& view, const RingOrder& order,
                   const std::vector<NodeId>& nodes) {
  if (is_of_racks(order.word)) {
    Status free = check_racks(view, *racks_of(view, order));
    return !free || has_racks(view) || is_enabling_racks(view) ? free : check_layout(view);
  }
  if (view.has_dcs() && !is_shift(order.word)) {
    if (Status kept = membership::check_dcs_remain(*view.layout, nodes); !kept) return kept;
  }
  if (is_of_lost(order.word)) {
    if (Status majority = membership::check_majority(view, nodes); !majority) return majority;
    return membership::check_other_removals(view, *view.layout, nodes);
  }
  if (is_shift(order.word) && !order.rack.empty() &&
      !view.ring->of(view.dc_of(nodes.front())).spreads() && !is_enabling_racks(view)) {
    return Error{ErrorCode::Refused, membership::kRacksDoNotCount};
  }
  if (!nodes.empty()) {
    if (Status up = check_machine_is_up(view, view.find(nodes.front())->record.ring); !up)
      return up;
  }
  return check_layout(view);
}

}  // namespace

Result<std::vector<NodeId>> ChangeRouter::find_nodes(const membership::View& view,
                                                     const RingOrder& order) {
  if (order.word == RingWord::TellJoin) {
    if (const auto dc = dc_to_join(view, order); !dc) return invalid(dc.error().message);
    return std::vector<NodeId>();
  }
  if (is_of_racks(order.word)) {
    if (const auto racks = racks_of(view, order); !racks) return racks.error();
    return std::vector<NodeId>();
  }
  if (is_of_lost(order.word)) {
    auto lost = find_lost(view, order.nodes);
    if (!lost) return lost.error();
    for (const NodeId& node : *lost) {
      const membership::Member& member = *view.find(node);
      // One that is to be kept may be back already, and one that is out stays out.
      const bool may_be_up = order.word == RingWord::Keep || member.record.ring.is_out();
      if (may_be_up || !view.is_up(node)) continue;
      const std::string at = node_address(member.record);
      return Error{ErrorCode::Refused,
                   at + " is up: to let it leave, use parley decommission " + at};
    }
    return lost;
  }
  if (order.nodes.size() > 1) {
    return Error{ErrorCode::InvalidArgument, "only one node can change at a time"};
  }
  const auto node = find_leaver(view, order.nodes.empty() ? "" : order.nodes.front());
  if (!node) return node.error();
  const membership::NodeRecord& record = view.find(*node)->record;
  if (view.is_up(*node)) {
    if (const Status fits = check_own_rack(record, order.rack); !fits) return fits.error();
    if (const Status up = check_machine_is_up(view, record.ring); !up && begins(order.word))
      return up.error();
    return with_further_nodes(*view.layout, {*node});
  }
  if (aborts_for(view, order.word, *node)) return std::vector{*node};
  const std::string address = node_address(record);
  const char* what = is_shift(order.word)           ? "change its weight or rack"
                     : order.word == RingWord::Undo ? "take its change back"
                                                    : "leave";
  return Error{
      ErrorCode::Unavailable,
      "the node at " + address + " is down, and only one that is up can " + what +
          ": start it, or repair the link. Only if it is stopped for good, use parley remove " +
          address};
}

void ChangeRouter::submit(const membership::ViewPtr& view, const RingOrder& order, Duration timeout,
                          Done done) {
  auto nodes = find_nodes(*view, order);
  if (const Status sound = check_wish(wish_of(order)); nodes.ok() && !sound.ok()) {
    nodes = sound.error();
  }
  if (nodes.ok()) {
    if (const Status same = check_ring(*view, order, *nodes); !same.ok()) nodes = same.error();
  }
  if (!nodes) {
    return world_.loop.post(
        lifetime_.guard([done = std::move(done), error = nodes.error()] { done(error); }));
  }
  JoinAll<Request> join(
      {view, order, *nodes}, [this, done = std::move(done)](const Request& request) {
        world_.loop.post(lifetime_.guard([this, request, done] { done(reply_to(request)); }));
      });
  const auto set_bytes = join.add([](Request& out, std::uint64_t bytes) { out.bytes = bytes; });
  auto set_state = lifetime_.guard(
      join.add([](Request& out, const Result<std::string>& state) { out.state = state; }));
  RingOrder sent = order;
  if (order.word == RingWord::TellShift) sent.word = RingWord::Tell;
  if (!is_of_racks(order.word)) sent.nodes.clear();
  if (is_of_lost(order.word) ||
      (!nodes->empty() && aborts_for(*view, order.word, nodes->front()))) {
    set_bytes(planner_.likely_bytes(*view, *nodes, world_.bytes_on_disk()));
    world_.ring.execute_for_lost(*nodes, order.word, set_state);
  } else if (nodes->empty() || nodes->front() == view->self) {
    set_bytes(world_.bytes_on_disk());
    order.word == RingWord::TellJoin ? set_state(std::string())
                                     : world_.ring.execute(sent, set_state);
  } else {
    const runtime::Target to{view->find(nodes->front())->record.peer(), nodes->front(), timeout};
    calls_.call(kPeerLoad, to, {}, [set_bytes](const Result<PeerLoad>& load) {
      set_bytes(load ? load->bytes_on_disk : 0);
    });
    calls_.call(kPeerChange, to, sent, set_state);
  }
  join.close();
}

client::RingPlan ChangeRouter::plan_of(const Request& request) {
  const auto wish = wish_of(request.order);
  if (is_of_racks(request.order.word))
    return planner_.racks(*request.view, *racks_of(*request.view, request.order), request.bytes);
  if (request.nodes.empty())
    return planner_.join(*request.view, wish, request.bytes,
                         *dc_to_join(*request.view, request.order));
  if (is_shift(request.order.word)) {
    return planner_.shift(*request.view, request.nodes.front(), wish, request.bytes);
  }
  // Of a machine that is up, only the first node has told its size.
  const std::size_t times =
      request.view->is_up(request.nodes.front()) && !is_of_lost(request.order.word)
          ? request.nodes.size()
          : 1;
  return planner_.leave(*request.view, request.nodes, times * request.bytes);
}

Result<client::RingPlan> ChangeRouter::reply_to(const Request& request) {
  if (!request.state) return request.state.error();
  const membership::View& view = *request.view;
  client::RingPlan plan = plan_of(request);
  add_level_warnings(view, plan);
  sum_by_machine(view, plan);
  plan.state = *request.state;
  plan.ring = digest_text(view.ring->digest());
  const Status free = obstacle_to(view, request.order, request.nodes);
  if (!free.ok()) plan.obstacle = free.error().message;
  // A node that moves knows of the end of its move before this node does.
  const bool was_shifting =
      is_shift(request.order.word) && view.find(request.nodes.front())->record.ring.shifts();
  if (was_shifting && plan.state.empty()) plan.state = "the others have still to hear of it";
  return plan;
}

}  // namespace parley::api
