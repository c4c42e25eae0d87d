#include "api/doctor/can_stop.h"

#include <algorithm>
#include <map>

#include "api/doctor/cluster.h"
#include "api/doctor/failing_requests.h"
#include "api/doctor/found.h"
#include "api/schema/unwritable.h"
#include "base/option.h"

namespace parley::api::doctor {
namespace {

using MemberSet = std::set<const Member*>;

// What keeps a replica from counting although it answers. Null: nothing.
const char* unfitness(const Facts& facts, const Member& member) {
  if (member.status.ends_with('J') || !member.not_ready.empty()) return "not ready";
  if (is_unwritable(member))
    return is_disk_full(member) ? "out of disk space" : "unable to store writes";
  if (std::ranges::count(facts.status.missed_change, node_address(member)) > 0)
    return "behind a change of the ring";
  return nullptr;
}

// It is 0 if the node does not tell it.
Duration max_clock_offset(const client::NodeInfo& node) {
  for (const auto& [name, text] : node.options) {
    if (name != "membership.max_clock_offset") continue;
    if (const auto offset = parse_duration(text)) return *offset;
  }
  return {};
}

// The requests that fail for lack of the `absent` replicas. Empty if none do.
std::string requests_lost(const client::KeyspaceInfo& keyspace,
                          const membership::Distribution& copies, ring::DcId at,
                          const Placement::Absence& absent) {
  using replication::Level;
  const auto fails = [&](const Level& level, const Placement::Absence& owners) {
    return !failing_requests({level, level}, copies, at, owners).empty();
  };
  const bool serial_fails = fails({Level::Kind::Serial}, absent);
  if (keyspace.name == membership::kSystemKeyspace) return serial_fails ? "the batch log" : "";
  // A level that fails with all replicas, as a local one does at a voter, has nothing to lose.
  const auto judged = [&](const std::string& text) {
    const auto parsed = replication::parse_level(text);
    const Level level = parsed ? *parsed : Level{Level::Kind::All};
    return fails(level, {}) ? std::nullopt : std::optional(level);
  };
  const auto read = judged(keyspace.read_level), write = judged(keyspace.write_level);
  if (read && write) {
    std::string requests = failing_requests({*read, *write}, copies, at, absent);
    if (!requests.empty()) return requests;
  } else if (const auto only = read ? read : write; only && fails(*only, absent)) {
    return "requests at the default level " + to_text(*only);
  }
  return serial_fails ? "serial operations" : "";
}

// The same, if the replicas that refuse stamps are among the `absent`.
std::string stamps_lost(const client::KeyspaceInfo& keyspace,
                        const membership::Distribution& copies, ring::DcId at,
                        const Placement::Absence& absent) {
  const auto level = replication::parse_level(keyspace.write_level);
  if (!level || !has_writer(*level, copies, at, {})) return "";
  return has_writer(*level, copies, at, absent) ? "" : "writes";
}

// Who runs, and whom each of them reaches.
class StopSurvey {
 public:
  StopSurvey(const Cluster& cluster, const StopFacts& facts) : cluster_(cluster), facts_(facts) {
    for (const client::LinkReport& report : facts.reports) {
      const Member* from = cluster.find(report.node);
      if (from == nullptr || !cluster.reports(*from)) continue;
      MemberSet& unreached = unreached_[from];
      for (const std::string& id : report.unreached) unreached.insert(cluster.find(id));
      for (const auto& link : from->broken_links) unreached.insert(cluster.find(link.node));
    }
  }

  bool has_report(const Member& member) const { return unreached_.contains(&member); }
  const MemberSet& unreached_by(const Member& member) const { return unreached_.at(&member); }
  bool seems_down(const Member& member) const {
    return !is_up(member) && std::ranges::all_of(unreached_, [&](const auto& one) {
      return one.second.contains(&member);
    });
  }
  // Those that seem down may instead serve behind a partition, if they are half of the cluster or
  // of their centre. A single machine can do so only as a centre with a local level.
  bool is_down(const Member& member) const {
    if (!seems_down(member)) return false;
    if (facts_.closed.contains(member.node)) return true;
    return !may_serve_unheard(nullptr) && !(cluster_.has_dcs() && may_serve_unheard(&member.dc));
  }

 private:
  bool may_serve_unheard(const std::string* dc) const {
    std::size_t all = 0, unheard = 0;
    for (const Machine& machine : cluster_.machines()) {
      if (dc != nullptr && machine.total.dc != *dc) continue;
      ++all;
      if (std::ranges::all_of(machine.nodes, [this](const Member* node) {
            return !has_report(*node) && !facts_.closed.contains(node->node);
          }))
        ++unheard;
    }
    if (all == 1 && dc != nullptr) return unheard == 1 && has_local_default(*dc);
    return unheard > 1 && 2 * unheard >= all;
  }
  bool has_local_default(const std::string& dc) const {
    const auto is_local = [](const std::string& text) {
      const auto level = replication::parse_level(text);
      return !level || is_local_level(*level);
    };
    return std::ranges::any_of(facts_.live_keyspaces, [&](const client::KeyspaceInfo& one) {
      return factor_in(one.factors, dc) > 0 &&
             (is_local(one.read_level) || is_local(one.write_level));
    });
  }

  const Cluster& cluster_;
  const StopFacts& facts_;
  std::map<const Member*, MemberSet> unreached_;
};

class StopJudge {
 public:
  StopJudge(const Cluster& cluster, const StopFacts& facts, MemberSet stopping)
      : cluster_(cluster), facts_(facts), survey_(cluster, facts), stopping_(std::move(stopping)) {}

  client::StopVerdict judge(const std::vector<std::string>& ignored) && {
    verdict_.nodes = labels(stopping_);
    for (const client::LinkReport& report : facts_.reports) {
      const Member* from = cluster_.find(report.node);
      if (from != nullptr && survey_.has_report(*from)) verdict_.reports.push_back(report);
    }
    if (!std::ranges::all_of(stopping_, [&](const Member* one) { return survey_.is_down(*one); })) {
      check_answers();
      check_hints();
      if (check_ring()) check_keyspaces(ignored);
      check_rebuilds();
      check_clocks();
      if (verdict_.reasons.empty()) check_votes();
    }
    verdict_.can_stop = verdict_.reasons.empty();
    return std::move(verdict_);
  }

 private:
  // Nodes of one centre that lack the same replicas serve the same keys.
  using Outlook = std::pair<ring::DcId, MemberSet>;
  // How many slots lack so many owners in each centre, and who these are.
  struct Lack {
    std::size_t slots = 0;
    MemberSet owners = {};
  };
  using Lacks = std::map<Placement::Absence, Lack>;
  enum class Need : std::uint8_t { Replicas, Stamps };

  void refuse(std::string reason) { verdict_.reasons.push_back(std::move(reason)); }
  std::vector<std::string> labels(const MemberSet& set) const {
    return cluster_.labels([&set](const Member& one) { return set.contains(&one); });
  }
  std::string subject(const MemberSet& set) const {
    const std::vector<std::string> names = labels(set);
    return some_of(names) + (names.size() == 1 ? " is " : " are ");
  }
  bool remains(const Member& member) const {
    return survey_.has_report(member) && !stopping_.contains(&member);
  }
  ring::DcId dc_of(const Member& member) const {
    const std::vector<std::string>& dcs = facts_.status.dcs;
    return static_cast<ring::DcId>(std::ranges::find(dcs, member.dc) - dcs.begin());
  }

  void check_answers() {
    MemberSet silent, doubtful;
    for (const Member& member : cluster_.members()) {
      if (survey_.has_report(member)) continue;
      if (!survey_.seems_down(member))
        silent.insert(&member);
      else if (stopping_.contains(&member) && !survey_.is_down(member))
        doubtful.insert(&member);
    }
    if (!silent.empty()) {
      refuse(subject(silent) +
             "up, but gave no report of links and hints: try again, ask another node, or run this "
             "where the members' client ports can be reached");
    }
    if (!doubtful.empty()) {
      refuse(subject(doubtful) + "down as " + cluster_.own_label() +
             " sees it, but may serve on the other side of a partition: ask a node there");
    }
  }

  void check_hints() {
    MemberSet holders, targets;
    for (const Member* member : stopping_) {
      const std::string address = node_address(*member);
      for (const client::HintRow& row : facts_.hints.rows) {
        if (row.sole_hints == 0 || row.holder != address) continue;
        holders.insert(member);
        targets.insert(cluster_.find(row.target_node));
      }
    }
    if (holders.empty()) return;
    const std::vector<std::string> names = labels(targets);
    refuse("hints on " + some_of(labels(holders)) +
           " may be the only copy of some writes: wait until they are delivered" +
           (names.empty() ? "" : " to " + some_of(names)));
  }

  // Returns whether the owners of the keys are settled and known.
  bool check_ring() {
    using Kind = client::RingChangeKind;
    const auto is_placed = [](const Placement::Centre& one) { return one.own_ring != nullptr; };
    if (facts_.change.kind != Kind::None && facts_.change.kind != Kind::Rebuild) {
      refuse("a change of the ring is under way: wait for its end (see `parley topology status`)");
    } else if (!facts_.forked_with.empty()) {
      refuse("the members disagree on the ring: see `parley doctor`");
    } else if (facts_.live_keyspaces.empty() ||
               std::ranges::none_of(cluster_.placement().centres(), is_placed)) {
      refuse("the owners of the keys are not known: try again, or ask another node");
    } else {
      return true;
    }
    return false;
  }

  std::map<Outlook, MemberSet> coordinators() const {
    MemberSet lost = stopping_;
    for (const Member& member : cluster_.members()) {
      if (survey_.has_report(member) && unfitness(facts_, member) != nullptr) lost.insert(&member);
    }
    std::map<Outlook, MemberSet> out;
    for (const Member& member : cluster_.members()) {
      if (!remains(member)) continue;
      MemberSet absent = survey_.unreached_by(member);
      absent.insert(lost.begin(), lost.end());
      out[{dc_of(member), std::move(absent)}].insert(&member);
    }
    return out;
  }

  Lacks walk_ring(ring::Factors copies, const MemberSet& absent) const {
    std::map<NodeId, const Member*> by_id;
    for (const NodeId& node : facts_.ring->nodes()) {
      if (const Member* one = cluster_.find(to_text(node)); absent.contains(one)) by_id[node] = one;
    }
    Lacks lacks;
    std::size_t previous = facts_.ring->vnodes().back().slot;
    for (const ring::Ring::Vnode& vnode : facts_.ring->vnodes()) {
      Placement::Absence counts;
      MemberSet owners;
      for (const ring::DcId dc : copies.dcs()) {
        const ring::Ring& own = *cluster_.placement().centres()[dc].own_ring;
        for (const NodeId& node : own.preference_list(vnode.slot, copies.of(dc))) {
          if (!by_id.contains(node)) continue;
          const Member* owner = by_id.at(node);
          counts.absent.set(dc, counts.absent.of(dc) + 1);
          if (stopping_.contains(owner) || !cluster_.serves(*owner))
            counts.down.set(dc, counts.down.of(dc) + 1);
          owners.insert(owner);
        }
      }
      Lack& lack = lacks[counts];
      lack.slots += (vnode.slot + kSlotCount - previous - 1) % kSlotCount + 1;
      lack.owners.merge(owners);
      previous = vnode.slot;
    }
    return lacks;
  }

  // Each keyspace gives at most one reason, for the first coordinators that would fail it.
  void check_keyspaces(const std::vector<std::string>& ignored) {
    std::vector<client::KeyspaceInfo> open = facts_.live_keyspaces;
    std::erase_if(open, [&](const auto& one) { return std::ranges::count(ignored, one.name) > 0; });
    const std::map<Outlook, MemberSet> groups = coordinators();
    if (stopping_.size() == cluster_.members().size() && !open.empty())
      refuse(kNoOtherNode);
    else if (groups.empty() && !open.empty() && verdict_.reasons.empty())
      refuse("no other node is known to serve");
    for (const auto& [outlook, at] : groups) check_group(open, outlook, at, Need::Replicas);
    std::erase_if(open, [](const auto& one) { return !needs_stamps(one); });
    for (const auto& [outlook, at] : groups) check_group(open, outlook, at, Need::Stamps);
  }

  // Removes the keyspaces from `open` that these coordinators would fail.
  void check_group(std::vector<client::KeyspaceInfo>& open, const Outlook& outlook,
                   const MemberSet& at, Need need) {
    MemberSet absent = outlook.second;
    for (const Member& member : cluster_.members()) {
      if (need == Need::Stamps && refuses_stamps(member)) absent.insert(&member);
    }
    std::map<ring::Factors, Lacks> walks;
    std::erase_if(open, [&](const client::KeyspaceInfo& keyspace) {
      const ring::Factors copies = cluster_.placement().copies_of(keyspace);
      if (!walks.contains(copies)) walks[copies] = walk_ring(copies, absent);
      return !check_keyspace(keyspace, walks[copies], outlook.first, at, need);
    });
  }

  // Returns whether these coordinators, which are in the centre `dc`, would serve it.
  bool check_keyspace(const client::KeyspaceInfo& keyspace, const Lacks& lacks, ring::DcId dc,
                      const MemberSet& at, Need need) {
    const Placement& placement = cluster_.placement();
    const membership::Distribution copies{placement.copies_of(keyspace),
                                          placement.homes_of(keyspace)};
    std::string requests;  // that fail with the fewest absent
    Lack sum;
    for (const auto& [absent, lack] : lacks) {
      const std::string lost =
          (need == Need::Stamps ? stamps_lost : requests_lost)(keyspace, copies, dc, absent);
      if (lost.empty()) continue;
      if (requests.empty()) requests = lost;
      sum.slots += lack.slots;
      sum.owners.insert(lack.owners.begin(), lack.owners.end());
    }
    if (sum.slots == 0) return true;
    const std::string causes = further_causes(sum.owners, at, need);
    const std::string advice = verdict_.nodes.size() > 1
                                   ? "stop fewer nodes at a time"
                                   : "to accept that, add --ignore=" + keyspace.name;
    refuse(requests + " in '" + keyspace.name + "' would fail for " +
           std::to_string((sum.slots * 100 + kSlotCount - 1) / kSlotCount) + "% of the keys at " +
           some_of(labels(at)) + ", as " +
           (causes.empty() ? "too few replicas would remain: " + advice : causes));
    return false;
  }

  // Why those of the owners that do not stop are of no use to these coordinators.
  std::string further_causes(const MemberSet& owners, const MemberSet& at, Need need) const {
    std::map<std::string, MemberSet> by_cause;
    const std::string cut = "not reachable from " + some_of(labels(at));
    for (const Member* owner : owners) {
      if (stopping_.contains(owner)) continue;
      const char* unfit = survey_.has_report(*owner) ? unfitness(facts_, *owner) : nullptr;
      if (need == Need::Stamps && refuses_stamps(*owner)) unfit = "too far off the cluster's time";
      by_cause[survey_.seems_down(*owner) ? "down" : unfit != nullptr ? unfit : cut].insert(owner);
    }
    std::string text;
    for (const auto& [cause, members] : by_cause)
      text.append(text.empty() ? "" : ", and ").append(subject(members)).append(cause);
    return text;
  }

  void check_rebuilds() {
    if (facts_.change.kind != client::RingChangeKind::Rebuild) return;
    MemberSet waiting;
    for (const Member& member : cluster_.members()) {
      if (remains(member) && member.status == "UJ") waiting.insert(&member);
    }
    if (!waiting.empty())
      refuse(subject(waiting) +
             "not ready, and may be rebuilding from the other replicas: wait for the end");
  }

  // A wrong clock is harmless only while a majority of all machines agrees on the time.
  void check_clocks() {
    std::vector<std::int64_t> clocks;
    MemberSet unknown;
    for (const Machine& machine : cluster_.machines()) {
      MemberSet nodes(machine.nodes.begin(), machine.nodes.end());
      std::erase_if(nodes, [this](const Member* one) { return !remains(*one); });
      const auto node = std::ranges::find_if(
          machine.nodes, [&](const Member* one) { return nodes.contains(one) && one->has_clock; });
      if (node != machine.nodes.end())
        clocks.push_back((*node)->clock_ahead_ms);
      else
        unknown.merge(nodes);
    }
    const std::int64_t max_offset = to_millis(max_clock_offset(facts_.self));
    std::ptrdiff_t agreeing = 0;
    for (const std::int64_t earliest : clocks) {
      const auto agrees = [&](std::int64_t ms) {
        return ms >= earliest && ms - earliest <= max_offset;
      };
      agreeing = std::max(agreeing, std::ranges::count_if(clocks, agrees));
    }
    if (2 * agreeing > std::ssize(cluster_.machines())) return;
    if (agreeing < std::ssize(clocks)) {
      refuse(
          "too few of the remaining clocks agree, so locks, batches and writes with an expiry "
          "would fail: correct the clock that `parley doctor` names");
    } else if (!unknown.empty()) {
      // `parley can-stop` may have asked members whose clocks it cannot compare with the others.
      verdict_.warnings.push_back("the time of " + some_of(labels(unknown)) +
                                  " is not known: if it is wrong, locks, batches and writes with "
                                  "an expiry may fail meanwhile");
    }
  }

  // Requests need no majority of the members, so its loss is only a warning.
  void check_votes() {
    const auto votes = std::ranges::count_if(cluster_.machines(), [this](const Machine& machine) {
      const auto stays = [this](const Member* node) { return remains(*node); };
      return 2 * std::ranges::count_if(machine.nodes, stays) > std::ssize(machine.nodes);
    });
    if (2 * votes > std::ssize(cluster_.machines())) return;
    verdict_.warnings.emplace_back(
        "no majority of the members would remain, so the ring and the keyspaces could not change "
        "meanwhile; a cluster's first batch and a keyspace's first watch are such changes");
  }

  const Cluster& cluster_;
  const StopFacts& facts_;
  const StopSurvey survey_;
  const MemberSet stopping_;
  client::StopVerdict verdict_;
};

}  // namespace

Result<client::StopVerdict> judge_stop(const StopFacts& facts,
                                       const client::StopQuestion& question) {
  const Cluster cluster(facts);
  MemberSet stopping;
  for (const std::string& id : question.nodes) {
    const Member* member = cluster.find(id);
    if (member == nullptr) return invalid("no member has the id '" + id.substr(0, 64) + "'");
    stopping.insert(member);
  }
  if (stopping.empty()) return invalid("name the nodes that are to stop");
  for (const std::string& name : question.ignore) {
    if (name != membership::kSystemKeyspace &&
        std::ranges::count(facts.live_keyspaces, name, &client::KeyspaceInfo::name) == 0)
      return invalid("there is no keyspace '" + name.substr(0, 64) + "' to ignore");
  }
  return StopJudge(cluster, facts, std::move(stopping)).judge(question.ignore);
}

}  // namespace parley::api::doctor
