// Placement: where the keyspaces have their copies, and how many of these do not serve. A cluster
// without data centres counts as one centre without a name.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/doctor/facts.h"

namespace parley::api::doctor {

class Cluster;

class Placement {
 public:
  // The most copies of one key that a rack has.
  struct RackShare {
    std::size_t copies = 0;
    std::string rack = {};
  };
  struct Centre {
    std::string name = {};
    std::set<std::string> racks = {};         // of the members that own keys
    bool spreads = false;                     // over racks
    bool serves = false;                      // some member does
    const ring::Ring* own_ring = nullptr;     // null: it owns nothing, or the ring is not known
    std::vector<RackShare> rack_shares = {};  // with 1, 2, ... copies
  };
  // How many of a slot's owners in each centre are of each kind.
  struct Absence {
    ring::Factors down = {};               // they do not serve
    ring::Factors absent = {};             // those, and the ones that the sender cannot connect to
    ring::Factors with_broken_links = {};  // of the others, which may include the sender
    auto operator<=>(const Absence&) const = default;
  };
  using SlotsByAbsent = std::map<Absence, std::size_t>;

  Placement() = default;
  explicit Placement(const Cluster& cluster, const client::StatusRow& sender = {});

  // A centre's place in this list is its number in the factors below.
  const std::vector<Centre>& centres() const { return centres_; }
  // Empty: the ring is not known.
  ring::Factors copies_of(const client::KeyspaceInfo& keyspace) const;
  ring::DcSet homes_of(const client::KeyspaceInfo& keyspace) const;
  const SlotsByAbsent& absences(ring::Factors copies) const { return absences_.at(copies); }

 private:
  struct Owner {
    const std::string* rack = nullptr;  // in Centre::racks
    bool serves = false, is_reached = false, has_broken_links = false;
  };
  using Owners = std::map<NodeId, Owner>;

  Centre* find(const std::string& dc);
  Owners find_owners(const Cluster& cluster, const client::StatusRow& sender);
  static std::vector<Owner> visit_owners(Centre& centre, Slot slot, const Owners& owners);
  void walk_ring(const ring::Ring& whole, const Owners& owners);

  std::vector<Centre> centres_;
  std::map<ring::Factors, SlotsByAbsent> absences_;  // by copies
};

}  // namespace parley::api::doctor
