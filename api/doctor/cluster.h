// Cluster: the facts, with the questions that several rules ask of them.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/doctor/facts.h"
#include "api/doctor/placement.h"

namespace parley::api::doctor {

using Member = client::StatusRow;

inline bool is_up(const Member& member) { return member.status.starts_with('U'); }
std::string name_or_address(const auto& node) {
  return node.name.empty() ? node.address : node.name;
}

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
  std::string own_label() const;
  // A node's own words, as one short line with names in the place of addresses.
  std::string quote(const std::string& text) const;

  bool has_dcs() const { return !facts.status.dcs.empty(); }
  const client::DcStatus& centres() const { return centres_; }
  // All members of its data centre are down or cut off.
  bool is_in_unreachable_dc(const Member& member) const;
  const Placement& placement() const { return placement_; }

  const Facts& facts;

 private:
  std::map<std::string, const Member*> by_id_, by_address_;
  std::set<std::string> silent_;
  std::vector<const Member*> reporting_;
  client::DcStatus centres_;
  Placement placement_;
};

}  // namespace parley::api::doctor
