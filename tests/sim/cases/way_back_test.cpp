// Whole nodes after two mishaps at once, or after a join or an upgrade that was taken back: there
// is a way on.
#include "membership/layout/layout.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

using membership::kNewestRelease, membership::kOldestRelease, membership::Release;

constexpr int kKeys = 40;

// Nodes with keys. Node 0 has no seeds, and is the seed of all others.
struct Site {
  explicit Site(std::size_t count, Release release = kNewestRelease)
      : scene(three_nodes()), features(features_of(release)) {
    for (std::size_t i = 0; i < count; ++i) REQUIRE(serves(add()));
    scene.world.run_for(5s);
    Door& door = scene.door(*nodes[0]);
    for (int key = 0; key < kKeys; ++key) {
      const auto put = door.write({std::to_string(key), "v", std::nullopt}, "all", door.mint_op());
      REQUIRE(put.outcome == client::Outcome::Ok);
    }
  }
  SimProcess& operator[](std::size_t i) { return *nodes[i]; }
  SimProcess& add(const std::string& replaces = "", Duration disk_delay = 1ms) {
    const std::string address = "127.0.8." + std::to_string(nodes.size() + 1);
    std::vector<Endpoint> seeds;
    if (!nodes.empty()) seeds.push_back({nodes[0]->address(), 7401});
    nodes.push_back(std::make_unique<SimProcess>(scene.world, scene.kj, scene.vfs, address, seeds,
                                                 scene.draw("node " + address), scene.log()));
    SimProcess& node = *nodes.back();
    node.config().features = features;
    node.config().replace = replaces;
    node.disk_delay = [disk_delay] { return disk_delay; };
    node.start();
    return node;
  }
  bool soon(const std::function<bool()>& done) { return scene.world.run_until(done, 60s); }
  bool serves(const SimProcess& node) {
    return soon([&] { return node.ready(); });
  }
  bool forgets(const SimProcess& node) {
    return soon([&] { return !nodes[0]->has_member(node.address()); });
  }
  void lose(std::size_t i) {
    nodes[i]->die(Death::Kill);
    scene.world.run_for(15s);
  }
  int keys_found(const SimProcess& node) {
    scene.world.run_for(5s);
    int found = 0;
    for (int key = 0; key < kKeys; ++key)
      found += scene.door(node).read(std::to_string(key), "all").found ? 1 : 0;
    return found;
  }

  Scene scene;
  membership::Features features;  // of the nodes that are added
  std::vector<std::unique_ptr<SimProcess>> nodes;
};

TEST_CASE("way back: a replacement and a removal both end (two of five are lost)") {
  const bool removal_first = GENERATE(false, true);
  Site site(5);
  site.lose(4);
  if (removal_first) {
    site[0].remove(site[4].address(), false);
    site.scene.world.run_for(100ms);
  }
  site.lose(3);
  const SimProcess& spare = site.add(site[3].address());
  if (!removal_first) {
    site.scene.world.run_for(30s);
    REQUIRE_FALSE(spare.ready());
    site[0].remove(site[4].address(), false);
  }
  REQUIRE(site.forgets(site[4]));
  REQUIRE(site.serves(spare));
  CHECK(site.keys_found(spare) == kKeys);
}

TEST_CASE("way back: a spare makes no majority, and recover ends its wait") {
  const std::size_t count = GENERATE(3U, 5U);
  Site site(count);
  std::vector<std::string> lost;
  for (std::size_t i = count / 2; i < count; ++i) {
    site.lose(i);
    lost.push_back(site[i].address());
  }
  const SimProcess& spare = site.add(lost.back());
  lost.pop_back();
  site.scene.world.run_for(15s);
  site[0].remove(lost.front(), false);
  site.scene.world.run_for(30s);
  REQUIRE(site[0].has_member(lost.front()));
  site[0].recover(lost);
  REQUIRE(site.serves(spare));
  for (std::size_t i = count / 2; i + 1 < count; ++i) CHECK(site.forgets(site[i]));
  if (count == 3) CHECK(site.keys_found(spare) == kKeys);
}

TEST_CASE("way back: recover works where no node serves (all that remain are old copies)") {
  Site site(3);
  site.lose(2);
  for (const std::size_t i : {0U, 1U}) {
    const DiskImage backup = site[i].disk().durable_image();
    site.lose(i);
    site[i].start();  // the other one learns of a start that the backup lacks
    site.scene.world.run_for(15s);
    site.lose(i);
    site[i].disk().restore(backup);
    site[i].start();
    site.scene.world.run_for(30s);
    REQUIRE_FALSE(site[i].ready());
  }
  site[0].recover({site[2].address()});
  REQUIRE(site.forgets(site[2]));
  for (const std::size_t i : {0U, 1U}) REQUIRE(site.serves(site[i]));
  CHECK(site.keys_found(site[1]) == kKeys);
}

TEST_CASE("way back: a node joins after its aborted join (power cuts amid that start)") {
  const bool was_down = GENERATE(false, true);
  for (Duration cut = 0ms; cut < 1500ms; cut += 100ms) {
    INFO("the power fails after " << to_millis(cut) << " ms");
    Site site(3);
    SimProcess& joiner = site.add("", 100ms);
    REQUIRE(site.soon([&] { return site[0].has_member(joiner.address()); }));
    if (was_down) {
      site.scene.world.run_for(cut / 5);  // before or after its disk says that it is a member
      site.lose(3);
      site[0].remove(joiner.address(), false);
    } else {
      REQUIRE(site.soon([&] { return joiner.layout() != nullptr; }));
      site.scene.world.run_for(50ms);
      joiner.leave([] {});
      REQUIRE(site.soon([&] { return !joiner.running(); }));
    }
    REQUIRE(site.forgets(joiner));
    // With its part of the data it must not found a cluster. But a layout names it one write before
    // its disk knows of the cluster, and until then it has nothing but its seeds.
    const bool is_blank = was_down && cut / 5 <= 100ms;
    if (!is_blank) joiner.config().seeds.clear();
    joiner.start();
    site.scene.world.run_for(cut);
    joiner.die(Death::PowerCut);
    joiner.start();
    REQUIRE(site.serves(joiner));
    CHECK(site[0].has_member(joiner.address()));
    CHECK(site.keys_found(joiner) == kKeys);
  }
}

TEST_CASE("way back: an emptied founder refuses requests, and its advice works") {
  Site site(3);
  const auto start_empty = [&site] {
    site.lose(0);
    site[0].disk().restore({});
    site[0].start();
  };
  start_empty();
  site.scene.world.run_for(3s);
  const auto read = site.scene.door(site[0]).read("0", "one");
  REQUIRE(read.outcome != client::Outcome::Ok);
  CHECK(read.error->message.find("--seed 127.0.8.") != std::string::npos);
  site[0].config().seeds = {{site[1].address(), 7401}};
  start_empty();
  REQUIRE(site.serves(site[0]));
  CHECK(site.keys_found(site[0]) == kKeys);
}

void start_as(SimProcess& node, Release release) {
  if (node.running()) node.die(Death::Kill);
  node.forget_failure();
  node.config().features = features_of(release);
  node.start();
}

void restart_as(Site& site, std::size_t i, Release release) {
  start_as(site[i], release);
  REQUIRE(site.serves(site[i]));
  site.scene.world.run_for(10s);
}

// The formats that the doctor of node 0 names, and its findings with their nodes.
std::string formats_of(Site& site) {
  std::optional<Result<client::Diagnosis>> answer;
  site.scene.door(site[0]).doctor([&answer](auto diagnosis) { answer = std::move(diagnosis); });
  REQUIRE(site.soon([&] { return answer.has_value(); }));
  REQUIRE(answer->ok());
  std::string text = answer->value().formats;
  for (const client::Finding& finding : answer->value().findings) {
    if (finding.id != "can_go_back" && finding.id != "formats_pending") continue;
    text += " " + finding.id;
    for (const std::string& node : finding.nodes) text += " " + node;
  }
  return text;
}

TEST_CASE("way back: it ends with the upgrade of the last member") {
  const std::string old = name_of(kOldestRelease);
  Site site(3, kOldestRelease);
  for (const std::size_t i : {0U, 1U}) restart_as(site, i, kNewestRelease);
  CHECK(formats_of(site) == old + " can_go_back 127.0.8.3");
  restart_as(site, 2, kNewestRelease);
  CHECK(site[0].layout()->formats == kNewestRelease);

  start_as(site[2], kOldestRelease);
  REQUIRE(site.soon([&] { return site[2].failed().has_value(); }));
  CHECK(site[2].failed()->message.find("--compatible-with " + old + " comes too late") !=
        std::string::npos);
  restart_as(site, 2, kNewestRelease);
  CHECK(site.keys_found(site[2]) == kKeys);
}

TEST_CASE("way back: it stays open while a member is down, and then keeps the release out") {
  Site site(3, kOldestRelease);
  for (const std::size_t i : {0U, 1U}) restart_as(site, i, kNewestRelease);
  site.lose(1);
  restart_as(site, 2, kNewestRelease);
  CHECK(formats_of(site) == name_of(kOldestRelease) + " formats_pending");
  restart_as(site, 1, kOldestRelease);
  CHECK(formats_of(site) == name_of(kOldestRelease) + " can_go_back 127.0.8.2");
  CHECK(site.keys_found(site[1]) == kKeys);

  restart_as(site, 1, kNewestRelease);
  CHECK(formats_of(site) == name_of(kNewestRelease));
  const SimProcess& joiner = site.add();
  REQUIRE(site.soon([&] { return joiner.failed().has_value(); }));
  CHECK(joiner.failed()->message.find("formats of " + name_of(kNewestRelease) +
                                      ", which the earlier version at " + joiner.address()) !=
        std::string::npos);
}

TEST_CASE("way back: it ends with the removal of the last member that holds it open") {
  Site site(4, kOldestRelease);
  for (const std::size_t i : {0U, 1U, 2U}) restart_as(site, i, kNewestRelease);
  site.lose(3);
  CHECK(formats_of(site) == name_of(kOldestRelease) + " can_go_back 127.0.8.4");
  site[0].remove(site[3].address(), false);
  CHECK(site.soon([&] { return site[0].view()->has_formats(kNewestRelease); }));
}

}  // namespace
}  // namespace parley::sim
