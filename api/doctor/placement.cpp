#include "api/doctor/placement.h"

#include <algorithm>
#include <array>

#include "api/doctor/cluster.h"

namespace parley::api::doctor {

Placement::Placement(const Cluster& cluster, const Member& sender) {
  const Facts& facts = cluster.facts;
  // The status does not tell which centres spread over racks, so only the ring can deny it.
  for (const std::string& name : facts.status.dcs) {
    if (centres_.size() < ring::kMaxDcs) centres_.push_back({.name = name, .spreads = true});
  }
  if (centres_.empty()) centres_.push_back({.spreads = facts.status.spreads_over_racks});
  for (const Member& member : cluster.members()) {
    Centre* centre = find(member.dc);
    if (centre == nullptr || member.tokens == 0) continue;
    centre->racks.insert(member.rack);
    if (cluster.serves(member)) centre->serves = true;
  }
  const Owners owners = find_owners(cluster, sender);
  if (owners.empty()) return;
  for (const client::KeyspaceInfo& keyspace : facts.live_keyspaces) {
    const ring::Factors copies = copies_of(keyspace);
    absences_.try_emplace(copies);
    for (const ring::DcId dc : copies.dcs()) {
      std::vector<RackShare>& shares = centres_[dc].rack_shares;
      shares.resize(std::max<std::size_t>(shares.size(), copies.of(dc)));
    }
  }
  walk_ring(*facts.ring, owners);
}

Placement::Centre* Placement::find(const std::string& dc) {
  if (centres_.front().name.empty()) return &centres_.front();
  const auto found = std::ranges::find(centres_, dc, &Centre::name);
  return found == centres_.end() ? nullptr : &*found;
}

// There are none if the ring has changed while the facts were gathered.
Placement::Owners Placement::find_owners(const Cluster& cluster, const Member& sender) {
  if (cluster.facts.ring == nullptr) return {};
  Owners owners;
  for (const NodeId& node : cluster.facts.ring->nodes()) {
    const Member* member = cluster.find(to_text(node));
    Centre* centre = member != nullptr ? find(member->dc) : nullptr;
    if (centre == nullptr) return {};
    owners[node] = {&*centre->racks.insert(member->rack).first, cluster.serves(*member),
                    !is_link_broken(sender, *member), !member->broken_links.empty()};
  }
  for (ring::DcId dc = 0; dc < ring::kMaxDcs; ++dc) {
    const ring::Ring& own = cluster.facts.ring->of(dc);
    if (own.nodes().empty()) continue;
    Centre& centre = *find(cluster.find(to_text(own.nodes().front()))->dc);
    centre.own_ring = &own;
    if (cluster.has_dcs()) centre.spreads = own.spreads();
  }
  return owners;
}

// Notes the racks of a slot's owners, and returns the owners in their order.
std::vector<Placement::Owner> Placement::visit_owners(Centre& centre, Slot slot,
                                                      const Owners& owners) {
  if (centre.rack_shares.empty()) return {};
  std::vector<Owner> out;
  out.reserve(centre.rack_shares.size());
  for (const NodeId& node : centre.own_ring->preference_list(slot, centre.rack_shares.size())) {
    const Owner& owner = out.emplace_back(owners.at(node));
    const auto in_rack =
        static_cast<std::size_t>(std::ranges::count(out, owner.rack, &Owner::rack));
    for (RackShare& share : std::span(centre.rack_shares).subspan(out.size() - 1)) {
      if (in_rack <= share.copies) break;
      share = {in_rack, *owner.rack};
    }
  }
  return out;
}

// The owners at a lower factor are the first of those at a higher one, so one walk serves all.
void Placement::walk_ring(const ring::Ring& whole, const Owners& owners) {
  std::size_t previous = whole.vnodes().back().slot;
  std::array<std::vector<Owner>, ring::kMaxDcs> by_dc;
  for (const ring::Ring::Vnode& vnode : whole.vnodes()) {
    const std::size_t slots = (vnode.slot + kSlotCount - previous - 1) % kSlotCount + 1;
    previous = vnode.slot;
    for (std::size_t dc = 0; dc < centres_.size(); ++dc)
      by_dc[dc] = visit_owners(centres_[dc], vnode.slot, owners);
    for (auto& [copies, slots_by_absent] : absences_) {
      Absence one;
      for (const ring::DcId dc : copies.dcs()) {
        for (const Owner& owner : std::span(by_dc[dc]).first(copies.of(dc))) {
          if (!owner.serves) one.down.set(dc, one.down.of(dc) + 1);
          if (!owner.serves || !owner.is_reached)
            one.absent.set(dc, one.absent.of(dc) + 1);
          else if (owner.has_broken_links)
            one.with_broken_links.set(dc, one.with_broken_links.of(dc) + 1);
        }
      }
      slots_by_absent[one] += slots;
    }
  }
}

ring::Factors Placement::copies_of(const client::KeyspaceInfo& keyspace) const {
  ring::Factors copies;
  for (std::size_t dc = 0; dc < centres_.size(); ++dc) {
    const Centre& centre = centres_[dc];
    const std::size_t factor = centre.name.empty() ? keyspace.replication_factor
                                                   : factor_in(keyspace.factors, centre.name);
    if (centre.own_ring != nullptr)
      copies.set(static_cast<ring::DcId>(dc), centre.own_ring->copies(factor));
  }
  return copies;
}

ring::DcSet Placement::homes_of(const client::KeyspaceInfo& keyspace) const {
  ring::DcSet homes;
  for (std::size_t dc = 0; dc < centres_.size(); ++dc) {
    const std::string& name = centres_[dc].name;
    if (name.empty() || std::ranges::count(keyspace.homes, name) > 0)
      homes.add(static_cast<ring::DcId>(dc));
  }
  return homes;
}

}  // namespace parley::api::doctor
