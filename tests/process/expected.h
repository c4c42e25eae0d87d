// What was acknowledged at quorum, and has to be there whatever becomes of a node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/process/harness.h"

namespace parley::process_test {

using Expected = std::map<std::string, std::string>;

client::ReadOptions read_at(const std::string& level, const std::string& keyspace = "default");
client::WriteOptions write_at(const std::string& level, const std::string& keyspace = "default");

// New keys, or new values in place of what a read shows; every one acked at quorum.
void write_all(client::Client& client, const std::string& prefix, std::size_t count,
               const std::string& value, Expected& expected,
               const std::string& keyspace = "default");
// How many keys a read through this client does not show with exactly the newest value.
std::size_t count_wrong(client::Client& client, const Expected& expected,
                        const std::string& level = "quorum",
                        const std::string& keyspace = "default");
std::vector<std::string> keys_of(const Expected& expected);

bool says(const std::string& text, const std::string& word);
// Nothing where the node does not answer.
client::NodeInfo info_of(LocalCluster& cluster, std::size_t i);

}  // namespace parley::process_test
