// The finding about members that are up, and cannot connect to each other.
#include "api/doctor/advice.h"
#include "api/doctor/rules.h"

namespace parley::api::doctor {
namespace {

using MemberSet = std::set<const Member*>;

// All members that the same others cannot connect to.
struct Targets {
  MemberSet members;
  std::set<std::string> ports;
};

std::vector<std::string> labels_of(const Cluster& cluster, const MemberSet& members) {
  return cluster.labels([&members](const Member& one) { return members.contains(&one); });
}

}  // namespace

Found link_broken(const Cluster& cluster) {
  constexpr std::size_t kMaxGroups = 2;  // such as the two directions of one cut
  std::map<std::pair<const Member*, std::string>, MemberSet> sources;  // by target and port
  MemberSet ends;
  Found out;
  for (const Member* from : cluster.reporting()) {
    for (const client::BrokenLink& link : from->broken_links) {
      const Member* to = cluster.find(link.node);
      if (to == nullptr || !is_up(*to) || !to->refusal.empty() || is_given_up(cluster, *to))
        continue;
      sources[{to, link.peer.substr(link.peer.rfind(':') + 1)}].insert(from);
      ends.insert({from, to});
      if (!out.cure.empty()) continue;
      out.cure = "Check the firewalls and routes from " + from->address + " to " + link.peer +
                 " (" + cluster.quote(link.reason.substr(link.reason.rfind(": ") + 1)) +
                 "). Both ends are up and keep their data. Stop no other " +
                 cluster.machine_noun() + " meanwhile.";
    }
  }
  std::map<MemberSet, Targets> groups;
  for (const auto& [target, from] : sources) {
    groups[from].members.insert(target.first);
    groups[from].ports.insert(target.second);
  }
  std::size_t told = 0, others = 0;
  for (const auto& [from, to] : groups) {
    if (++told > kMaxGroups) {
      others += from.size() * to.members.size();
      continue;
    }
    out.summary += (told > 1 ? "; " : "") + some_of(labels_of(cluster, from)) +
                   " cannot connect to " + some_of(labels_of(cluster, to.members)) +
                   " on TCP port" + (to.ports.size() > 1 ? "s " : " ") +
                   some_of({to.ports.begin(), to.ports.end()});
  }
  if (others > 0) out.summary += " (likewise " + counted(others, "other link") + ")";
  out.nodes = labels_of(cluster, ends);
  return out;
}

}  // namespace parley::api::doctor
