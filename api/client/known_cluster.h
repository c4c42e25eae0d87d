// KnownCluster: tells whether a node belongs to the client's cluster. Pure.
//
// An address that a node advertises may lead elsewhere from here, as it does behind a forwarded
// port. So the node at such an address is used only if its topology has a member in common with the
// one that the client knows. The user's own endpoints are trusted: if one of them turns out to be
// in another cluster, as when a cluster is made anew, that one is the client's from then on.
#pragma once

#include <set>
#include <utility>

#include "api/schema/topology.h"

namespace parley::client {

class KnownCluster {
 public:
  explicit KnownCluster(std::set<Endpoint> trusted, std::set<NodeId> members = {})
      : trusted_(std::move(trusted)), members_(std::move(members)) {}

  bool trusts(const Endpoint& endpoint) const { return trusted_.contains(endpoint); }
  bool matches(const Topology& topology) const;
  void learned(const Topology& topology);

 private:
  std::set<Endpoint> trusted_;
  std::set<NodeId> members_;
};

}  // namespace parley::client
