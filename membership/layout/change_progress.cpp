#include "membership/layout/change_progress.h"

#include <algorithm>
#include <array>

#include "membership/layout/distribution.h"
#include "membership/node_address.h"
#include "membership/placement.h"

namespace parley::membership {
namespace {

bool has(const std::vector<NodeId>& nodes, const NodeId& node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

bool is_lost(const View& view, const NodeId& node) {
  const Member* member = view.find(node);
  return member != nullptr && member->record.ring.is_removed();
}

// Visits stretches of slots within which no ring changes its owners.
template <typename Visit>
void for_each_stretch(const std::set<const ring::Ring*>& rings, Visit visit) {
  std::set<Slot> ends = {kSlotCount - 1};
  for (const ring::Ring* ring : rings) {
    for (const auto& vnode : ring->vnodes()) ends.insert(vnode.slot);
  }
  Slot first = 0;
  for (const Slot last : ends) {
    visit(first, last);
    first = static_cast<Slot>(last + 1);
  }
}

bool was_owner(const MovedRange& range, const NodeId& node) {
  return has(range.earlier, node) || has(range.keepers, node);
}

bool stays_owner(const MovedRange& range, const NodeId& node) {
  return has(range.later, node) || has(range.keepers, node);
}

bool are_most_lost(const View& view, const std::vector<NodeId>& owners) {
  const auto lost = std::ranges::count_if(owners, std::bind_front(is_lost, std::cref(view)));
  return 2 * lost > std::ssize(owners);
}

class RangeCollector {
 public:
  explicit RangeCollector(const View& view)
      : view_(view), before_(view.change->before()), after_(view.change->after()) {}

  void add_keyspace(const KeyspaceRecord& keyspace) {
    if (!seen_.emplace(keyspace.before(), keyspace.after()).second) return;
    for (const ring::DcId to : keyspace.after().factors.dcs()) {
      for (const ring::DcId from : keyspace.before().factors.dcs()) {
        if (from == to || changes_dcs(keyspace) || view_.layout->removed_in(to) > 0)
          add_between(keyspace, from, to);
      }
    }
  }
  std::vector<MovedRange> take() { return std::move(ranges_); }

 private:
  using Nodes = std::vector<NodeId>;

  void add_between(const KeyspaceRecord& keyspace, ring::DcId from, ring::DcId to) {
    const ring::Factors earlier = keyspace.before().factors, later = keyspace.after().factors;
    const bool all_cross = changes_dcs(keyspace);
    const auto visit = [&](Slot first, Slot last) {
      const auto owners = [last](const ring::Ring& ring, ring::Factors factors, ring::DcId dc) {
        Nodes nodes = ring.of(dc).preference_list(last, factors.of(dc));
        std::ranges::sort(nodes);
        return nodes;
      };
      Nodes sources = owners(before_, earlier, from), targets = owners(after_, later, to), keepers;
      if (sources == targets) return;
      if (from != to) {
        const Nodes former = owners(before_, earlier, to);
        if (!all_cross && !are_most_lost(view_, former)) return;
        std::ranges::set_intersection(targets, former, std::back_inserter(keepers));
        std::ranges::set_intersection(sources, owners(after_, later, from),
                                      std::back_inserter(keepers));
      }
      const auto [at, is_new] = index_.try_emplace(
          {std::move(sources), std::move(targets), std::move(keepers)}, ranges_.size());
      if (is_new) ranges_.push_back({keyspace.name, {}, at->first[0], at->first[1], at->first[2]});
      ranges_[at->second].slots.add(first, last);
    };
    for_each_stretch({&before_.of(from), &after_.of(from), &before_.of(to), &after_.of(to)}, visit);
  }

  const View& view_;
  const ring::Ring &before_, &after_;
  std::set<std::pair<Distribution, Distribution>> seen_;
  std::map<std::array<Nodes, 3>, std::size_t> index_;  // of `ranges_`, by their three lists
  std::vector<MovedRange> ranges_;
};

void add_slots(SlotRanges& to, const MovedRange& range) {
  for (const auto& [first, last] : range.slots.ranges()) to.add(first, last);
}

// Reports are asked for often, and no range can block while nobody is absent.
std::vector<MovedRange> ranges_that_may_block(const View& view) {
  const bool is_nobody_absent = std::ranges::all_of(view.members, [&view](const Member& member) {
    return is_present(view, member.record.node) || member.record.ring.is_removed();
  });
  return is_nobody_absent ? std::vector<MovedRange>() : moved_ranges(view);
}

// What one later owner has of one range.
struct Intake {
  bool is_filled = false;
  bool asked_all = false;  // that are present
};

std::optional<Source> source_for(const MovedRange& range, const NodeId& owner,
                                 const Progress& progress, const NodeId& from) {
  if (from == owner) return Source{progress.is_whole};
  const auto found = progress.sources.find(from);
  if (found == progress.sources.end()) return std::nullopt;
  if (found->second.gained_only && was_owner(range, owner)) return std::nullopt;
  return found->second;
}

Intake intake_of(const View& view, const MovedRange& range, const NodeId& owner,
                 const Progress& progress) {
  std::size_t whole = 0;
  bool took_all = true, asked_all = true;
  for (const NodeId& from : range.earlier) {
    if (const auto source = source_for(range, owner, progress, from)) {
      if (source->is_whole) ++whole;
      continue;
    }
    took_all = took_all && is_lost(view, from);
    asked_all = asked_all && !is_present(view, from);
  }
  return {2 * whole >= range.earlier.size() || took_all, asked_all};
}

std::string lack_of_sources(const View& view, const MovedRange& range) {
  std::string text = "the keyspace '" + range.keyspace + "' waits for";
  for (const NodeId& node : range.earlier) {
    if (!is_present(view, node) && !is_lost(view, node))
      text += " " + node_address(view.find(node)->record) + ",";
  }
  return text + " as another owner has damaged records or rebuilds itself";
}

void judge_range(const View& view, const MovedRange& range, const ProgressReports& reports,
                 ChangeVerdict& verdict) {
  const auto gains = [&range](const NodeId& node) { return !has(range.earlier, node); };
  const bool shrinks = range.later.size() < range.earlier.size();
  const bool gainers_suffice =
      !shrinks && std::ranges::all_of(range.later, [&](const NodeId& node) {
        return !gains(node) || is_present(view, node);
      });
  // Each receiver has to be filled, and blocked_by() saw to it that they are enough.
  for (const NodeId& owner : range.later) {
    if (!is_present(view, owner)) {
      if (!was_owner(range, owner)) add_slots(verdict.missed[owner].gained, range);
      continue;
    }
    if (gainers_suffice && !gains(owner)) continue;
    const auto report = reports.find(owner);
    const Intake intake =
        report == reports.end() ? Intake{} : intake_of(view, range, owner, report->second);
    if (!intake.is_filled || !intake.asked_all) verdict.awaited.insert(owner);
    if (!intake.is_filled && intake.asked_all) verdict.lacks_sources = lack_of_sources(view, range);
  }
  for (const NodeId& owner : range.earlier) {
    if (!stays_owner(range, owner) && !is_present(view, owner))
      add_slots(verdict.missed[owner].lost, range);
  }
}

// Those whose absence costs these owners their majority. Nobody waits for a lost node.
std::vector<NodeId> missing_majority(const View& view, const std::vector<NodeId>& owners) {
  std::vector<NodeId> absent = owners;
  std::erase_if(absent, [&view](const NodeId& node) { return is_present(view, node); });
  if (2 * absent.size() < owners.size()) return {};
  std::erase_if(absent, [&view](const NodeId& node) { return is_lost(view, node); });
  return absent;
}

}  // namespace

std::vector<MovedRange> moved_ranges(const View& view) {
  if (view.change == nullptr) return {};
  std::vector<KeyspaceRecord> keyspaces = view.keyspaces;
  std::ranges::stable_sort(keyspaces, {}, &KeyspaceRecord::is_dropped);
  RangeCollector ranges(view);
  for (const KeyspaceRecord& keyspace : keyspaces) ranges.add_keyspace(keyspace);
  return ranges.take();
}

bool is_present(const View& view, const NodeId& node) {
  const Member* member = view.find(node);
  if (member == nullptr || !member->is_up() || member->record.ring.is_removed()) return false;
  const bool removes = view.change != nullptr && view.change->is_removal();
  return member->record.serves || (removes && !member->record.ring.comes());
}

std::string blocked_by(const View& view, const std::vector<MovedRange>& ranges) {
  if (view.has_dcs()) {
    if (const Status kept = check_none_emptied(*view.layout); !kept) return kept.error().message;
  }
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (!record.ring.moves() || record.ring.is_removed() || is_present(view, record.node)) continue;
    if (member.is_up()) return "data is copied to " + node_address(record);
    return "it waits for " + node_address(record) +
           ", which is down or cut off: start it, repair the link, or abort its change; remove it "
           "only if it is stopped for good";
  }
  std::set<std::string> absent;
  std::string keyspace;
  for (const MovedRange& range : ranges) {
    if (!absent.empty() && range.keyspace != keyspace) break;
    keyspace = range.keyspace;
    for (const auto* owners : {&range.earlier, &range.later}) {
      for (const NodeId& node : missing_majority(view, *owners))
        absent.insert(node_address(view.find(node)->record));
    }
  }
  if (absent.empty()) return {};
  std::string text = "the keyspace '" + keyspace +
                     (view.keyspace(keyspace) == nullptr ? "' in the trash" : "'") + " waits for ";
  for (const std::string& address : absent)
    text += (address == *absent.begin() ? "" : ", ") + address;
  return text;
}

std::string blocked_by(const View& view) { return blocked_by(view, ranges_that_may_block(view)); }

std::set<NodeId> blocking_members(const View& view) {
  std::set<NodeId> nodes;
  const ring::DcSet emptied = view.has_dcs() ? emptied_dcs(*view.layout) : ring::DcSet{};
  for (const Member& member : view.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (ring.moves() && !ring.is_removed() && !member.is_up()) nodes.insert(ring.node);
    if (emptied.contains(ring.dc)) nodes.insert(ring.node);
  }
  for (const MovedRange& range : ranges_that_may_block(view)) {
    for (const auto* owners : {&range.earlier, &range.later}) {
      const auto absent = missing_majority(view, *owners);
      nodes.insert(absent.begin(), absent.end());
    }
  }
  std::erase_if(nodes, [&view](const NodeId& node) {
    return view.is_up(node) && view.find(node)->record.ring.comes();
  });
  return nodes;
}

ChangeVerdict judge_change(const View& view, const std::vector<MovedRange>& ranges,
                           const ProgressReports& reports) {
  ChangeVerdict verdict;
  for (const MovedRange& range : ranges) judge_range(view, range, reports, verdict);
  for (const Member& member : view.members) {
    const NodeId& node = member.record.node;
    const bool has_a_say = member.record.ring.moves() || view.change->is_removal();
    if (!has_a_say || !is_present(view, node)) continue;
    const auto report = reports.find(node);
    if (report == reports.end() || report->second.holds_hints || report->second.reaches_lost)
      verdict.awaited.insert(node);
  }
  return verdict;
}

bool has_fetched_missed(const View& view, const Progress& own) {
  const SlotRanges& gained = view.layout->find(view.self)->missed.gained;
  std::set<std::uint32_t> factors;
  for (const KeyspaceRecord& keyspace : view.keyspaces)
    factors.insert(keyspace.factors().of(view.self_dc));
  const ring::Ring& ring = view.ring->of(view.self_dc);
  bool has_all = true;
  for_each_stretch({&ring}, [&](Slot first, Slot last) {
    if (!gained.overlaps(first, last)) return;
    for (const std::uint32_t factor : factors) {
      const auto owners = ring.preference_list(last, factor);
      if (!has(owners, view.self)) continue;
      const Intake intake = intake_of(view, {{}, {}, owners, owners}, view.self, own);
      has_all = has_all && intake.is_filled && intake.asked_all;
    }
  });
  return has_all;
}

}  // namespace parley::membership
