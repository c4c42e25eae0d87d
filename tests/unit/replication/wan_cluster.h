// Layouts and a Cluster whose members are in the data centres east, west and north.
#pragma once

#include "replication/batch/batch_finisher.h"
#include "tests/unit/membership/test_layouts.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication::test {

inline constexpr ring::DcSet kEastHome{0b001}, kWestHome{0b010}, kThreeHomes{0b111};

// Puts `size` members into each centre, in their order.
inline void split_into_dcs(membership::Layout& layout, std::size_t size,
                           const std::vector<std::uint32_t>& factors, ring::DcSet homes) {
  layout.dcs = {{0, "east"}, {1, "west"}, {2, "north"}};
  layout.dcs.resize(factors.size());
  for (std::size_t i = 0; i < layout.members.size(); ++i)
    layout.members[i].record.ring.dc = static_cast<ring::DcId>(i / size);
  for (membership::KeyspaceRecord& keyspace : layout.keyspaces) {
    for (const auto& dc : layout.dcs) keyspace.dcs.factors.set(dc.id, factors[dc.id]);
    keyspace.dcs.homes = homes;
    keyspace.replication_factor = keyspace.dcs.factors.total();
  }
}

// Each centre has three nodes. A request that takes less than kRoundTrip has not crossed the WAN.
struct WanCluster : Cluster {
  static constexpr Duration kRoundTrip = 200ms;
  static constexpr std::size_t kEast = 0, kWest = 3, kNorth = 6;  // their first nodes

  explicit WanCluster(const std::vector<std::uint32_t>& factors = {3, 3},
                      ring::DcSet homes = kEastHome)
      : Cluster(3 * factors.size()) {
    membership::Layout layout = *base.layout;
    layout.keyspaces.push_back({.id = {{9}}, .name = "system", .number = 2});
    layout.next_keyspace_number = 3;
    split_into_dcs(layout, 3, factors, homes);
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      base.members[i].record.ring = layout.members[i].record.ring;
      for (std::size_t j = 0; j < nodes.size(); ++j) {
        if (i / 3 != j / 3) world.rules(address(i), address(j)) = {kRoundTrip / 2, kRoundTrip / 2};
      }
    }
    take_layout(layout);
    connect();
  }
  void take_layout(const membership::Layout& layout) {
    membership::set_layout(base, layout);
    base.dcs = layout.dcs;
    publish();
    for (const ClusterNode& node : nodes) node.replication->batches()->view_changed(base);
  }
  void connect() {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      coordinator(i).inspect({keyspace(), "k", world.now() + 2s}, [](const InspectReply&) {});
    world.run_for(2s);
  }
  // Nobody has noticed it yet.
  void cut_off(std::size_t first) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      for (std::size_t j = first; j < first + 3 && i / 3 != first / 3; ++j)
        world.cut(address(i), address(j));
    }
  }
  void lose(std::size_t first) {
    for (std::size_t i = first; i < first + 3; ++i) kill(i);
    publish();
  }
  // The owners of "k" in the centre that begins with this node.
  std::vector<std::size_t> owners_in(std::size_t first) const {
    std::vector<std::size_t> found;
    for (const NodeId& node :
         owners_of(base, base.keyspaces[0], slot_of(record_key("k").token)).nodes) {
      const std::size_t i = node.octets[0] - std::size_t{1};
      if (i / 3 == first / 3) found.push_back(i);
    }
    return found;
  }

  ApplyReply apply(std::size_t at, const std::string& key, const Command& command,
                   const std::string& level) {
    std::optional<ApplyReply> got;
    coordinator(at).apply({keyspace(), key, {command}, *parse_level(level), world.now() + 2s},
                          [&](ApplyReply reply) { got = std::move(reply); });
    REQUIRE(world.run_until([&] { return got.has_value(); }, 3s));
    return got.value();
  }
  BatchReply batch(std::size_t at, const std::string& key, const std::string& level) {
    std::optional<BatchReply> got;
    coordinator(at).batch({{request(key, "v", level)}, world.now() + 2s},
                          [&](BatchReply reply) { got = std::move(reply); });
    REQUIRE(world.run_until([&] { return got.has_value(); }, 3s));
    return got.value();
  }
  std::string text(std::size_t at, const std::string& key, const std::string& level) {
    const ReadReply read = get(at, key, level);
    if (read.error) return read.error->message;
    std::string all;
    for (const ReadValue& one : read.values) all += (all.empty() ? "" : "|") + one.value;
    return all;
  }

  // These two count since they were last called.
  std::int64_t round_trips() {
    return (world.now() - std::exchange(lap, world.now())) / kRoundTrip;
  }
  int calls(runtime::Verb verb) {
    int sum = 0;
    for (ClusterNode& node : nodes) sum += node.rpc ? std::exchange(node.rpc->calls[verb], 0) : 0;
    return sum;
  }
  // The number of nodes that have the same record as the first one.
  std::size_t equal_copies(const std::string& key) {
    const std::uint64_t digest = record(0, key).digest;
    std::size_t equal = 0;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (digest != 0 && record(i, key).digest == digest) ++equal;
    }
    return equal;
  }

  Instant lap;
};

inline void check_mentions(const std::string& text, std::initializer_list<const char*> parts) {
  for (const char* part : parts) {
    CAPTURE(text, part);
    CHECK(text.find(part) != std::string::npos);
  }
}

inline std::string outcome_text(const WriteReply& reply) {
  return to_text(reply.outcome) + (reply.error ? ": " + reply.error->message : "");
}

}  // namespace parley::replication::test
