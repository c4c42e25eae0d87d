// LocalMember: what this node knows of itself and its cluster. All parts of the gossiper read it,
// and all of it but the flags of this boot goes to disk. Whoever changes it saves it in the same
// turn of the loop.
#pragma once

#include <string>

#include "membership/driver/gossiper.h"
#include "membership/records/record_codec.h"
#include "membership/records/records.h"
#include "membership/swim/gossip_codec.h"

namespace parley::membership {

struct LocalMember {
  LocalMember(const GossiperStart& start, std::uint64_t boot_nonce,
              const std::optional<SavedState>& saved);

  bool takes_part() const { return is_member && !is_stopping; }
  // See Gossiper::may_run_twice().
  bool may_run_twice() const { return !self.serves && !lacks_data; }
  // Gives this node no place on the ring, as before its first join.
  void clear_place(const std::string& rack);
  // Makes the own record and its place name the same rack. Where racks count, the place wins,
  // because another rack would move data that nobody has copied.
  void keep_rack();

  GossipCluster cluster;  // its id is nil until this node has founded it or begun to join it
  Bytes cluster_key;
  NodeRecord self;
  Records records;
  VoterState voter;

  const std::uint64_t nonce;  // that this boot drew
  const bool was_member;      // in an earlier boot
  bool lacks_data;            // this node rebuilds itself
  bool is_member = false;     // this boot probes, gossips and publishes views
  bool is_stopping = false;   // this boot has said goodbye, or was refused
};

}  // namespace parley::membership
