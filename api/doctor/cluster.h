// Cluster: the facts, with the questions that several rules ask of them.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/doctor/facts.h"

namespace parley::api::doctor {

using Member = client::StatusRow;

inline bool is_up(const Member& member) { return member.status.starts_with('U'); }
std::string name_or_address(const auto& node) {
  return node.name.empty() ? node.address : node.name;
}

// Where the keys of one replication factor have their copies.
struct Spread {
  std::size_t copies = 0;
  std::vector<std::size_t> slots_by_absent;  // how many slots have 0, 1, ... that do not serve
  std::size_t max_in_rack = 0;               // of one key's copies
  std::string rack;                          // one that has so many
};

class Cluster {
 public:
  explicit Cluster(const Facts& known);

  const std::vector<Member>& members() const { return facts.status.nodes; }
  // The members that are up and have just answered.
  const std::vector<const Member*>& reporting() const { return reporting_; }
  const Member* find(const std::string& id) const;
  // Null also if several members have this address.
  const Member* find_at(const std::string& address) const;

  bool is_silent(const Member& member) const { return silent_.contains(member.address); }
  bool is_changed_by(client::RingChangeKind kind, const Member& member) const;
  bool joins(const Member& member) const;
  // Its copies count for requests.
  bool serves(const Member& member) const;

  // What commands take for this member: its name, its address, or its id if that is not unique.
  std::string label(const Member& member) const;
  std::string label_at(const std::string& address) const;
  // A node's own words, as one short line with names in the place of addresses.
  std::string quote(const std::string& text) const;

  // The racks of the members that own keys.
  const std::set<std::string>& racks() const { return racks_; }
  // Null: the ring is not known.
  const Spread* spread_of(const client::KeyspaceInfo& keyspace) const;

  const Facts& facts;

 private:
  void walk_ring(const ring::Ring& ring);

  std::map<std::string, const Member*> by_id_, by_address_;
  std::set<std::string> silent_, racks_;
  std::vector<const Member*> reporting_;
  std::vector<Spread> spreads_;  // of 1, 2, ... copies
};

}  // namespace parley::api::doctor
