#include "api/admin/changes/change_plan.h"

#include <algorithm>
#include <set>

#include "api/admin/changes/rack_order.h"
#include "api/admin/cluster_admin_rows.h"
#include "base/address.h"
#include "base/text.h"
#include "membership/layout/lanes.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/machine_ports.h"
#include "membership/node_address.h"

namespace parley::api {
namespace {

using membership::Member;
using membership::View;
using ring::Factors;
using ring::RingRecord;
using ring::RingStatus;

constexpr std::size_t kVnodesMost = 1024;

// Empty if they are in several.
std::string common_dc(const View& view, const std::vector<NodeId>& nodes) {
  const ring::DcId dc = view.dc_of(nodes.front());
  const auto is_there = [&](const NodeId& node) { return view.dc_of(node) == dc; };
  return std::ranges::all_of(nodes, is_there) ? view.dc_name(dc) : "";
}

const ring::Ring& planned_ring(const View& view, const client::RingPlan& plan,
                               const ring::Ring& whole) {
  const auto dc = view.find_dc(plan.dc);
  return dc ? whole.of(*dc) : whole;
}

std::uint32_t planned_copies(const View& view, const client::RingPlan& plan,
                             const ring::Ring& whole, Factors factors) {
  if (const auto dc = view.find_dc(plan.dc)) factors = Factors::only(*dc, factors.of(*dc));
  return static_cast<std::uint32_t>(whole.copies(factors));
}

// A plan without rows would be that of a lone node, so other centres stay if there are no others.
void arrange_rows(const View& view, client::RingPlan& plan) {
  std::set<std::string> remote;
  for (const Member& member : view.members) {
    if (!plan.dc.empty() && view.dc_name(member.record.ring.dc) != plan.dc)
      remote.insert(to_text(member.record.node));
  }
  const auto is_remote = [&remote](const auto& row) { return remote.contains(row.node); };
  if (!std::ranges::all_of(plan.others, is_remote)) std::erase_if(plan.others, is_remote);
  sort_by_address(plan.others);
}

// Owned under the earlier ring only.
double losses(const ring::Shares& shares) {
  return std::max(0.0, shares.before + shares.gains - shares.after);
}

bool has(const std::vector<NodeId>& nodes, const NodeId& node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

std::vector<RingRecord> records_of(const View& view) {
  std::vector<RingRecord> records;
  for (const Member& member : view.members) records.push_back(member.record.ring);
  return records;
}

void set_status(std::vector<RingRecord>& records, const std::vector<NodeId>& nodes,
                RingStatus status) {
  for (RingRecord& record : records) {
    if (has(nodes, record.node)) record.status = status;
  }
}

// As if these had not begun to leave. One that has not joined yet owns nothing.
std::vector<RingRecord> records_with(const View& view, const std::vector<NodeId>& leavers) {
  auto records = records_of(view);
  for (RingRecord& record : records) {
    if (!has(leavers, record.node)) continue;
    record.status = record.comes() ? RingStatus::Left : RingStatus::Normal;
  }
  return records;
}

// Whom the others remove already, beside these.
std::vector<NodeId> removed_beside(const View& view, const std::vector<NodeId>& leavers) {
  std::vector<NodeId> out;
  for (const Member& member : view.members) {
    const bool leaves = has(leavers, member.record.node);
    if (member.record.ring.is_removed() && !leaves) out.push_back(member.record.node);
  }
  return out;
}

// The records of that node and its further ones, each with its earlier stand and the way from
// there.
std::vector<RingRecord> shifters_of(const View& view, const NodeId& node,
                                    const ring::ShiftWish& wish) {
  const auto nodes = with_further_nodes(*view.layout, {node});
  std::vector<RingRecord> shifters;
  shifters.reserve(nodes.size());
  for (const NodeId& one : nodes) {
    RingRecord& record = shifters.emplace_back(view.find(one)->record.ring);
    if (record.status == RingStatus::Shifted) record.swap_stand();
  }
  if (std::ranges::any_of(shifters, &RingRecord::shifts)) return shifters;
  const auto stands = membership::plan_stands(records_of(view), nodes, wish);
  for (std::size_t i = 0; i < nodes.size(); ++i) shifters[i].way = {stands[i]};
  return shifters;
}

std::vector<RingRecord> records_at(const View& view, const std::vector<RingRecord>& shifters,
                                   bool is_later) {
  auto records = records_of(view);
  for (const RingRecord& shifter : shifters) {
    RingRecord& record = *std::ranges::find(records, shifter.node, &RingRecord::node);
    const ring::Stand stand =
        is_later && !shifter.way.empty() ? shifter.way.back() : shifter.stand();
    record.status = RingStatus::Normal;
    record.rack = stand.rack;
    record.slots = stand.slots;
  }
  return records;
}

std::uint64_t bytes_of(double share, double of_share, std::uint64_t bytes) {
  return of_share <= 0 ? 0
                       : static_cast<std::uint64_t>(share / of_share * static_cast<double>(bytes));
}

client::RingPlanRow row_of(const View& view, const Member& member, const ring::Shares& shares) {
  client::RingPlanRow row;
  row.address = member.record.address;
  row.node = to_text(member.record.node);
  row.serves = member.record.serves && view.is_up(member.record.node);
  row.rack = member.record.rack;
  row.owns = shares.before;
  row.owns_after = shares.after;
  return row;
}

const ring::Shares& at(const std::map<NodeId, ring::Shares>& shares, const NodeId& node) {
  static const ring::Shares kNone;
  const auto found = shares.find(node);
  return found == shares.end() ? kNone : found->second;
}

void count_copies(client::RingPlan& plan, const ring::Ring& before, const ring::Ring& after,
                  const View& view) {
  const auto copies = [&](const ring::Ring& ring, Factors factors) {
    return planned_copies(view, plan, ring, factors);
  };
  plan.copies = copies(before, default_factors(view));
  plan.copies_after = copies(after, default_factors(view));
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (keyspace.is_dropped()) continue;
    plan.keyspaces.push_back({keyspace.name, copies(before, keyspace.before().factors),
                              copies(after, keyspace.before().factors)});
  }
  std::ranges::sort(plan.keyspaces, {}, &client::RingPlanKeyspace::name);
}

void count_losses(client::RingPlan& plan, const View& view, const ring::Ring& ring,
                  const std::vector<NodeId>& gone, bool are_lost) {
  // A node that rebuilds itself may have forgotten what it acknowledged together with a lost one.
  std::vector<NodeId> unsure = gone;
  for (const Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if (are_lost && !record.serves && !has(gone, record.node)) unsure.push_back(record.node);
  }
  std::map<Factors, ring::LostShares> by_factor;
  for (client::RingPlanKeyspace& keyspace : plan.keyspaces) {
    const Factors factors = view.keyspace(keyspace.name)->before().factors;
    const bool is_new = !by_factor.contains(factors);
    ring::LostShares& lost = by_factor[factors];
    if (is_new) lost = ring::shares_without(ring, gone, factors);
    if (is_new && unsure != gone) lost.most = ring::shares_without(ring, unsure, factors).most;
    keyspace.lost_most = lost.most;
    keyspace.lost_all = lost.all;
    plan.lost_some = std::max(plan.lost_some, lost.some);
    plan.lost_most = std::max(plan.lost_most, lost.most);
    plan.lost_all = std::max(plan.lost_all, lost.all);
  }
  // A keyspace in the trash matters only if it could no longer be brought back whole.
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (!are_lost || !keyspace.is_dropped()) continue;
    const Factors factors = keyspace.before().factors;
    if (!by_factor.contains(factors))
      by_factor[factors] = ring::shares_without(ring, gone, factors);
    const ring::LostShares& lost = by_factor[factors];
    if (lost.all == 0) continue;
    const auto copies = planned_copies(view, plan, ring, factors);
    plan.keyspaces.push_back(
        {keyspace.name + " (in the trash)", copies, copies, lost.most, lost.all});
  }
}

// With nodes that own keys, where replicas are spread over racks.
std::uint32_t count_racks(const std::vector<RingRecord>& records, const ring::Ring& ring) {
  std::set<std::pair<ring::DcId, std::string>> racks;
  for (const RingRecord& record : records) {
    if (ring.spreads() && has(ring.nodes(), record.node)) racks.emplace(record.dc, record.rack);
  }
  return static_cast<std::uint32_t>(racks.size());
}

bool is_named(const membership::NodeRecord& record, const std::string& text) {
  const auto endpoint = parse_endpoint(text);
  const bool has_address =
      record.ring.machine == 0 && canonical_address(text) == record.peer().address;
  return has_address || endpoint == record.peer() || endpoint == record.client() ||
         text == to_text(record.node);
}

}  // namespace

const ChangePlanner::ByNode& ChangePlanner::shares(const Ring& before, const Ring& after,
                                                   Factors factors) {
  const std::pair both(before, after);
  if (std::exchange(compared_, both) != both) shares_.clear();
  if (!shares_.contains(factors)) shares_[factors] = ring::compare_shares(*before, *after, factors);
  return shares_[factors];
}

ChangePlanner::ByNode ChangePlanner::data_shares(const View& view, const Ring& before,
                                                 const Ring& after) {
  ByNode out;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    for (const auto& [node, one] : shares(before, after, keyspace.factors())) {
      ring::Shares& sum = out[node];
      sum = {sum.before + one.before, sum.after + one.after, sum.gains + one.gains};
    }
  }
  return out;
}

client::RingPlan ChangePlanner::leave(const View& view, const std::vector<NodeId>& leavers,
                                      std::uint64_t bytes_on_disk) {
  const Factors factors = default_factors(view);
  const std::vector<NodeId> removed = removed_beside(view, leavers);
  const bool are_lost = !view.is_up(leavers.front());  // several can be removed
  auto records = records_with(view, leavers);
  // Another removal takes a hand-over back, so the copies of those nodes count as lost again.
  if (are_lost) set_status(records, removed, RingStatus::Removing);
  const Ring at_first = shelf_.get(records);
  set_status(records, removed, RingStatus::Left);
  const Ring before = shelf_.get(records);
  set_status(records, leavers, RingStatus::Left);
  const Ring after = shelf_.get(membership::with_lanes(view.layout, records));
  const ByNode& by_node = shares(before, after, factors);
  const ByNode data = data_shares(view, before, after);
  double share = 0;
  for (const NodeId& leaver : leavers) share += at(data, leaver).before;
  client::RingPlan plan;
  plan.node = to_text(leavers.front());
  plan.dc = common_dc(view, leavers);
  const Member* leaver = view.find(leavers.front());
  if (leaver != nullptr) plan.address = leaver->record.address;
  count_copies(plan, *before, *after, view);
  plan.racks = count_racks(records, planned_ring(view, plan, *before));
  plan.racks_after = count_racks(records, planned_ring(view, plan, *after));
  for (const Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if (has(leavers, record.node)) continue;
    const bool shifts_with_it = record.ring.shifts() && leaver != nullptr &&
                                leaver->record.ring.goes() &&
                                leaver->record.ring.machine == record.ring.machine_id();
    if (record.ring.moves() && !are_lost && !shifts_with_it) plan.moving = node_address(record);
    if (!record.ring.owns() || record.ring.is_removed()) continue;
    auto row = row_of(view, member, at(by_node, record.node));
    row.gains_bytes = bytes_of(at(data, record.node).gains, share, bytes_on_disk);
    row.loses_bytes = bytes_of(losses(at(data, record.node)), share, bytes_on_disk);
    // The row of a first node stands for its machine, whose share includes that of the leavers.
    for (const NodeId& gone : leavers) {
      const Member* one = view.find(gone);
      if (one != nullptr && one->record.ring.machine == ring::machine_begun_by(record.node))
        row.owns += at(by_node, gone).before;
    }
    plan.others.push_back(std::move(row));
  }
  arrange_rows(view, plan);
  std::vector<NodeId> gone = leavers;
  gone.insert(gone.end(), removed.begin(), removed.end());
  count_losses(plan, view, *at_first, gone, are_lost);
  return plan;
}

std::uint64_t ChangePlanner::likely_bytes(const View& view, const std::vector<NodeId>& lost,
                                          std::uint64_t bytes_here) {
  const Ring ring = shelf_.get(records_with(view, lost));
  // With centres, `default` may have no replicas here or there.
  std::map<Factors, double> keyspaces;
  for (const membership::KeyspaceRecord& one : view.keyspaces) {
    if (view.has_dcs() || one.factors() == default_factors(view)) ++keyspaces[one.factors()];
  }
  double share = 0, own_share = 0;
  for (const auto& [factors, count] : keyspaces) {
    for (const NodeId& node : lost) share += count * ring->owned_share(node, factors);
    own_share += count * ring->owned_share(view.self, factors);
  }
  return bytes_of(share, own_share, bytes_here);
}

client::RingPlan ChangePlanner::shift(const View& view, const NodeId& node,
                                      const ring::ShiftWish& wish, std::uint64_t bytes_on_disk) {
  const Factors factors = default_factors(view);
  const Member& mover = *view.find(node);
  const auto shifters = shifters_of(view, node, wish);
  const RingRecord& record = shifters.front();
  client::RingPlan plan;
  plan.address = mover.record.address;
  plan.node = to_text(node);
  plan.dc = view.dc_name(record.dc);
  plan.is_over = std::ranges::all_of(shifters, [&wish](const RingRecord& one) {
    return !one.shifts() && ring::has_wish(one, wish);
  });
  const auto now = records_at(view, shifters, false);
  const auto then = membership::with_lanes(view.layout, records_at(view, shifters, true));
  const Ring before = shelf_.get(now), after = shelf_.get(then);
  const ByNode& by_node = shares(before, after, factors);
  const ByNode data = data_shares(view, before, after);
  count_copies(plan, *before, *after, view);
  plan.racks = count_racks(now, planned_ring(view, plan, *before));
  plan.racks_after = count_racks(then, planned_ring(view, plan, *after));
  const ring::Shares& own = at(data, node);
  for (const Member& member : view.members) {
    const NodeId& other = member.record.node;
    // The other nodes of its machine shift with it.
    const bool is_beside = member.record.ring.machine_id() == record.machine_id();
    if (other != node && member.record.ring.moves() && !(is_beside && member.record.ring.shifts()))
      plan.moving = node_address(member.record);
    if (!member.record.ring.owns()) continue;
    auto row = row_of(view, member, at(by_node, other));
    const ring::Shares& held = at(data, other);
    const double share = std::max(own.before, own.after);
    row.gains_bytes = bytes_of(held.gains, share, bytes_on_disk);
    row.loses_bytes = bytes_of(losses(held), share, bytes_on_disk);
    if (is_beside && !record.way.empty() && record.spreads) row.rack = record.way.back().rack;
    if (other == node) {
      plan.own = std::move(row);
    } else {
      plan.others.push_back(std::move(row));
    }
  }
  arrange_rows(view, plan);
  return plan;
}

client::RingPlan ChangePlanner::join(const View& view, const ring::ShiftWish& wish,
                                     std::uint64_t bytes_here, ring::DcId dc) {
  const Factors factors = default_factors(view);
  RingRecord joiner;
  joiner.node.octets.fill(0xff);  // no node has this id
  joiner.status = RingStatus::Normal;
  joiner.rack = wish.rack.empty() ? membership::NodeRecord().rack : wish.rack;
  joiner.dc = dc;
  joiner.spreads = membership::joiner_spreads(view.ring->of(dc), joiner.rack);
  joiner.slots =
      ring::allocate_slots(view.ring->of(dc), joiner.node,
                           wish.vnodes == 0 ? ring::kVnodesUsual : wish.vnodes, joiner.rack);
  auto records = records_of(view);
  const Ring before = shelf_.get(records);
  records.push_back(joiner);
  const Ring after = shelf_.get(records);
  const ByNode& by_node = shares(before, after, factors);
  const ByNode data = data_shares(view, before, after);
  client::RingPlan plan;
  plan.dc = view.dc_name(dc);
  count_copies(plan, *before, *after, view);
  for (const Member& member : view.members) {
    const bool joins_too =
        member.record.ring.comes() || shifts_for_lane(*view.layout, member.record.ring);
    if (member.record.ring.moves() && !joins_too) plan.moving = node_address(member.record);
    if (!member.record.ring.owns()) continue;
    const ring::Shares owned = at(data, member.record.node);
    auto row = row_of(view, member, at(by_node, member.record.node));
    row.loses_bytes = bytes_of(losses(owned), at(data, view.self).before, bytes_here);
    plan.others.push_back(std::move(row));
  }
  arrange_rows(view, plan);
  plan.own.serves = true;
  plan.own.rack = joiner.rack;
  plan.own.owns_after = at(by_node, joiner.node).after;
  plan.own.gains_bytes =
      bytes_of(at(data, joiner.node).after, at(data, view.self).before, bytes_here);
  return plan;
}

client::RingPlan ChangePlanner::racks(const View& view, const std::map<NodeId, std::string>& racks,
                                      std::uint64_t bytes_here) {
  const auto rack_of = [&racks](const NodeId& node) {
    return racks.contains(node) ? racks.at(node) : std::string();
  };
  auto now = records_of(view), then = now;
  for (std::size_t i = 0; i < now.size(); ++i) {
    now[i].set_spreading(false);
    then[i].spreads = true;
    then[i].rack = rack_of(then[i].node);
  }
  const Ring before = shelf_.get(now), after = shelf_.get(then);
  const ByNode& by_node = shares(before, after, default_factors(view));
  const ByNode data = data_shares(view, before, after);
  const double own_share = at(data, view.self).before;
  client::RingPlan plan;
  plan.is_over = has_racks(view) && now == then;
  count_copies(plan, *before, *after, view);
  plan.racks = count_racks(now, planned_ring(view, plan, *before));
  plan.racks_after = count_racks(then, planned_ring(view, plan, *after));
  for (const Member& member : view.members) {
    const NodeId& node = member.record.node;
    if (member.record.ring.moves()) plan.moving = node_address(member.record);
    if (!member.record.ring.owns()) continue;
    auto row = row_of(view, member, at(by_node, node));
    row.rack = rack_of(node);
    row.gains_bytes = bytes_of(at(data, node).gains, own_share, bytes_here);
    row.loses_bytes = bytes_of(losses(at(data, node)), own_share, bytes_here);
    plan.others.push_back(std::move(row));
  }
  arrange_rows(view, plan);
  return plan;
}

Result<NodeId> find_leaver(const View& view, const std::string& text, bool is_up) {
  if (text.empty()) return Error{ErrorCode::InvalidArgument, "no node is named"};
  if (const Status one = check_unambiguous(view, text); !one) return one.error();
  if (const auto named = find_named(view, text)) return *named;
  std::vector<const Member*> found;
  auto ports = membership::machine_client_ports(view);
  for (const Member& member : view.members) {
    const std::uint16_t port = ports[ring::machine_begun_by(member.record.node)];
    const bool is_its_machine = port != 0 && parse_endpoint(text) == member.record.at(port);
    if (is_its_machine || is_named(member.record, text)) found.push_back(&member);
  }
  const auto is_meant = [&view, is_up](const Member* member) {
    return view.is_up(member->record.node) == is_up;
  };
  if (std::any_of(found.begin(), found.end(), is_meant)) {
    std::erase_if(found, [&is_meant](const Member* member) { return !is_meant(member); });
  }
  const std::string quoted = "\"" + text.substr(0, 64) + "\"";
  if (found.empty())
    return Error{ErrorCode::NotFound, "no node has the name, address or id " + quoted};
  if (found.size() == 1) return found.front()->record.node;
  return Error{ErrorCode::InvalidArgument,
               "several nodes have the address " + quoted + ": name one by its id"};
}

Result<std::vector<NodeId>> find_lost(const View& view, const std::vector<std::string>& texts) {
  std::vector<NodeId> out;
  for (const std::string& text : texts) {
    const auto node = find_leaver(view, text, false);
    if (!node) return node.error();
    if (!has(out, *node)) out.push_back(*node);
  }
  if (out.empty()) return Error{ErrorCode::InvalidArgument, "no node is named"};
  return with_further_nodes(*view.layout, std::move(out));
}

Status check_wish(const ring::ShiftWish& wish) {
  if (wish.vnodes > kVnodesMost) {
    return Error{ErrorCode::InvalidArgument, "a node has 1 to " + std::to_string(kVnodesMost) +
                                                 " virtual nodes, not " +
                                                 std::to_string(wish.vnodes)};
  }
  if (wish.rack.empty() || is_name(wish.rack)) return Done{};
  return Error{ErrorCode::InvalidArgument, "a rack is named by 1 to " +
                                               std::to_string(kNameBytesMost) +
                                               " letters, digits, '-', '_' or '.'"};
}

}  // namespace parley::api
