// For tests that ask a running cluster: one in which all is well, and with which they do what they
// like.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/hash.h"
#include "tests/catch.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {

inline RunOptions three_nodes() {
  RunOptions options;
  options.seed = 1;
  options.features = only_features({});
  options.nodes = 3;
  options.clients = options.keys = 1;
  return options;
}

inline const std::string kRefused = "refused";

// A cluster that has formed, with one key written, and nobody who does anything.
struct Quiet {
  explicit Quiet(const RunOptions& options = three_nodes(),
                 std::optional<membership::ConflictRule> founded = std::nullopt)
      : scene(options) {
    scene.make_nodes();
    for (const auto& node : scene.nodes) {
      if (founded) node->config().conflict_rule = founded;
    }
    scene.start_nodes();
    REQUIRE(scene.form());
    scene.make_clients();
    scene.injector =
        std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients, FaultOptions{});
    WriteRecord& record = scene.history.new_write(0, scene.workload.keys.front(), "all");
    client::PutItem item{record.key, value_of(record.number, 16), std::nullopt};
    record.value_hash = hash64(*item.value);
    Door& door = scene.door(*scene.nodes[0]);
    record.op = door.mint_op();
    const OpId op = record.op;
    scene.history.begin_write(0, scene.world.now());
    const Call call{scene.world.now(), Door::kTimeout};
    record.deadline = call.begun + call.timeout;
    auto result = door.write(std::move(item), "all", op);
    REQUIRE(result.outcome == client::Outcome::Ok);
    scene.history.end_write(0, call, std::move(result), scene.world.now());
  }
  std::string found() const {
    std::string out;
    for (const auto& one : scene.report.violations) out += (out.empty() ? "" : " ") + one.rule;
    for (const auto& one : scene.history.violations()) out += " " + one.rule;
    return out;
  }
  void kill(std::size_t node) { scene.nodes[node]->die(Death::Kill); }
  // Of a key that the history does not know, on all nodes.
  void put(const std::string& key, const std::string& value) {
    Door& door = scene.door(*scene.nodes[0]);
    const OpId op = door.mint_op();
    REQUIRE(door.write({key, value, std::nullopt}, "all", op).outcome == client::Outcome::Ok);
  }
  // What a read through this process shows, or why it is refused.
  std::string get(const SimProcess& from, const std::string& key, const std::string& level) {
    const auto read = scene.door(from).read(key, level);
    if (read.outcome != client::Outcome::Ok) return kRefused + (": " + read.error->message);
    return read.values.empty() ? "nothing" : read.values.front().value;
  }

  Scene scene;
};

}  // namespace parley::sim
