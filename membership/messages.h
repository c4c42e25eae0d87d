// What membership says over streams, apart from the bytes (membership_codec.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "membership/layout/layout_news.h"
#include "membership/member.h"
#include "membership/records/held_keyspace.h"
#include "membership/topology/replacement.h"
#include "membership/view.h"

namespace parley::membership {

// "Which cluster are you?" From a node that has none.
struct JoinAsk {
  NodeId node;
  std::string cluster_name;
  bool would_found = false;   // it is the first of its own seeds
  std::string at = {};        // where peers reach it
  std::string replaces = {};  // the member whose place it is to take, as its operator named it
  Features features = kFeatures;
  std::string waits_for = {};  // why its last attempt ended, for people
  // Its name, perhaps the empty one, if it goes by names: `at` then gives it nobody's place.
  std::optional<std::string> name = std::nullopt;
  bool operator==(const JoinAsk&) const = default;
};

struct JoinAskReply {
  bool has_cluster = false;
  NodeId node;
  bool would_found = false;
  // Only with has_cluster.
  ClusterId cluster;
  std::string cluster_name;
  Bytes cluster_key;
  std::vector<NodeRecord> nodes;
  std::vector<HeldKeyspace> keyspaces;
  // But for None `nodes` has the one member that it is about.
  PlaceVerdict place = PlaceVerdict::None;
  Generation place_generation = 0;  // with Free: the highest one known of that member
  bool holds_data = false;          // who joins copies its share before it owns anything
  LayoutNews layout = {};
  bool operator==(const JoinAskReply&) const = default;
};

// A member tells a node of another cluster, at the address of one of its members, that it looks for
// that member.
struct Greeting {
  ClusterId cluster;
  NodeRecord sender;
  bool operator==(const Greeting&) const = default;
};

// Both directions of the exchange of records.
struct MemberSync {
  struct NodeSummary {
    Claim claim;                // its node, and what the sender believes of it
    Generation generation = 0;  // of the record held
    std::uint64_t version = 0;
    std::uint64_t digest = 0;
    bool operator==(const NodeSummary&) const = default;
  };
  struct KeyspaceSummary {
    KeyspaceId id;
    std::uint64_t version = 0;
    std::uint64_t digest = 0;
    bool operator==(const KeyspaceSummary&) const = default;
  };
  NodeId sender;
  bool asks = false;  // the summaries name all that the sender has: answer with what it lacks
  std::vector<NodeSummary> nodes;
  std::vector<KeyspaceSummary> keyspaces;
  std::vector<NodeRecord> node_records;
  std::vector<HeldKeyspace> keyspace_records;
  std::vector<NodeId> nodes_wanted;
  std::vector<KeyspaceId> keyspaces_wanted;
  LayoutNews layout = {};
  bool operator==(const MemberSync&) const = default;
};

}  // namespace parley::membership
