// Layouts for tests, and the views that a node would make of them. Those in `lettered` have members
// that are named by letters.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "membership/layout/change_progress.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/ring_edits.h"
#include "membership/placement.h"
#include "membership/records/records.h"

namespace parley::membership {

// The layout of a cluster whose members have joined one after the other, in two epochs each.
inline Layout grown_layout(const View& view) {
  std::vector<NodeRecord> records;
  records.reserve(view.members.size());
  for (const Member& member : view.members) records.push_back(member.record);
  Layout layout = first_layout(records, view.keyspaces.front());
  const auto joins = static_cast<std::uint32_t>(records.size() - 1);
  layout.epoch = 2 * joins;
  layout.stage = layout.version.number = 1 + 3 * joins;
  return layout;
}

// Sets all that follows from a layout which the node has saved, except the list of members. Those
// whose records have no version get the features in use, as in a node's view.
inline void set_layout(View& view, const Layout& layout) {
  for (Member& member : view.members) {
    if (member.record.version == 0)
      member.record.version = std::uint64_t{features_of(layout.formats)} << NodeRecord::kFeaturesAt;
  }
  Records records;
  records.merge(std::make_shared<const Layout>(layout));
  view.layout = records.layout();
  view.keyspaces = layout.keyspaces;
  view.dcs = layout.dcs;
  if (const LayoutMember* own = layout.find(view.self)) view.self_dc = own->record.ring.dc;
  view.ring = records.ring();
  view.change = records.change();
  view.ring_saved = view.layout_names_disk = true;
  view.epoch_tag = epoch_tag(layout, *view.ring);
  view.has_missed_changes =
      std::ranges::any_of(layout.members, [](const auto& one) { return !one.missed.empty(); });
}

}  // namespace parley::membership

namespace parley::membership::lettered {

inline constexpr KeyspaceId kKeyspace{{7}};
// The key whose owners the tests choose.
inline constexpr const char* kKey = "key";
inline Slot key_slot() { return slot_of(kWholeKeys.token_of(kKey)); }

inline NodeId id(char name) { return NodeId{{static_cast<std::uint8_t>(name)}}; }
inline char name_of(const NodeId& node) { return static_cast<char>(node.octets[0]); }
inline bool has(std::string_view names, char name) { return names.find(name) != names.npos; }
template <typename Nodes>
std::string names_of(const Nodes& nodes) {
  std::string names;
  for (const NodeId& node : nodes) names += name_of(node);
  return names;
}

// Each member has one token. Those of the key's owners come first, in the order of the letters.
inline Slot token_slot(char name, bool owns) {
  return static_cast<Slot>(key_slot() + name + (owns ? 0 : 100));
}

inline NodeRecord record_of(char name, bool owns = true) {
  NodeRecord record;
  record.node = id(name);
  record.generation = 1;
  record.version = NodeRecord::kFirstVersion;
  record.address = "127.0.0." + std::to_string(name - 'A' + 1);
  record.client_port = 7400;
  record.peer_port = 7401;
  record.http_port = 7402;
  record.ring = {id(name), 1, ring::RingStatus::Normal, "default", {token_slot(name, owns)}};
  return record;
}

// The factor is the number of `owners`.
inline Layout layout_of(std::string_view members, std::string_view owners = "ABC") {
  std::vector<NodeRecord> records;
  records.reserve(members.size());
  for (const char name : members) records.push_back(record_of(name, has(owners, name)));
  return first_layout(records,
                      {kKeyspace, "default", 1, static_cast<std::uint32_t>(owners.size())});
}

// The next layout, by one of the functions of ring_edits.h or keyspace_edits.h, which must succeed.
template <typename Edit, typename... Arguments>
Layout after(const Layout& base, Edit edit, const Arguments&... arguments) {
  const auto apply = [&](Layout& layout) -> Status {
    if constexpr (std::is_void_v<decltype(edit(layout, arguments...))>) {
      edit(layout, arguments...);
      return Done{};
    } else {
      return edit(layout, arguments...);
    }
  };
  return *next_layout(base, apply, base.version.number);
}

inline void end_with_all(Layout& layout) { end_change(layout, {}); }

// Begins a change that gives the key any other owners, however many.
inline void begin_move(Layout& layout, std::string_view later) {
  PARLEY_CHECK(alter_keyspace(layout, "default", {static_cast<std::uint32_t>(later.size())}).ok());
  for (LayoutMember& member : layout.members) {
    ring::RingRecord& ring = member.record.ring;
    const Slot slot = token_slot(name_of(ring.node), has(later, name_of(ring.node)));
    if (slot == ring.slots.front()) continue;
    ring.status = ring::RingStatus::Shifting;
    ring.way = {{ring.rack, {slot}}};
  }
}

inline Layout handing_over(std::string_view earlier, std::string_view later) {
  return after(after(layout_of("ABCDEF", earlier), begin_move, later), hand_over);
}

inline View view_of(const Layout& layout, std::string_view down = "", char self = 'Z') {
  View view;
  view.self = id(self);
  set_layout(view, layout);
  for (const LayoutMember& member : layout.members) {
    if (member.record.ring.has_left()) continue;
    const bool is_down = has(down, name_of(member.record.node));
    view.members.push_back({member.record, 0, is_down ? Liveness::Dead : Liveness::Alive});
  }
  return view;
}

// A change waits for the nodes that shift. In this view any owner may be absent, as if the key of
// begin_move() moved for the sake of another node.
inline View without_movers(View view) {
  for (Member& member : view.members) {
    if (member.record.ring.shifts()) member.record.ring.status = ring::RingStatus::Normal;
  }
  return view;
}

inline std::vector<MovedRange> ranges_of_key(const View& view) {
  auto ranges = moved_ranges(view);
  std::erase_if(ranges, [](const auto& one) { return !one.slots.contains(key_slot()); });
  return ranges;
}

}  // namespace parley::membership::lettered
