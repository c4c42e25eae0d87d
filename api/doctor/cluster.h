// Cluster: the facts, with the questions that several rules ask of them.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/doctor/facts.h"
#include "api/doctor/placement.h"
#include "api/schema/machine_rows.h"

namespace parley::api::doctor {

using Member = client::StatusRow;
using Machine = client::MachineRow;
using MemberTest = std::function<bool(const Member&)>;

inline bool is_up(const Member& member) { return member.status.starts_with('U'); }
inline bool is_link_broken(const Member& from, const Member& to) {
  return std::ranges::count(from.broken_links, to.node, &client::BrokenLink::node) > 0;
}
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
  // Takes a node_address(). Null also if several members have it.
  const Member* find_at(const std::string& address) const;

  const std::vector<Machine>& machines() const { return machines_; }
  const Machine& machine_of(const Member& member) const { return *machine_by_id_.at(member.node); }
  bool shares_machines() const { return machines_.size() < members().size(); }
  // The word for what holds one replica: "machine", or "node" if that is the same.
  std::string machine_noun() const { return shares_machines() ? "machine" : "node"; }
  // The members that pass the test. If all of a machine do, its total stands for them.
  std::vector<const Member*> select(const MemberTest& test) const;

  bool is_silent(const Member& member) const { return silent_.contains(node_address(member)); }
  // The node asked cannot connect to it, although it is up.
  bool is_out_of_reach(const Member& member) const {
    const Member* self = find(facts.self.node);
    return self != nullptr && is_link_broken(*self, member);
  }
  bool reports(const Member& member) const;
  bool is_changed_by(client::RingChangeKind kind, const Member& member) const;
  bool joins(const Member& member) const;
  // Its copies count for requests.
  bool serves(const Member& member) const;

  // The name of a member or machine, or else its address, or its id if that is not unique.
  std::string label(const Member& member) const;
  std::string label_at(const std::string& address) const;
  std::string machine_label(const Member& member) const { return label(machine_of(member).total); }
  std::string machine_label_at(const std::string& address) const;
  // These two name a machine in the place of all its nodes.
  std::vector<std::string> labels(const MemberTest& test) const;
  std::vector<std::string> labels_at(const std::vector<std::string>& addresses) const;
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
  std::vector<Machine> machines_;
  std::map<std::string, const Machine*> machine_by_id_;  // of each of its nodes
  std::map<std::string, const Member*> by_id_, by_address_;
  std::set<std::string> silent_;
  std::vector<const Member*> reporting_;
  client::DcStatus centres_;
  Placement placement_;
};

}  // namespace parley::api::doctor
