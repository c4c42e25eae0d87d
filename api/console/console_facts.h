// ConsoleFacts: all that the console's page is told at one moment, and its JSON (console.capnp).
// Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/doctor/facts.h"
#include "base/command.h"
#include "base/result.h"
#include "membership/view.h"

namespace parley::api {

// So that an answer stays small in a large cluster.
inline constexpr std::size_t kHintRowsMost = 64;
inline constexpr std::size_t kMaxMachinesAsked = 64, kMaxNodesAsked = 256;

// What one node says of itself.
struct NodeWord {
  client::NodeInfo info;
  std::optional<std::vector<client::FaultRow>> faults;  // nullopt: it allows none
};

struct ConsoleFacts : doctor::Facts {
  std::vector<client::Finding> findings;
  std::map<std::string, NodeWord> words;  // by node_address(), of those that answered
  std::vector<client::WorkRow> work;      // of all nodes; never shrinks: see WorkTally
  std::size_t not_asked = 0;
  std::vector<membership::KeyspaceRecord> keyspaces;
  std::vector<membership::DataCentre> dcs = {};
  std::map<std::string, std::uint16_t> http_ports = {};  // by node id
};

struct ConsoleOrder {
  enum class What : std::uint8_t { Cut, Heal };
  What what = What::Cut;
  std::string a, b;  // see console.capnp
};

std::string cluster_json(const ConsoleFacts& facts);
std::string ring_json(const client::RingInfo& ring);
std::string key_json(const std::string& keyspace, Token token, const client::InspectResult& found,
                     WallTime now);
std::string said_json(const std::string& text);
std::string refusal_json(const std::string& text);

// InvalidArgument, with a line for people: no JSON, or no order.
Result<ConsoleOrder> read_order(ByteView json);

}  // namespace parley::api
