// ClientRouter: which nodes to ask for a key, in what order. Pure: told what was learned and what
// became of each request, answers with endpoints.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/client/dc_choice.h"
#include "api/schema/topology.h"
#include "base/ids.h"
#include "base/laggards.h"
#include "base/units.h"
#include "ring/ring.h"

namespace parley::client {

enum class Purpose : std::uint8_t {
  Read,
  Write,
  Admin,       // asks something
  Change,      // an admin call after which something may be otherwise
  ChangeOnce,  // one that would do harm if it were carried out twice
};

class ClientRouter {
 public:
  // `given`: distinct, at least one; names too. `learn`: also use the nodes that a topology names.
  ClientRouter(std::vector<Endpoint> given, bool learn, std::string dc = {})
      : given_(std::move(given)), learn_(learn), dc_(given_, std::move(dc)) {}

  DcChoice& dc() { return dc_; }
  const DcChoice& dc() const { return dc_; }

  // Every endpoint worth a try, best first, each once. Reads take the up replicas in turn; writes
  // the first up replica, so that few actors mint versions of one key. Endpoints that failed lately
  // come last; when their penalty is over, one request at a time tries them again.
  // Among the replicas, one that is much slower than another comes last; only a request that
  // `is_timed` may go there first, to find out whether that is still so.
  // `to_leader`: the replicas stay in ring order, since the others would forward to the first.
  // The ports of machines follow the replicas, since a firewall may let only those through.
  // Admin: the given ones, in the order given.
  // Given endpoints of other centres come last, but one of them precedes those that have failed.
  std::vector<Endpoint> order(Purpose purpose, std::optional<Slot> slot, Instant now,
                              bool is_timed = true, std::string_view keyspace = {},
                              bool to_leader = false);
  // The first healthy replica: items with equal homes can share one message.
  std::optional<Endpoint> home(Slot slot, Instant now) const;
  // The port that this node shares with the others of its machine; null if it is alone there.
  const Endpoint* machine_of(const Endpoint& node) const;

  // True at most once a second; when the topology is old, or something went wrong since it came.
  bool should_learn(Instant now);
  void learned(const Topology& topology, Instant now);
  bool has_ring() const { return ring_ != nullptr; }
  // The topology tells the factor of "default", which other keyspaces are taken to have until
  // theirs is known. It is asked for one keyspace at a time, and again when it is old.
  bool should_learn_keyspace(std::string_view keyspace, Instant now);
  // 0: there is no such keyspace.
  void learned_keyspace(const std::string& keyspace, std::uint32_t factor, Instant now,
                        Partitioner partitioner = {});
  // Whole keys are hashed until the keyspace is known. A node forwards what is routed wrongly.
  Partitioner partitioner(std::string_view keyspace) const;

  void answered(const Endpoint& endpoint);
  // How long a request for a key has waited there: until it went well, or in vain.
  void waited(const Endpoint& endpoint, Purpose purpose, Duration time, Instant now);
  // It could not be reached, its connection broke, it is not serving, or it keeps silent.
  void failed(const Endpoint& endpoint, Instant now);
  bool has_failed(const Endpoint& endpoint) const { return penalties_.contains(endpoint); }

 private:
  struct Penalty {
    Duration length{};
    Instant until{};
  };
  struct KnownNode {
    Endpoint client;
    bool up = false;
  };
  struct KnownKeyspace {
    std::uint32_t factor = 0;
    Instant learned_at{};
    Partitioner partitioner = {};
  };
  static constexpr std::size_t kMaxKeyspaces = 256, kMaxNameBytes = 64;
  static constexpr Duration kPenaltyLeast = 1s, kPenaltyMost = 8s;
  static constexpr Duration kTopologyAge = 5s, kLearnPause = 1s;

  std::vector<Endpoint> healthy_first(std::vector<Endpoint> wanted, Instant now);
  std::vector<Endpoint> local_first(std::vector<Endpoint> wanted, Instant now);
  std::vector<Endpoint> up_replicas(Slot slot, std::string_view keyspace) const;
  void list_endpoints(const Topology& topology);
  void append_others(std::vector<Endpoint>& replicas) const;
  Laggards<Endpoint>& laggards(Purpose purpose) {
    return purpose == Purpose::Read ? slow_readers_ : slow_writers_;
  }

  const std::vector<Endpoint> given_;
  const bool learn_;
  DcChoice dc_;
  std::shared_ptr<const ring::Ring> ring_;
  std::uint64_t ring_digest_ = 0;  // as the topology said
  std::uint32_t replication_factor_ = 0;
  std::map<std::string, KnownKeyspace, std::less<>> keyspaces_;
  std::optional<Instant> keyspace_asked_at_;  // and not answered yet
  std::map<NodeId, KnownNode> nodes_;
  std::map<Endpoint, Endpoint> machines_;  // by node
  std::vector<Endpoint> endpoints_;  // of machines and nodes, each once; those that are up first
  std::map<Endpoint, Penalty> penalties_;
  Laggards<Endpoint> slow_readers_, slow_writers_;
  std::uint64_t turn_ = 0;
  std::optional<Instant> learned_at_, asked_at_;
  bool doubted_ = false;
};

}  // namespace parley::client
