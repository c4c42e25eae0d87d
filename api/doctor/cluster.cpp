#include "api/doctor/cluster.h"

#include <algorithm>
#include <sstream>

namespace parley::api::doctor {

Cluster::Cluster(const Facts& known) : facts(known) {
  for (const auto* list :
       {&facts.status.no_answer, &facts.hints.no_answer, &facts.repair.no_answer})
    silent_.insert(list->begin(), list->end());
  for (const Member& member : members()) {
    by_id_[member.node] = &member;
    if (!by_address_.emplace(member.address, &member).second) by_address_[member.address] = nullptr;
    if (is_up(member) && !is_silent(member) && member.refusal.empty())
      reporting_.push_back(&member);
    if (member.tokens > 0) racks_.insert(member.rack);
  }
  if (facts.ring != nullptr && !facts.ring->nodes().empty()) walk_ring(*facts.ring);
}

const Member* Cluster::find(const std::string& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

const Member* Cluster::find_at(const std::string& address) const {
  const auto found = by_address_.find(address);
  return found == by_address_.end() ? nullptr : found->second;
}

bool Cluster::is_changed_by(client::RingChangeKind kind, const Member& member) const {
  const client::RingChange& change = facts.change;
  return change.kind == kind &&
         (change.node == member.node ||
          std::ranges::count(change.nodes, member.node, &client::ReplicaAddress::node) > 0);
}

// The status has the same letter for a member that rebuilds its data.
bool Cluster::joins(const Member& member) const {
  return member.status.ends_with('J') &&
         (member.tokens == 0 || is_changed_by(client::RingChangeKind::Join, member));
}

bool Cluster::serves(const Member& member) const {
  return is_up(member) && member.refusal.empty() &&
         (!member.status.ends_with('J') || joins(member));
}

std::string Cluster::label(const Member& member) const {
  const bool is_ambiguous = member.name.empty() && find_at(member.address) == nullptr;
  return is_ambiguous ? member.node : name_or_address(member);
}

std::string Cluster::label_at(const std::string& address) const {
  const Member* member = find_at(address);
  return member == nullptr ? address : label(*member);
}

std::string Cluster::quote(const std::string& text) const {
  constexpr std::size_t kMaxBytes = 300;
  std::string plain = text, out;
  std::ranges::replace_if(
      plain, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  std::istringstream words(plain);
  for (std::string word; words >> word;) {
    if (!out.empty()) out += ' ';
    if (out.size() + word.size() > kMaxBytes) return out + "...";
    const std::size_t end = word.find_last_not_of(",;:.") + 1;
    out += label_at(word.substr(0, end)) + word.substr(end);
  }
  return out;
}

// The owners at a lower factor are the first of those at a higher one, so one walk serves all.
void Cluster::walk_ring(const ring::Ring& ring) {
  struct Owner {
    const std::string* rack;  // in racks_
    bool serves;
  };
  std::map<NodeId, Owner> owners;
  for (const NodeId& node : ring.nodes()) {
    const Member* member = find(to_text(node));
    if (member == nullptr) return;  // the ring has changed while the facts were gathered
    owners[node] = {&*racks_.insert(member->rack).first, serves(*member)};
  }
  for (const client::KeyspaceInfo& keyspace : facts.live_keyspaces) {
    while (spreads_.size() < std::min<std::size_t>(keyspace.replication_factor, owners.size()))
      spreads_.push_back(
          {spreads_.size() + 1, std::vector<std::size_t>(spreads_.size() + 2), 0, ""});
  }
  std::size_t previous = ring.vnodes().back().slot;
  std::vector<const std::string*> racks;
  for (const ring::Ring::Vnode& vnode : ring.vnodes()) {
    const std::size_t slots = (vnode.slot + kSlotCount - previous - 1) % kSlotCount + 1;
    previous = vnode.slot;
    std::size_t absent = 0;
    racks.clear();
    for (const NodeId& node : ring.preference_list(vnode.slot, spreads_.size())) {
      const Owner& owner = owners.at(node);
      if (!owner.serves) ++absent;
      racks.push_back(owner.rack);
      spreads_[racks.size() - 1].slots_by_absent[absent] += slots;
      const auto in_rack = static_cast<std::size_t>(std::ranges::count(racks, owner.rack));
      for (Spread& spread : std::span(spreads_).subspan(racks.size() - 1)) {
        if (in_rack <= spread.max_in_rack) break;
        spread.max_in_rack = in_rack;
        spread.rack = *owner.rack;
      }
    }
  }
}

const Spread* Cluster::spread_of(const client::KeyspaceInfo& keyspace) const {
  const std::size_t copies = std::min<std::size_t>(keyspace.replication_factor, spreads_.size());
  return copies == 0 ? nullptr : &spreads_[copies - 1];
}

}  // namespace parley::api::doctor
