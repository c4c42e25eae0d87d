// What the admin interface says of troubles, as plain values (see admin_rows.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace parley::client {

// A member that is up, and to which a node cannot connect.
struct BrokenLink {
  std::string node;    // its id
  std::string peer;    // its address and peer port
  std::string reason;  // why an attempt failed
  bool operator==(const BrokenLink&) const = default;
};

// A trouble that only the node itself can see.
struct NodeCondition {
  std::string id;           // of the finding that tells of it
  std::string detail = {};  // it holds no keys
  std::uint64_t count = 0;
  bool operator==(const NodeCondition&) const = default;
};

struct StopQuestion {
  std::vector<std::string> nodes = {};   // their ids, as in the status
  std::vector<std::string> ignore = {};  // keyspaces that may become unavailable
};
// The members that a node has just called in vain, or takes for absent. All are named by id.
struct LinkReport {
  std::string node;
  std::vector<std::string> unreached = {};
};
struct StopVerdict {
  bool can_stop = false;
  // These three are for people: who was meant, why they cannot stop, and what a yes costs.
  std::vector<std::string> nodes = {}, reasons = {}, warnings = {};
  std::vector<LinkReport> reports = {};  // of the members that gave one
};

// A request that took its coordinator long.
struct SlowRequest {
  std::int64_t at_ms = 0;  // since 1970
  std::uint64_t duration_us = 0;
  std::string node = {}, op = {}, keyspace = {}, level = {}, outcome = {}, caller = {};
  std::vector<std::string> waited_for = {};  // replicas
  std::uint64_t token = 0;
  Bytes key = {};  // its first 256 bytes; empty unless whoever asks may read the keyspace
  std::uint32_t key_bytes = 0;  // of the whole key
};

}  // namespace parley::client
