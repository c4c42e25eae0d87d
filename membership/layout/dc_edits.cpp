#include "membership/layout/dc_edits.h"

#include <algorithm>

#include "base/hash.h"
#include "base/text.h"
#include "membership/layout/distribution.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/layout/ring_edits.h"
#include "membership/topology/removal.h"

namespace parley::membership {
namespace {

using ring::DcId;
using ring::DcSet;

Status insert_dc(Layout& layout, const std::string& name) {
  if (!is_name(name) || name.starts_with('-')) {
    return invalid("a data centre is named by 1 to " + std::to_string(kNameBytesMost) +
                   " letters, digits, '-', '_' or '.', and does not begin with '-'");
  }
  for (const DataCentre& dc : layout.dcs) {
    if (lower_case(dc.name) != lower_case(name)) continue;
    if (dc.name != name) return invalid("that centre exists, and is spelled " + dc.name);
    if (!layout.leaving_dcs.contains(dc.id)) return Done{};
    return Error{ErrorCode::NotReady, "the centre " + name + " is still being removed", 1000};
  }
  if (layout.dcs.size() == ring::kMaxDcs)
    return invalid("a cluster has at most " + std::to_string(ring::kMaxDcs) + " data centres");
  DcId id = ring::kFirstDc;
  while (id < layout.dcs.size() && layout.dcs[id].id == id) ++id;
  layout.dcs.insert(layout.dcs.begin() + id, {id, name});
  return Done{};
}

// The keyspace `system` is created now, since the first batch may come in a cut, when the layout
// cannot change.
Status name_first_dc(Layout& layout, const std::string& name) {
  if (name.empty()) {
    return invalid(
        "the present members form the first data centre, which needs a name: add --first NAME");
  }
  if (Status named = insert_dc(layout, name); !named) return named;
  if (Status idle = check_no_change(layout); !idle) return idle;
  // A member keeps this name for the history, while the id of its centre may be used again.
  for (LayoutMember& member : layout.members) {
    member.record.dc = name;
    make_oldest(member.record);
  }
  for (KeyspaceRecord& keyspace : layout.keyspaces)
    set_distribution(layout, keyspace, keyspace.distribution());
  const KeyspaceId base = find_keyspace(layout, "default")->id;
  return create_system_keyspace(layout,
                                *KeyspaceId::from_bytes(mac128(base.view(), "keyspace system")));
}

Result<DcSet> find_new_homes(const Layout& layout, const std::vector<std::string>& names) {
  DcSet homes;
  for (const std::string& name : names) {
    const auto dc = find_usable_dc(layout, name);
    if (!dc) return dc.error();
    homes.add(*dc);
  }
  return homes;
}

// The result has no home if the operator has to name one.
Distribution without_dc(const Layout& layout, const KeyspaceRecord& keyspace, DcId dc,
                        DcSet new_homes) {
  Distribution later = keyspace.after();
  const std::uint32_t factor = later.factors.of(dc);
  if (factor == 0) return later;
  // A keyspace that was on its way into the centre stays where it is.
  if (with_replicas(layout.leaving_dcs, keyspace.before().factors).empty())
    return keyspace.before();
  later.factors.set(dc, 0);
  if (new_homes.empty() || !later.homes.contains(dc))
    return {later.factors, remaining_homes(keyspace, later.factors)};
  later.homes.remove(dc);
  for (const DcId home : new_homes) {
    later.homes.add(home);
    if (later.factors.of(home) == 0) later.factors.set(home, factor);
  }
  return later;
}

void append_keyspace(std::string& list, const KeyspaceRecord& keyspace) {
  list += (list.empty() ? "'" : ", '") + keyspace.name +
          (keyspace.is_dropped() ? "' in the trash" : "'");
}

Status move_keyspaces_out(Layout& layout, DcId dc, DcSet new_homes) {
  std::string homeless;
  for (KeyspaceRecord& keyspace : layout.keyspaces) {
    if (keyspace.is_system()) continue;
    const Distribution later = without_dc(layout, keyspace, dc, new_homes);
    if (later.homes.empty()) {
      append_keyspace(homeless, keyspace);
    } else if (const Status valid = check_distribution(later); !valid) {
      return invalid("'" + keyspace.name + "' cannot have these homes: " + valid.error().message);
    } else {
      set_later_distribution(layout, keyspace, later);
    }
  }
  if (!homeless.empty()) {
    return invalid(dc_name(layout, dc) + " is the only home of " + homeless +
                   ": name the next one with --home");
  }
  let_system_follow(layout);
  return Done{};
}

Status check_no_loss(const Layout& layout, DcId dc) {
  const auto ring = ring::Ring::build(layout.ring_records());
  std::string lost;
  for (const KeyspaceRecord& keyspace : layout.keyspaces) {
    const ring::Factors factors = keyspace.before().factors;
    bool is_lost = factors.of(dc) != 0 && !keyspace.is_system();
    for (const DcId holder : factors.dcs()) {
      is_lost =
          is_lost && 2 * layout.removed_in(holder) > ring->of(holder).copies(factors.of(holder));
    }
    if (is_lost) append_keyspace(lost, keyspace);
  }
  if (lost.empty()) return Done{};
  return Error{ErrorCode::Refused,
               "keys of " + lost + " would be lost with the nodes of " + dc_name(layout, dc) +
                   " that are down, since no other centre has them: start these nodes, or add "
                   "--accept-loss"};
}

}  // namespace

Status add_dc(Layout& layout, const std::string& name, const std::string& first) {
  if (layout.dcs.empty()) {
    if (Status named = name_first_dc(layout, first); !named) return named;
  } else if (const auto known = find_dc(layout, first); !first.empty() && !known) {
    return invalid(known.error().message + ", and --first counts only once: leave it out");
  }
  return insert_dc(layout, name);
}

Result<std::vector<NodeId>> lost_members(const View& view, std::string_view dc) {
  const auto id = find_dc(*view.layout, dc);
  if (!id) return id.error();
  std::vector<NodeId> lost;
  bool are_removed = true;
  for (const Member& member : view.members) {
    if (member.record.ring.dc != *id || view.is_up(member.record.node)) continue;
    lost.push_back(member.record.node);
    are_removed = are_removed && member.record.ring.is_removed();
  }
  if (are_removed || check_majority(view, lost)) return lost;
  return Error{ErrorCode::Refused,
               "those that remain are no majority, and cannot tell whether " + std::string(dc) +
                   " is lost or only cut off: make sure that its nodes are stopped for ever, and "
                   "first run parley recover" +
                   command_arguments(view, lost)};
}

Status remove_dc(Layout& layout, const DcRemoval& order) {
  const auto dc = find_dc(layout, order.name);
  if (!dc) return dc.error();
  const Layout base = layout;
  const bool is_repeated = layout.leaving_dcs.contains(*dc);
  layout.leaving_dcs.add(*dc);
  if (const DcSet others = populated_dcs(layout); others.empty() || others == DcSet::only(*dc))
    return Error{ErrorCode::Refused, "no centre other than " + order.name + " has nodes"};
  const auto homes = find_new_homes(layout, order.homes);
  if (!homes) return homes.error();
  if (Status begun = begin_removal(layout, order.lost); !begun) return begun;
  if (Status begun = begin_dc_leave(layout); !begun) return begun;
  const bool is_gone = !layout.leaving_dcs.contains(*dc);
  if (is_gone || (is_repeated && layout == base)) return Done{};
  // Lost nodes can be added to any change, since it may be waiting for them.
  if (layout.removed_in(*dc) == 0) {
    if (Status idle = check_no_change(base); !idle) return idle;
  }
  step_back(layout);
  if (Status moved = move_keyspaces_out(layout, *dc, *homes); !moved) return moved;
  return order.accepts_loss ? Done{} : check_no_loss(layout, *dc);
}

}  // namespace parley::membership
