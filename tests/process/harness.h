// What the process tests share: the command line's JSON, keys with chosen owners, unique values.
#pragma once

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tools/local/local_cluster.h"

namespace parley::process_test {

using Json = nlohmann::json;
using local::eventually;
using local::LocalCluster;
using local::LocalClusterOptions;
using local::RunResult;

// The verbs that wait for a disk get a timeout that a busy machine does not reach. A --timeout
// among the words still wins.
std::vector<std::string> with_long_timeout(std::vector<std::string> words);

// This cluster is for tests in which no command is meant to reach the default timeout.
struct PatientCluster : LocalCluster {
  using LocalCluster::LocalCluster;
  RunResult cli(std::size_t i, std::vector<std::string> words, const std::string& input = {}) {
    return LocalCluster::cli(i, with_long_timeout(std::move(words)), input);
  }
};

// The action gets five attempts: a busy machine delays some of them, and a wait in the node all.
bool can_end_within(Duration limit, const std::function<void()>& action);

// A line may reach the log after its effect shows, because another thread writes it.
bool comes_to_log(const LocalCluster& cluster, std::size_t i, const std::string& text);

// `parley ... -o json` at node i, with_long_timeout(); fails the test when it prints no JSON.
struct JsonResult {
  int exit_code = -1;
  Json json;
  std::string err;
};
JsonResult cli_json(LocalCluster& cluster, std::size_t i, std::vector<std::string> words,
                    const std::string& input = {});

std::set<std::string> values_of(const Json& get);

// `count` keys whose owners are exactly this set of nodes.
std::vector<std::string> keys_owned_by(LocalCluster& cluster, std::size_t ask,
                                       const std::set<std::size_t>& owners, std::size_t count,
                                       const std::string& prefix);

// True when every replica of the key is reachable and equal (and, with `must_exist`, has it).
bool replicas_equal(client::Client& client, const std::string& key);

// How many of the keys are not (yet) equal on all their replicas.
std::size_t count_diverged(client::Client& client, const std::vector<std::string>& keys);

// Hints held by any node that is up, as `client`'s node sums them; -1 when it cannot say.
std::int64_t hints_left(client::Client& client);

}  // namespace parley::process_test
