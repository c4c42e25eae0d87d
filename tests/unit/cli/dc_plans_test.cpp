// Which data centres a restore and a fault concern.
#include "tests/catch.h"
#include "tools/cli/backup/manifest.h"
#include "tools/cli/backup/restore_dcs.h"
#include "tools/cli/verbs/fault_plan.h"

namespace parley::cli::backup {
namespace {

using client::KeyspaceSettings;

KeyspaceSettings in_two_dcs() {
  return {.read_level = "local_quorum",
          .write_level = "2",
          .factors = {{"east", 2}, {"west", 5}},
          .homes = {"west"}};
}

// `default`, or the keyspace itself if it exists, is in all these centres. Its home is the last.
std::string placed(const KeyspaceSettings& saved, const std::vector<std::string>& dcs,
                   bool exists = false, const KeyspaceSettings& asked = {}) {
  TargetDcs target{.usable = dcs, .exists = exists};
  for (const std::string& dc : dcs) {
    target.present.factors.push_back({dc, 3});
    target.present.homes = {dc};
  }
  const auto out = place_keyspace(saved, asked, target);
  if (!out) return out.error().message;
  if (dcs.empty()) return std::to_string(out->replication_factor) + " " + out->read_level;
  return client::factors_text(out->factors) + " " + client::dcs_text(out->homes) + " " +
         out->write_level;
}

TEST_CASE("restore: a keyspace keeps its centres as far as the cluster has them", "[backup]") {
  const KeyspaceSettings saved = in_two_dcs();
  CHECK(placed(saved, {"west", "east", "north"}) == "east=2,west=5 west 2");
  CHECK(placed(saved, {"west", "east", "north"}, true) == "east=2,west=5 west 2");
  CHECK(placed(saved, {"east", "north"}) == "east=2 east 2");
  CHECK(placed(saved, {"east", "north"}, true) == "east=2,north=5 north 2");
  CHECK(placed(saved, {"south", "north"}) == "north=5,south=5 north 2");
  CHECK(placed(saved, {}) == "5 quorum");
  CHECK(placed({4, "lww", "one", "all"}, {"a", "b"}) == "a=4,b=4 b all");
}

TEST_CASE("restore: --rf and --home overrule the backup, or are refused", "[backup]") {
  const auto with = [](const KeyspaceSettings& asked) {
    return placed(in_two_dcs(), {"east", "west", "north"}, false, asked);
  };
  CHECK(with({1}) == "east=1,west=1 west 1");
  CHECK(with({.homes = {"east"}}) == "east=2,west=5 east 2");
  CHECK(with({.factors = {{"west", 0}, {"east", 3}}}) == "east=3 east 2");
  CHECK(with({.factors = {{"west", 0}}}).starts_with("--rf gives no"));
  CHECK(with({.factors = {{"south", 1}}}).ends_with("can name east,west,north"));
  CHECK(with({.homes = {"north"}}).starts_with("--home needs"));
}

TEST_CASE("manifest: factors, homes, level and centre are kept", "[backup]") {
  Manifest manifest{"cluster", "shop", "", "2030-01-31T12:00:00.000Z"};
  manifest.keyspaces = {{"carts", "id", in_two_dcs(), std::vector<Part>(kParts)}};
  manifest.keyspaces.front().settings.ttl_ms = 0;
  manifest.level = "local_quorum";
  manifest.dc = "west";
  CHECK(*decode_manifest(encode_manifest(manifest)) == manifest);
}

TEST_CASE("fault: centres and full names are nodes, and a shared name is refused", "[fault]") {
  const std::vector<NamedNode> nodes = {{"127.0.0.1", "aaaaa", 1, "parley-0", "east"},
                                        {"127.0.0.2", "bbbbb", 1, "parley-0", "west"},
                                        {"127.0.0.3", "ccccc", 1, "parley-1", "west"}};
  using Places = std::vector<std::size_t>;
  CHECK(*find_nodes(nodes, "West") == Places{1, 2});
  CHECK(*find_nodes(nodes, "east/parley-0,parley-1") == Places{0, 2});
  CHECK(find_nodes(nodes, "parley-0").error().message.ends_with("as in east/parley-0"));
  const auto cuts = [&](std::vector<std::string> words) {
    return plan_faults({.verb = "partition", .words = std::move(words)}, nodes)->size();
  };
  CHECK(cuts({"east/west"}) == 4);
  CHECK(cuts({"west/parley-0", "/", "east"}) == 2);
}

}  // namespace
}  // namespace parley::cli::backup
