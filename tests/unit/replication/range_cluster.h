// A Cluster whose keyspace has the separator '/'. `own` and `other` refer to the partition "k/".
#pragma once

#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {

struct RangeCluster : LayoutCluster {
  using Keys = std::vector<Bytes>;

  explicit RangeCluster(bool last_writer = false) : LayoutCluster(last_writer) {
    base.keyspaces[0].partitioner = {'/'};
    tell_all();
  }
  static Bytes row(std::size_t i) { return "k/" + std::to_string(1000 + i); }
  // A higher counter replaces a lower one. Without a value it is a tombstone.
  static Bytes version(std::uint64_t counter, const std::optional<Bytes>& value) {
    VersionSet set;
    set.write({}, {{{StorageId{{1}}, 2}, counter}, !value, {}, value.value_or("")});
    return set.encode();
  }
  void hold_at_owners(const Bytes& key, const Bytes& set) {
    for (const std::size_t owner : owners(key)) hold(owner, key, set);
  }
  Keys fill(std::size_t count, const std::optional<Bytes>& value = "v") {
    Keys keys;
    for (std::size_t i = 0; i < count; ++i)
      hold_at_owners(keys.emplace_back(row(i)), version(1, value));
    return keys;
  }
  void command(const Bytes& key, Command words) {
    ApplyRequest wanted = wanting({std::move(words)}, "all");
    wanted.key = key;
    REQUIRE(apply(own[0], wanted).outcome == Outcome::Ok);
  }

  ScanRequest range(std::size_t limit, KeyRange bounds = {}, const char* level = "quorum") const {
    return {.keyspace = keyspace(),
            .filter = {"k/", {}},
            .wants = ScanWants::Values,
            .rows_most = limit,
            .level = *parse_level(level),
            .deadline = world.now() + 2s,
            .after = "",
            .range = std::move(bounds)};
  }
  ScanReply page(std::size_t at, ScanRequest wanted, Duration timeout = 2s) {
    wanted.deadline = world.now() + timeout;
    std::vector<ScanReply> got;
    coordinator(at).scan(std::move(wanted),
                         [&](ScanReply reply) { got.push_back(std::move(reply)); });
    REQUIRE(world.run_until([&] { return !got.empty(); }, timeout + 1s));
    return got.front();
  }
  // Each page is asked of another node.
  Keys all_pages(ScanRequest wanted) {
    Keys keys;
    for (std::size_t pages = 0; pages < 1000; ++pages) {
      if (!nodes[pages % nodes.size()].replication) continue;
      const ScanReply reply = page(pages % nodes.size(), wanted);
      REQUIRE(reply.error.value_or(Error{}).message == std::string());
      REQUIRE(reply.count <= wanted.rows_most);
      for (const ScannedKey& one : reply.rows) keys.push_back(one.key);
      if (wanted.range) REQUIRE(reply.is_last() == reply.after.empty());
      if (reply.is_last()) return keys;
      REQUIRE((reply.next != wanted.from || reply.after != wanted.after));
      wanted.from = reply.next;
      wanted.after = reply.after;
    }
    FAIL("the pages do not end");
    return keys;
  }
  int calls(std::size_t at, runtime::Verb verb) {
    return std::exchange(nodes[at].rpc->calls[verb], 0);
  }
};

}  // namespace parley::replication::test
