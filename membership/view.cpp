#include "membership/view.h"

#include <algorithm>

#include "membership/layout/layout.h"

namespace parley::membership {

const char* to_text(Liveness liveness) {
  switch (liveness) {
    case Liveness::Alive: return "alive";
    case Liveness::Suspect: return "suspect";
    case Liveness::Dead: return "dead";
    case Liveness::Left: return "left";
  }
  return "unknown";
}

const char* to_text(ConflictRule rule) {
  return rule == ConflictRule::LastWriterWins ? "lww" : "siblings";
}

std::optional<ConflictRule> parse_conflict_rule(std::string_view text) {
  for (const ConflictRule rule : {ConflictRule::Siblings, ConflictRule::LastWriterWins}) {
    if (text == to_text(rule)) return rule;
  }
  return std::nullopt;
}

ring::DcId View::dc_of(const NodeId& node) const {
  const Member* member = find(node);
  return member != nullptr ? member->record.ring.dc : self_dc;
}

std::string View::dc_name(ring::DcId dc) const {
  const auto at = std::ranges::find(dcs, dc, &DataCentre::id);
  return at != dcs.end() ? at->name : "";
}

std::optional<ring::DcId> View::find_dc(std::string_view name) const {
  const auto at = std::ranges::find(dcs, name, &DataCentre::name);
  if (at == dcs.end()) return std::nullopt;
  return at->id;
}

const Member* View::find(const NodeId& node) const {
  const auto at =
      std::lower_bound(members.begin(), members.end(), node,
                       [](const Member& m, const NodeId& id) { return m.record.node < id; });
  return at == members.end() || at->record.node != node ? nullptr : &*at;
}

const Member* View::find_peer(const Endpoint& peer) const {
  const Member* found = nullptr;
  for (const Member& member : members) {
    if (member.record.peer() != peer) continue;
    // An address that was taken over belongs to whoever is up there.
    if (found == nullptr || (!found->is_up() && member.is_up())) found = &member;
  }
  return found;
}

const KeyspaceRecord* View::keyspace(std::string_view name) const {
  for (const KeyspaceRecord& record : keyspaces) {
    if (record.name == name && !record.is_dropped()) return &record;
  }
  return nullptr;
}

const KeyspaceRecord* View::keyspace(const KeyspaceId& id) const {
  for (const KeyspaceRecord& record : keyspaces) {
    if (record.id == id) return &record;
  }
  return nullptr;
}

bool View::has_formats(Release release) const { return layout->formats >= release; }

bool View::is_up(const NodeId& node) const {
  if (node == self) return true;
  const Member* member = find(node);
  return member != nullptr && member->is_up();
}

}  // namespace parley::membership
