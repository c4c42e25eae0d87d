#include "api/admin/changes/change_report.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "api/admin/changes/voting_majority.h"
#include "api/admin/cluster_admin_rows.h"
#include "membership/layout/change_leader.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/layout/outdated.h"
#include "membership/node_address.h"
#include "ring/shares.h"

namespace parley::api {
namespace {

using client::RingChange;
using client::RingChangeKind;
using membership::Member;
using membership::View;

constexpr const char* kFullDisk = "; the disk is full on ";
constexpr Duration kJudgedLeast = 1s;  // before that, nobody can say how quick it is

// A first node stands for the further ones that take the same step.
const Member* standing_for(const View& view, const NodeId& node) {
  const Member* member = view.find(node);
  if (member == nullptr || member->record.ring.machine == 0) return member;
  const auto* first = first_beside(*view.layout, view.layout->find(node)->record);
  const Member* known = first != nullptr ? view.find(first->record.node) : nullptr;
  return known != nullptr && known->record.ring.status == member->record.ring.status ? known
                                                                                     : member;
}

// Who changes, or who rebuilds itself while nobody does.
const Member* find_mover(const View& view) {
  if (view.change) return standing_for(view, view.change->node());
  const auto found = std::find_if(view.members.begin(), view.members.end(), [](const Member& one) {
    return one.is_up() && !one.record.serves && one.record.ring.owns();
  });
  return found == view.members.end() ? nullptr : &*found;
}

RingChangeKind kind_of(const View& view) {
  if (!view.change) return RingChangeKind::Rebuild;
  if (view.change->is_of_factor()) return RingChangeKind::Factor;
  if (view.change->is_of_racks()) return RingChangeKind::Racks;
  if (view.change->is_shift()) return RingChangeKind::Shift;
  if (view.change->is_removal()) return RingChangeKind::Removal;
  return view.change->is_leave() ? RingChangeKind::Leave : RingChangeKind::Join;
}

// While lost nodes are removed, the change that they held up is not named.
void name_movers(const View& view, RingChange& change) {
  if (!view.change) return;
  for (const Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if (!record.ring.moves() || record.ring.is_removed() != view.change->is_removal()) continue;
    // Nodes may shift only to make room within their machine.
    if (record.ring.shifts() && !view.change->is_shift()) continue;
    if (standing_for(view, record.node) != &member) continue;
    change.nodes.push_back({node_address(record), to_text(record.node)});
  }
  sort_by_address(change.nodes);
  if (view.has_dcs() && !view.layout->leaving_dcs.empty()) {
    change.dc = view.dc_name(*view.layout->leaving_dcs.begin());
    return;
  }
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    // `system` may only follow `default`, which comes before it.
    if (keyspace.later_factor == 0 || !change.keyspace.empty()) continue;
    change.keyspace = keyspace.name;
    change.factor = keyspace.factor_before();
    change.factor_after = keyspace.factor_after();
  }
}

void add(std::string& list, const std::string& one) { list += (list.empty() ? "" : ", ") + one; }

// In a join or a rebuild only the node that gains keys has to say that it has all. At each step of
// other changes all compare again, also those that gain nothing.
bool is_waited_for(const View& view, const Member& member, const PeerTaken& taken) {
  if (!view.change || view.change->is_join()) return taken.gains > 0;
  const bool gives_all = member.record.node == view.change->node() && !view.change->is_shift();
  return member.record.ring.owns() && !gives_all;
}

std::vector<std::string> awaited_full_disks(const View& view,
                                            const membership::Answers<PeerTaken>& answers) {
  std::vector<std::string> out;
  for (const auto& [node, taken] : answers) {
    if (!taken || !taken->is_full || taken->has_all) continue;
    const Member& member = *view.find(node);
    if (is_waited_for(view, member, *taken)) out.push_back(node_address(member.record));
  }
  return out;
}

// A node that rebuilds itself waits for the other owners that do not serve.
std::set<NodeId> absent_members(const View& view, const Member& rebuilder) {
  std::set<NodeId> absent;
  for (const Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if (&member == &rebuilder || !record.ring.owns() || record.ring.is_removed()) continue;
    if (!view.is_up(record.node) || !record.serves) absent.insert(record.node);
  }
  return absent;
}

std::string absent_text(const View& view, const Member& rebuilder) {
  std::string down;
  for (const NodeId& node : absent_members(view, rebuilder))
    add(down, node_address(view.find(node)->record));
  return down.empty() ? "" : "it waits until all nodes serve: " + down;
}

// Whatever its ranges need, a change waits for the voters that are down while the others are no
// majority, and while an owner that moves has to rebuild itself from them.
std::set<NodeId> awaited_voters(const View& view) {
  std::set<NodeId> down;
  for (const membership::LayoutMember& member : view.layout->members) {
    if (member.votes() && !view.is_up(member.record.node)) down.insert(member.record.node);
  }
  const bool mover_rebuilds = std::ranges::any_of(view.members, [&view](const Member& one) {
    const ring::RingRecord& ring = one.record.ring;
    return ring.moves() && !ring.comes() && !ring.is_removed() && one.is_up() &&
           !is_present(view, ring.node);
  });
  if (is_voting_majority_up(view) && !mover_rebuilds) down.clear();
  return down;
}

// `addresses`: of the full disks and broken links that it waits for.
std::vector<std::string> blockers_of(const View& view, const Member* mover,
                                     std::vector<std::string> addresses) {
  auto absent = view.change ? blocking_members(view) : absent_members(view, *mover);
  if (view.change) absent.merge(awaited_voters(view));
  for (const Member& member : view.members) {
    // Nodes that rebuild themselves do not wait for each other.
    const bool is_absent = absent.contains(member.record.node) && (view.change || !member.is_up());
    const bool is_needed = &member == mover || is_present(view, member.record.node);
    if (is_absent || (is_needed && is_too_old(view, member)))
      addresses.push_back(node_address(member.record));
  }
  std::ranges::sort(addresses, {}, address_order);
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  return addresses;
}

// The links that a change or rebuild needs, each in one of its directions: those of the nodes that
// move, those from receivers to their sources, and those over which the leader gets its reports.
std::set<std::pair<NodeId, NodeId>> needed_links(const View& view, const Member* mover) {
  std::set<std::pair<NodeId, NodeId>> out;
  for (const Member& one : view.members) {
    if (&one != mover && !one.record.ring.moves()) continue;
    for (const Member& other : view.members) out.emplace(one.record.node, other.record.node);
  }
  if (!view.change) return out;
  const std::vector<membership::MovedRange> ranges = moved_ranges(view);
  const std::set<NodeId> awaited = judge_change(view, ranges, {}).awaited;
  for (const membership::MovedRange& range : ranges) {
    for (const NodeId& receiver : range.later) {
      if (!awaited.contains(receiver)) continue;
      for (const NodeId& source : range.earlier) out.emplace(receiver, source);
    }
  }
  if (const Member* leader = change_leader(view)) {
    for (const NodeId& node : awaited) out.emplace(leader->record.node, node);
  }
  return out;
}

// Names those of them that are broken, and adds their ends to `addresses`. Both directions count,
// as the other end may not have been heard.
std::string broken_links_text(const View& view, const Member* mover,
                              const membership::Answers<PeerTaken>& answers,
                              std::vector<std::string>& addresses) {
  const auto has_broken = [](const auto& one) {
    return one.second && !one.second->broken_links.empty();
  };
  if (std::ranges::none_of(answers, has_broken)) return {};
  const auto needed = needed_links(view, mover);
  std::map<std::string, const Member*> by_id;
  for (const Member& member : view.members) by_id[to_text(member.record.node)] = &member;
  std::set<std::string> links;
  for (const auto& [node, taken] : answers) {
    if (!taken) continue;
    for (const client::BrokenLink& link : taken->broken_links) {
      const Member *from = view.find(node), *to = by_id[link.node];
      if (to == nullptr ||
          !(needed.contains({node, to->record.node}) || needed.contains({to->record.node, node})))
        continue;
      addresses.insert(addresses.end(), {node_address(from->record), node_address(to->record)});
      links.insert(node_address(from->record) + " cannot connect to " + node_address(to->record) +
                   " on port " + std::to_string(to->record.peer_port));
    }
  }
  if (links.empty()) return {};
  return "it waits for " +
         (links.size() == 1 ? "a broken link: "
                            : std::to_string(links.size()) + " broken links: ") +
         *links.begin() + "; ";
}

std::string copying_text(const View& view, const RingChange& change,
                         const membership::Answers<PeerTaken>& answers) {
  std::string left;
  for (const auto& [node, taken] : answers) {
    const Member& member = *view.find(node);
    const bool lacks = taken && !taken->has_all && is_waited_for(view, member, *taken);
    if (lacks) add(left, node_address(member.record));
  }
  if (left.empty() && change.rows.empty() && !change.no_answer.empty()) {
    return "how much is copied is not known: not all nodes answer";
  }
  if (left.empty()) return "all data is copied";
  return (change.is_last ? "the last changes are still to come to " : "data is copied to ") + left;
}

// Nodes that are down are not asked. Those that gain keys are added to `silent`, and nothing of
// their share counts as copied. Returns that share, in slots.
double gains_of_down(const View& view, std::vector<std::string>& silent) {
  const auto* keyspace = view.keyspace(std::string_view("default"));
  for (const membership::KeyspaceRecord& one : view.keyspaces) {
    if (view.has_dcs() && one.later_factor != 0 && !one.is_system()) keyspace = &one;
  }
  const bool all_up = std::all_of(view.members.begin(), view.members.end(),
                                  [](const Member& member) { return member.is_up(); });
  if (!view.change || keyspace == nullptr || all_up) return 0;
  const ring::Factors earlier = view.has_dcs() ? keyspace->before().factors : keyspace->factors();
  const ring::Factors later = view.has_dcs() ? keyspace->after().factors : earlier;
  double gains = 0;
  for (const auto& [node, shares] :
       ring::compare_shares(view.change->before(), view.change->after(), earlier, later)) {
    const Member* member = view.find(node);
    if (shares.gains <= 0 || member == nullptr || view.is_up(node)) continue;
    if (member->record.ring.is_removed()) continue;  // it is the next to go
    gains += shares.gains;
    silent.push_back(node_address(member->record));
  }
  return gains * static_cast<double>(kSlotCount);
}

}  // namespace

std::string full_disks_text(const std::vector<std::string>& addresses) {
  if (addresses.empty()) return {};
  std::string list;
  for (const std::string& address : addresses) add(list, address);
  return kFullDisk + list + ": it goes on when there is free space";
}

RingChange change_report(const View& view, const membership::Answers<PeerTaken>& answers,
                         std::string state) {
  RingChange out;
  const Member* mover = find_mover(view);
  out.no_answer = unanswered(view, answers);
  if (mover == nullptr && !view.change) return out;
  out.kind = kind_of(view);
  if (mover != nullptr) {
    out.address = node_address(mover->record);
    out.node = to_text(mover->record.node);
  }
  name_movers(view, out);
  out.is_last = view.change && view.change->is_made();
  out.can_end = view.change != nullptr;
  const std::string blocked =
      view.change ? membership::blocked_by(view) : absent_text(view, *mover);
  // Where few keys are, most slots have none.
  double keeps = 0, kept_filled = 0;
  for (const auto& [node, taken] : answers) {
    if (!taken) continue;
    keeps += taken->keeps;
    kept_filled += taken->kept_filled;
  }
  const double density = keeps > 0 ? kept_filled / keeps : 1;
  // A change that nothing blocks leaves the nodes behind that are down.
  double wanted = blocked.empty() ? 0 : gains_of_down(view, out.no_answer) * density, there = 0;
  for (const auto& [node, taken] : answers) {
    if (!taken || taken->gains == 0) continue;
    const double expected = taken->gains * density;
    const double filled = taken->has_all ? expected : std::min<double>(taken->filled, expected);
    wanted += expected;
    there += filled;
    out.rows.push_back({node_address(view.find(node)->record), to_text(node),
                        static_cast<double>(taken->gains) / static_cast<double>(kSlotCount),
                        expected > 0 ? filled / expected : 1, taken->has_all});
    const double copied = filled - taken->filled_first;
    if (taken->has_all || copied <= 0 || taken->since < kJudgedLeast) continue;
    const double left = static_cast<double>(to_millis(taken->since)) * (expected - filled) / copied;
    out.left_ms = std::max(out.left_ms, static_cast<std::int64_t>(left));
  }
  out.copied = wanted > 0 ? there / wanted : (out.no_answer.empty() ? 1 : 0);
  sort_by_address(out.rows);
  const auto full = awaited_full_disks(view, answers);
  out.waits_for = full;
  const std::string links = broken_links_text(view, mover, answers, out.waits_for);
  out.waits_for = blockers_of(view, mover, out.waits_for);
  const bool is_stuck = mover != nullptr && is_too_old(view, *mover);
  if (!out.waits_for.empty() || is_stuck) out.left_ms = -1;
  if (state.empty()) {
    state = is_stuck          ? "it stands still"
            : blocked.empty() ? copying_text(view, out, answers)
                              : blocked;
    state += version_obstacles(view);
  }
  if (state.find(kFullDisk) == std::string::npos) state += full_disks_text(full);
  out.state = links + state;
  return out;
}

std::vector<client::RingEvent> history_report(
    const membership::Answers<std::vector<PeerRingEvent>>& answers, const membership::View& view) {
  using client::RingEventKind;
  // A node joins once and goes once. It may come to the same stand several times.
  using What = std::tuple<NodeId, RingEventKind, std::uint64_t>;
  std::map<std::pair<What, std::size_t>, PeerRingEvent> first;
  for (const auto& [node, events] : answers) {
    if (!events) continue;
    std::map<What, std::size_t> times;
    for (const PeerRingEvent& event : *events) {
      const bool is_removed = event.what == RingEventKind::Removed;
      const bool shifts = event.what == RingEventKind::Shifted;
      const What what{event.node, is_removed ? RingEventKind::Left : event.what,
                      shifts ? event.ring_digest : 0};
      PeerRingEvent& held = first.emplace(std::pair(what, times[what]++), event).first->second;
      // Whoever was away at the end of a removal knows only that the node is gone.
      const bool was_removed = is_removed || held.what == RingEventKind::Removed;
      if (event.at < held.at) held = event;
      if (was_removed) held.what = RingEventKind::Removed;
    }
  }
  std::vector<client::RingEvent> out;
  out.reserve(first.size());
  for (const auto& [what, event] : first) {
    const auto* member = view.layout->find(event.node);
    const std::string address = member != nullptr && member->record.ring.machine != 0
                                    ? to_text(Endpoint{event.address, member->record.peer_port})
                                    : event.address;
    out.push_back({event.at.millis, event.what, address, to_text(event.node), event.rack,
                   event.vnodes, event.nodes, digest_text(event.ring_digest),
                   qualified_name(view, event.node)});
  }
  std::stable_sort(out.begin(), out.end(),
                   [](const auto& a, const auto& b) { return a.at_ms < b.at_ms; });
  return out;
}

}  // namespace parley::api
