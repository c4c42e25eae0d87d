#include "tests/process/expected.h"

namespace parley::process_test {

client::ReadOptions read_at(const std::string& level, const std::string& keyspace) {
  client::ReadOptions options;
  options.level = level;
  options.keyspace = keyspace;
  return options;
}
client::WriteOptions write_at(const std::string& level, const std::string& keyspace) {
  client::WriteOptions options;
  options.level = level;
  options.keyspace = keyspace;
  return options;
}

void write_all(client::Client& client, const std::string& prefix, std::size_t count,
               const std::string& value, Expected& expected, const std::string& keyspace) {
  std::vector<client::PutItem> items;
  std::vector<Bytes> keys;
  keys.reserve(count);
  for (std::size_t i = 0; i < count; ++i) keys.push_back(prefix + std::to_string(i));
  const auto before = client.get_batch(keys, read_at("quorum", keyspace));
  for (std::size_t i = 0; i < count; ++i) {
    REQUIRE(before[i].outcome == client::Outcome::Ok);
    items.push_back({keys[i], value + std::to_string(i), std::nullopt});
    if (!before[i].context.empty()) items.back().context = before[i].context;
  }
  const auto puts = client.put_batch(items, write_at("quorum", keyspace));
  for (std::size_t i = 0; i < count; ++i) {
    INFO(keys[i] << ": " << (puts[i].error ? puts[i].error->message : ""));
    REQUIRE(puts[i].outcome == client::Outcome::Ok);
    expected[keys[i]] = *items[i].value;
  }
}

std::size_t count_wrong(client::Client& client, const Expected& expected, const std::string& level,
                        const std::string& keyspace) {
  std::vector<Bytes> keys;
  keys.reserve(expected.size());
  for (const auto& [key, value] : expected) keys.push_back(key);
  const auto reads = client.get_batch(keys, read_at(level, keyspace));
  std::size_t wrong = 0;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const bool right = reads[i].outcome == client::Outcome::Ok && reads[i].values.size() == 1 &&
                       reads[i].values[0].value == expected.at(keys[i]);
    wrong += right ? 0 : 1;
  }
  return wrong;
}

std::vector<std::string> keys_of(const Expected& expected) {
  std::vector<std::string> keys;
  keys.reserve(expected.size());
  for (const auto& [key, value] : expected) keys.push_back(key);
  return keys;
}

bool says(const std::string& text, const std::string& word) {
  return text.find(word) != std::string::npos;
}

client::NodeInfo info_of(LocalCluster& cluster, std::size_t i) {
  const auto info = cluster.client({i}, 2s, false)->info();
  return info.ok() ? *info : client::NodeInfo{};
}

}  // namespace parley::process_test
