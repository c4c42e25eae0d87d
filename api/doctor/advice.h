// What several cures must know before they advise: who may be started, and what can be changed.
#pragma once

#include <string>
#include <vector>

#include "api/doctor/cluster.h"

namespace parley::api::doctor {

// `parley remove` or `parley recover` has named it, so no cure may say to start it.
bool is_given_up(const Cluster& cluster, const Member& member);
// The centre is being removed, or all its members are given up.
bool is_given_up(const Cluster& cluster, const std::string& dc);

struct Votes {
  std::size_t up = 0, all = 0;
  bool is_majority() const;
};
// The votes for changes that the members with this property have.
Votes count_votes(const Cluster& cluster, const MemberTest& counts);
// Without a majority, every command that changes the ring or a keyspace is refused.
bool has_majority(const Cluster& cluster);

// "Start a and b, or check their network. ", or nothing if no member is down that may come back.
std::string start_advice(const Cluster& cluster);
// " with --dc west", or nothing in a cluster without centres.
std::string with_dc_flag(const Cluster& cluster, const std::string& dc);
// "`parley dc remove east`", with a --home if some keyspace would be left without one.
std::string dc_remove_command(const Cluster& cluster, const std::string& dc);
// The centre that `parley recover` has left with replicas and no members. Empty: there is none.
std::string emptied_dc(const Cluster& cluster);
std::string emptied_dc_cure(const Cluster& cluster, const std::string& dc);
// What to do about the owners of keys that do not serve, in sentences that each end with a blank.
std::string absent_owners_cure(const Cluster& cluster);

}  // namespace parley::api::doctor
