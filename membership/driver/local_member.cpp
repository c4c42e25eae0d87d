#include "membership/driver/local_member.h"

#include "base/hash.h"

namespace parley::membership {

LocalMember::LocalMember(const GossiperStart& start, std::uint64_t boot_nonce,
                         const std::optional<SavedState>& saved)
    : self(start.self),
      voter(saved ? saved->voter : VoterState{}),
      nonce(boot_nonce),
      was_member(saved && saved->joined),
      lacks_data(!start.self.serves) {
  self.version = std::uint64_t{start.features} << NodeRecord::kFeaturesAt | 1U;
  clear_place(start.self.rack);
  // A disk that is new or rebuilds itself may have forgotten its votes (layout/paxos.h).
  if (!saved || lacks_data) voter.disk = nonce;
  cluster.name_hash = hash64(start.cluster_name);
  if (!saved) return;
  cluster.id = saved->cluster;
  cluster_key = saved->cluster_key;
}

void LocalMember::clear_place(const std::string& rack) {
  self.rack = rack;
  self.ring = {self.node, 0, ring::RingStatus::Joining, rack, {}};
}

void LocalMember::keep_rack() {
  if (self.ring.binds_rack()) {
    self.rack = self.ring.rack;
  } else if (!self.ring.spreads) {
    self.ring.rack = self.rack;
  }
}

}  // namespace parley::membership
