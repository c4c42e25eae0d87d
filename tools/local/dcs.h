// The data centres of a cluster on this machine, and the operator's steps that set them up.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/client.h"
#include "tools/local/process.h"

namespace parley::local {

struct DcSize {
  std::string name;
  std::size_t nodes = 0;
  bool operator==(const DcSize&) const = default;
};

// Nodes are numbered through the centres in this order. Empty: the cluster has no centres.
using Dcs = std::vector<DcSize>;

// "east=3,west=3". The error says what is wrong with the text.
Result<Dcs> parse_dcs(std::string_view text);
std::string dcs_text(const Dcs& dcs);

std::size_t node_count(const Dcs& dcs);
// The nodes of a centre. Empty if there is no such centre.
std::vector<std::size_t> nodes_in(const Dcs& dcs, std::string_view name);
// The centre of a node. Empty if it is in none.
std::string dc_of(const Dcs& dcs, std::size_t node);

// These steps may be repeated. They try until `limit` has passed or `stop` returns true.
//
// Adds the centres that the cluster lacks. If it has none, its members form the first.
Status add_dcs(client::Client& client, const Dcs& dcs, WallDuration limit,
               const std::function<bool()>& stop);
// Gives `default` up to three replicas in each centre, and waits until the client's node knows that
// all are filled.
Status spread_default_keyspace(client::Client& client, const Dcs& dcs, WallDuration limit,
                               const std::function<bool()>& stop);

}  // namespace parley::local
