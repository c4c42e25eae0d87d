// DcChoice: the data centre to which a client keeps, and which endpoints are in others. Pure.
//
// The choice is made once. It is the centre that the options name; or else that of the nodes which
// the client knew before the cluster had centres; or else that of the first endpoint. Any node's
// topology tells the centre of an endpoint that is down. One that it does not list is passed over.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/schema/topology.h"

namespace parley::client {

class DcChoice {
 public:
  DcChoice(std::vector<Endpoint> given, std::string name)
      : given_(std::move(given)), name_(std::move(name)) {}

  // Empty until it is chosen.
  const std::string& name() const { return name_; }
  bool has_dcs() const { return !greeted_.empty() || !listed_.empty(); }
  bool is_remote(const Endpoint& endpoint) const;
  // Nodes of the chosen centre, if the client had to hear of them from another centre.
  const std::vector<Endpoint>& referrals() const { return referrals_; }

  // A request has to wait until this node has told its centre.
  bool needs_greeting(const Endpoint& endpoint) const;
  // `dc` is not empty.
  void greeted(const Endpoint& endpoint, const std::string& dc);
  // After the greeting, a request also has to wait for this node's topology.
  bool needs_topology(const Endpoint& endpoint) const {
    return name_.empty() || (listed_.empty() && is_remote(endpoint));
  }
  // The node has served a request, and has no centre.
  void served_without_dc(const Endpoint& endpoint);
  // False: the topology is that of another centre.
  bool learned(const Topology& topology);

 private:
  bool is_deciding(const Endpoint& endpoint) const;
  const std::string* dc_of(const Endpoint& endpoint) const;
  void choose_by(const Endpoint& endpoint);

  const std::vector<Endpoint> given_;
  std::string name_;
  std::map<Endpoint, std::string> greeted_, listed_;    // given endpoints, and all members
  std::set<Endpoint> earlier_members_, earlier_given_;  // from before there were centres
  std::vector<Endpoint> referrals_;
};

}  // namespace parley::client
