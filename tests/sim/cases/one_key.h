// A cluster with one key in view, for tests of serial keys that choose who hears of it.
#pragma once

#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {

inline bool is_about_keys(runtime::Verb verb) {
  return verb >= runtime::Verb::CoordinatePut && verb <= runtime::Verb::DeliverHints;
}
inline bool is_repair(runtime::Verb verb) {
  return verb >= runtime::Verb::SyncCompare && verb <= runtime::Verb::DeliverHints;
}

// Only these exchange copies, and nothing is repaired. All still take each other for alive.
inline void connect_only(DirectedCluster& cluster, const std::string& names) {
  cluster.pass(100ms);
  cluster.is_lost = [names](const DirectedCluster::Request& request) {
    const auto has = [&](char name) { return names.find(name) != std::string::npos; };
    return is_repair(request.verb) ||
           (is_about_keys(request.verb) && !(has(request.from) && has(request.to)));
  };
}

// The key's owners are in the order of their names.
class OneKey {
 public:
  using ConflictRule = membership::ConflictRule;
  using Request = DirectedCluster::Request;
  using Verb = runtime::Verb;

  explicit OneKey(std::string_view members = "ABC", std::uint32_t factor = 3,
                  ConflictRule rule = ConflictRule::LastWriterWins, bool purges = false)
      : cluster(members, factor,
                [this, rule, purges](SimProcess& node) {
                  node.config().conflict_rule = rule;
                  if (purges) turn_purges(node.config(), true);
                  node.disk_delay = [this, name = DirectedCluster::name_at(node.name())] {
                    return name == hanging_disk ? Duration(1h) : Duration(1ms);
                  };
                }),
        key(cluster.key_of("A", members.substr(1))) {}

  void connect(const std::string& names) { connect_only(cluster, names); }
  void lose_also(const std::function<bool(const Request&)>& test) {
    cluster.is_lost = [test, others = cluster.is_lost](const Request& request) {
      return others(request) || test(request);
    };
  }
  // So whoever is asked leads.
  void lose_forwards() {
    lose_also([](const Request& request) { return request.verb == Verb::Lead; });
  }
  void let_one_round_reach(char name) {
    lose_forwards();
    lose_also([name, rounds = 0](const Request& request) mutable {
      return request.to == name && request.verb == Verb::StoreCopy && ++rounds > 1;
    });
  }

  // The sum, or kRefused unless the outcome is ok.
  std::string add(char at, int amount, const OpId& op = {}) {
    const auto result = cluster.door(at).apply(key, {{"INCRBY", std::to_string(amount)}}, op);
    if (!result.error) return std::to_string(result.replies.at(0).integer);
    cluster.pass(1s);  // until the leader has given up too
    return kRefused;
  }
  std::string read(char at) { return cluster.read(at, key, "quorum"); }

  char hanging_disk = 0;
  DirectedCluster cluster;
  const std::string key;
};

}  // namespace parley::sim
