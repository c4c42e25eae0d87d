// What the tests of the purge share.
#pragma once

#include <chrono>

#include "tests/process/expected.h"

namespace parley::process_test {

inline constexpr const char* kQuickPurge = "--set=purge.after=1s";

inline void delete_all(client::Client& client, const std::vector<std::string>& keys,
                       const std::string& level) {
  const auto reads = client.get_batch(keys, read_at(level));
  std::vector<client::PutItem> items;
  items.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    items.push_back({keys[i], std::nullopt, reads[i].context});
  }
  for (const auto& result : client.put_batch(std::move(items), write_at(level))) {
    INFO((result.error ? result.error->message : ""));
    REQUIRE(result.outcome == client::Outcome::Ok);
  }
}

// Every replica answers, and has not even a tombstone of these keys.
inline bool are_erased(client::Client& client, const std::vector<std::string>& keys) {
  return std::ranges::all_of(keys, [&](const std::string& key) {
    const auto copies = client.inspect(key);
    return copies.ok() && std::ranges::all_of(copies->replicas, [](const auto& row) {
             return client::copy_state(row) == client::CopyState::Nothing;
           });
  });
}

// With kQuickPurge: until a purge covers all that is deleted or has expired by now.
inline void wait_for_purge_age() {
  const auto old_enough = std::chrono::system_clock::now() + 1050ms;
  REQUIRE(eventually(20s, [&] { return std::chrono::system_clock::now() > old_enough; }));
}

inline void run_purge(LocalCluster& cluster, std::size_t node = 0) {
  const RunResult result = cluster.cli(node, {"purge", "--wait"});
  INFO(result.err << cluster.log(node));
  REQUIRE(result.exit_code == 0);
  CHECK(result.out.starts_with("erased the tombstones from before "));
}

// Has keys that stay, and keys for the test to delete.
struct PurgeCluster : LocalCluster {
  explicit PurgeCluster(LocalClusterOptions options = {.nodes = 3, .flags = {kQuickPurge}})
      : LocalCluster(std::move(options)) {
    REQUIRE(start());
    write("live-", live);
    write("doomed-", doomed);
  }
  std::unique_ptr<client::Client> at(std::size_t node) const { return client({node}, 20s, false); }
  void write(const std::string& prefix, Expected& expected) const {
    const auto writer = at(0);
    write_all(*writer, prefix, 20, "value ", expected);
    REQUIRE(eventually(20s, [&] { return count_diverged(*writer, keys_of(expected)) == 0; }));
  }
  void delete_doomed(const std::string& level = "all") const {
    delete_all(*at(0), keys_of(doomed), level);
  }
  bool has_erased_doomed() const { return are_erased(*at(0), keys_of(doomed)); }
  void purge_doomed() {
    delete_doomed();
    wait_for_purge_age();
    run_purge(*this);
    REQUIRE(has_erased_doomed());
  }
  Json purge_status() { return cli_json(*this, 0, {"status"}).json.at("purge"); }

  Expected live, doomed;
};

}  // namespace parley::process_test
