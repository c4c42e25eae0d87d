#include "tests/process/harness.h"

namespace parley::process_test {

std::vector<std::string> with_long_timeout(std::vector<std::string> words) {
  static const std::set<std::string> kVerbs = {"put",       "get",   "del",  "inspect",
                                               "conflicts", "hints", "shell"};
  if (!words.empty() && kVerbs.contains(words.front()))
    words.insert(words.begin(), {"--timeout", "15s"});
  return words;
}

bool can_end_within(Duration limit, const std::function<void()>& action) {
  for (int attempt = 0; attempt < 5; ++attempt) {
    const auto begun = std::chrono::steady_clock::now();
    action();
    if (std::chrono::steady_clock::now() - begun < limit) return true;
  }
  return false;
}

bool comes_to_log(const LocalCluster& cluster, std::size_t i, const std::string& text) {
  return eventually(30s, [&] { return cluster.log(i).find(text) != std::string::npos; });
}

JsonResult cli_json(LocalCluster& cluster, std::size_t i, std::vector<std::string> words,
                    const std::string& input) {
  words.push_back("-o");
  words.push_back("json");
  const RunResult result = cluster.cli(i, with_long_timeout(words), input);
  JsonResult out{result.exit_code, Json::parse(result.out, nullptr, false), result.err};
  std::string line;
  for (const auto& word : words) line += word + " ";
  INFO("parley " << line << "\nstdout: " << result.out << "\nstderr: " << result.err);
  REQUIRE_FALSE(out.json.is_discarded());
  return out;
}

std::set<std::string> values_of(const Json& get) {
  std::set<std::string> out;
  for (const auto& value : get.at("values")) out.insert(value.at("value").get<std::string>());
  return out;
}

std::vector<std::string> keys_owned_by(LocalCluster& cluster, std::size_t ask,
                                       const std::set<std::size_t>& owners, std::size_t count,
                                       const std::string& prefix) {
  std::vector<std::string> keys;
  const auto client = cluster.client({ask}, std::chrono::seconds(5), false);
  for (int i = 0; keys.size() < count && i < 100000; ++i) {
    const std::string key = prefix + std::to_string(i);
    const auto replicas = client->endpoints(key);
    if (!replicas.ok()) continue;
    std::set<std::size_t> found;
    for (const auto& replica : *replicas) found.insert(cluster.index_of(replica.address));
    if (found == owners) keys.push_back(key);
  }
  REQUIRE(keys.size() == count);
  return keys;
}

bool replicas_equal(client::Client& client, const std::string& key) {
  const auto inspected = client.inspect(key);
  return inspected.ok() && inspected->exists && !inspected->diverged;
}

std::size_t count_diverged(client::Client& client, const std::vector<std::string>& keys) {
  return static_cast<std::size_t>(std::count_if(
      keys.begin(), keys.end(), [&](const auto& key) { return !replicas_equal(client, key); }));
}

std::int64_t hints_left(client::Client& client) {
  const auto hints = client.hints();
  if (!hints.ok() || !hints->no_answer.empty()) return -1;
  std::int64_t total = 0;
  for (const auto& row : hints->rows) total += static_cast<std::int64_t>(row.hints);
  return total;
}

}  // namespace parley::process_test
