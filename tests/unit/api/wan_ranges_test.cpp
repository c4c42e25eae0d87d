// Ranges, watches and slot sums in a cluster with data centres.
#include "api/admin/slot_sums.h"
#include "replication/feed/feed.h"
#include "replication/version/serial_record.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/replication/range_cluster.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test {
namespace {

struct WatchedSites : WanCluster {
  explicit WatchedSites(const std::vector<std::uint32_t>& factors = {3, 3}) : WanCluster(factors) {
    base.keyspaces[0].partitioner = {'/'};
    base.keyspaces[0].feed_bytes = 1_MiB;
    publish();
    for (ClusterNode& node : nodes) {
      feeds.push_back(std::make_unique<Feed>(
          LogService::World{node.host->loop(), *node.rpc, node.store->get().change_logs(),
                            [&node] { return node.view; }, ++seed << 32U},
          node.replication->coordinator(), 4_KiB, *node.metrics));
      feeds.back()->view_changed(*node.view);
    }
  }
  void edit(const std::function<void(membership::Layout&)>& change) {
    take_layout(membership::lettered::after(*base.layout, change));
    for (std::size_t i = 0; i < nodes.size(); ++i) feeds[i]->view_changed(*nodes[i].view);
    world.run_for(1s);
  }
  void set_west(std::uint32_t factor) {
    edit([factor](auto& layout) {
      REQUIRE(alter_keyspace(layout, "default", {.factors = {{"east", 3}, {"west", factor}}}).ok());
    });
    edit(membership::hand_over);
    edit([](auto& layout) { end_change(layout, {}); });
  }
  // The events since `position`, which moves on.
  std::string watch(std::size_t at) {
    const auto enable = [](const std::function<void(Status)>& done) { done(Done{}); };
    const auto follower = std::move(*feeds[at]->follow({{"k/", position}, "default", 2s, enable}));
    std::string all;
    for (int i = 0; i < 6; ++i) {
      Result<FeedPage> page = Error{};
      follower->next(1s, [&](Result<FeedPage> got) { page = std::move(got); });
      world.run_for(2s);
      if (!page) return all + "error: " + page.error().message;
      position = page->position;
      for (const FeedEvent& event : page->events) {
        if (event.kind != FeedEvent::Kind::Synced)
          all += event.key.empty() ? "reset " : event.key + " ";
      }
    }
    return all;
  }
  ScanRequest rows(const char* level) const {
    return {.keyspace = keyspace(),
            .filter = {"k/", {}},
            .wants = ScanWants::Values,
            .level = *parse_level(level),
            .deadline = world.now() + 2s,
            .after = "",
            .range = KeyRange{}};
  }
  std::string range(std::size_t at, const char* level) {
    std::vector<ScanReply> got;
    coordinator(at).scan(rows(level), [&](ScanReply reply) { got.push_back(std::move(reply)); });
    REQUIRE(world.run_until([&] { return !got.empty(); }, 3s));
    std::string all = got[0].error ? "error" : "";
    for (const ScannedKey& row : got[0].rows) all += row.key + " ";
    return all;
  }
  // The owners in west hold different promises, and no proposal for them.
  void unsettle(const std::string& key) {
    SerialRecord serial = SerialRecord::of(*VersionSet::decode(RangeCluster::version(1, "v")));
    for (std::size_t i = kWest; i < nodes.size(); ++i) {
      serial.promise = {nodes[i].host->loop().wall(), i};
      hold(i, key, serial.encode());
    }
  }

  std::vector<std::unique_ptr<Feed>> feeds;
  std::string position = "now";
};

TEST_CASE_METHOD(WatchedSites,
                 "local range and watch: an unsettled serial key holds up no other (a cut)",
                 "[dc]") {
  cut_off(kWest);
  CHECK(watch(kWest).empty());
  unsettle("k/a");
  put(kWest, "k/b", "v", "local_quorum");
  put(kEast, "k/c", "v", "local_quorum");
  round_trips();
  CHECK(range(kWest, "local_quorum") == "k/a k/b ");
  CHECK(range(kEast, "quorum") == "k/c ");
  CHECK(round_trips() == 0);
  CHECK(watch(kWest + 1) == "k/a k/b ");
  CHECK(range(kWest, "quorum") == "error");
  CHECK(range(kEast, "each_quorum") == "error");
  CHECK(watch(kEast) == "reset k/c ");
}

TEST_CASE_METHOD(WatchedSites, "remote range: the round trip alone causes no hedge", "[dc]") {
  put(kWest, "k/a", "v", "all");
  get(kWest, "k/a", "all");
  CHECK(range(kWest, "quorum") == "k/a ");
  CHECK(calls(runtime::Verb::ListRows) == 2);
}

TEST_CASE_METHOD(WatchedSites, "local range delete: a serial row shields no other", "[dc]") {
  cut_off(kWest);
  unsettle("k/0");
  for (std::size_t i = 0; i < 80; ++i) put(kWest, RangeCluster::row(i), "v", "local_quorum");
  const api::ServeOptions serve;
  fake::KvParts parts{nodes[kWest].host->loop(), coordinator(kWest),
                      [this] { return nodes[kWest].view; }};
  api::kv::Access access{parts.world(serve), {}};
  const auto caller = std::make_shared<api::kv::Caller>();
  auto plan = *access.plan(*caller, "", api::kv::Operation::Write, {});
  plan.level = {Level::Kind::LocalQuorum};
  std::string said;
  access.delete_range(caller, plan, rows("local_quorum"),
                      [&](const auto& result) { said = result.error.value_or(Error{}).message; });
  world.run_for(3s);
  CHECK(said.substr(0, 8) == "80 of 81");
  CHECK(range(kWest, "local_quorum") == "k/0 ");
}

struct BusyProposer final : membership::LayoutProposer {
  void propose(membership::Proposal, Chosen done) override {
    done(Error{ErrorCode::Overloaded, "too many changes"});
  }
  void spread(std::function<void(bool)> done) override { done(true); }
};

TEST_CASE_METHOD(WatchedSites,
                 "refusals: those of a watch and a batch are counted (busy members)") {
  const std::string busy = GENERATE("logs", "enabling", "batch log");
  CAPTURE(busy);
  if (busy == "enabling") base.keyspaces[0].feed_bytes = 0;
  if (busy == "batch log")
    std::erase_if(base.keyspaces, [](const auto& one) { return one.name == "system"; });
  publish();
  for (std::size_t i = 1; i < nodes.size(); ++i)
    refuse(i, runtime::Verb::ListChanges, ErrorCode::Overloaded);
  const api::ServeOptions serve;
  BusyProposer proposer;
  fake::KvParts parts{nodes[0].host->loop(), coordinator(0), [this] { return nodes[0].view; },
                      &proposer};
  api::kv::Access access{
      {serve, parts.loop, parts.coordinator, parts.view, [] { return ""; }, nullptr, parts.editor,
       parts.broker, *feeds[0], parts.background, parts.degraded_reads, parts.time},
      {}};
  const auto caller = std::make_shared<api::kv::Caller>();
  std::optional<Error> error;
  std::unique_ptr<Follower> follower;
  if (busy == "batch log") {
    access.batch(caller, {}, {{{"", "k", "v"}}},
                 [&](const BatchReply& reply) { error = reply.error; });
  } else {
    const auto plan = *access.plan(*caller, "", api::kv::Operation::Export, {});
    follower = std::move(*access.watch(caller, plan, {}));
    follower->next(1s, [&](const Result<FeedPage>& page) {
      if (!page) error = page.error();
    });
  }
  world.run_for(5s);
  CHECK(error.value().code == ErrorCode::Overloaded);
  CHECK(access.budget().refused == 1);
}

TEST_CASE("watch: it follows the home until its own centre is filled", "[dc]") {
  WatchedSites c({3, 0});
  CHECK(c.watch(WanCluster::kWest).empty());
  c.put(0, "k/a", "v", "quorum");
  CHECK(c.watch(WanCluster::kWest) == "k/a ");
  const std::string in_home = c.position;
  c.set_west(3);
  CHECK(c.watch(WanCluster::kWest) == "reset ");
  c.position = in_home;
  CHECK(c.watch(WanCluster::kEast).empty());
}

TEST_CASE_METHOD(WatchedSites, "watch: it resets (its centre had no replicas meanwhile)", "[dc]") {
  CHECK(watch(kWest).empty());
  put(kEast, "k/a", "v", "local_quorum");
  CHECK(watch(kWest) == "k/a ");
  set_west(0);
  set_west(3);
  CHECK(watch(kWest) == "reset k/a ");
}

TEST_CASE_METHOD(WanCluster, "slot sums: only the centres of the level are asked and count",
                 "[dc]") {
  const repair::RepairOptions repair_options;
  std::vector<std::unique_ptr<repair::Repair>> repairs;
  std::list<api::SlotSumService> services;
  for (ClusterNode& node : nodes) {
    const auto view = [&node] { return node.view; };
    repairs.push_back(
        repair::make_repair({repair_options, node.host->loop(), *node.rpc, node.store->get(),
                             node.replication->replica(), node.replication->hints(), view, Logger{},
                             *node.metrics, node.replication->pacer()},
                            Random(1)));
    services.emplace_back(api::SlotSumService::World{node.host->loop(), *node.rpc,
                                                     node.store->get(), *repairs.back(), view});
  }
  const auto sum_in_west = [&](const char* level) {
    std::vector<client::SlotSum> got;
    services.back().gather("", 0, 1, level, 2s, [&](const auto& sums) { got = sums->slots; });
    REQUIRE(world.run_until([&] { return !got.empty(); }, 2s));
    return !got[0].is_agreed() ? "none" : std::string(got[0].sum == 0 ? "empty" : "filled");
  };
  CHECK(sum_in_west("each_quorum") == "empty");
  for (std::size_t i = 0; i < kWest; ++i)
    repairs[i]->record_changed(storage::kDefaultKeyspace, 0, "k", 0, 7);
  round_trips();
  CHECK(sum_in_west("local_quorum") == "empty");
  CHECK(round_trips() == 0);
  CHECK(sum_in_west("") == "filled");
  CHECK(sum_in_west("each_quorum") == "none");
  cut_off(kWest);
  CHECK(sum_in_west("each_quorum") == "none");
}

}  // namespace
}  // namespace parley::replication::test
