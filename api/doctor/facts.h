// Facts: what one node knows of its cluster at one moment, in the words of the interface Admin.
// Whatever is left empty gives no finding, so a caller may supply only a part.
#pragma once

#include <memory>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/units.h"
#include "ring/ring.h"

namespace parley::api::doctor {

// A partition or key that has reached a threshold of the node asked.
struct Partition {
  std::string keyspace;
  Token token = 0;
  std::optional<Bytes> name = {};          // nullopt: whoever asks may not read the keyspace
  std::vector<std::string> replicas = {};  // their addresses
  std::uint64_t rows = 0, bytes = 0;       // the most that a replica has
  double reads = 0, writes = 0;            // requests a second, through all nodes
  std::uint64_t count = 0;                 // of requests for a full key, or of tombstones
};
// Each list has the worst first.
struct Partitions {
  std::vector<Partition> large = {}, hot = {}, hot_keys = {}, full_keys = {}, tombstones = {};
  std::vector<std::string> no_answer = {};
};

struct Facts {
  WallTime now;
  client::NodeInfo self;
  client::ClusterStatus status;  // has no nodes while the node asked is no member
  std::vector<client::GossipRow> gossip;
  client::Gathered<client::HintRow> hints;
  client::Gathered<client::RepairRow> repair;
  client::RingChange change;
  std::vector<client::KeyspaceInfo> live_keyspaces;
  std::shared_ptr<const ring::Ring> ring;
  std::vector<std::string> lost = {};  // the ids of members whose votes `parley recover` has taken
  std::string forked_with = {};  // the id of a member that has another layout of the same number
  Partitions partitions = {};
};

// Copies what a node says of itself into a StatusRow, or into the message that leads to one.
void copy_health(const auto& from, auto& to) {
  if constexpr (requires { from.ready; })
    to.not_ready = from.ready == "ready" ? "" : from.ready;
  else
    to.not_ready = from.not_ready;
  to.version = from.version;
  to.asked_name = from.asked_name;
  to.certificate_expires_ms = from.certificate_expires_ms;
  to.certificate_error = from.certificate_error;
  to.conditions = from.conditions;
}

}  // namespace parley::api::doctor
