#include "replication/feed/feed.h"

#include "replication/feed/backlog.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

FeedFacts facts_of(std::initializer_list<MemberTag> members, std::uint8_t copies = 3,
                   std::set<MemberTag> departed = {}) {
  FeedFacts facts{7, 1, copies, {}, std::move(departed)};
  for (const MemberTag member : members) facts.members[member];
  return facts;
}

Position position_of_three() {
  return first_position(facts_of({1, 2, 3}), {{1, {1, 1}}, {2, {2, 2}}, {3, {3, 3}}}, {50});
}

TEST_CASE("feed position: it reads back only whole, with its keyspace and prefix", "[feed]") {
  const Position full{1, 2, 3, 4, 1, {6}, {{7, {{8, 9}}}, {10, std::nullopt}}, 11, {12}};
  const std::string text = encode_position(full, "orders", "p");
  CHECK(text ==
        "AQEAAAAAAAAAAgAAAAMAAAAEAQYAAAAAAAAAAgAHAAAAAAAAAAgAAAAAAAAACQAAAAoAAAAAAAA"
        "A__________8AAAAAAQsAAAAAAAAAAQwAAAAAAAAA4udEvQ");
  CHECK(*decode_position(text, "orders", "p") == full);
  CHECK_FALSE(decode_position(text, "other", "p"));
  CHECK_FALSE(decode_position(text, "orders", ""));
  for (std::size_t i = 0; i + 1 < text.size(); ++i) {
    std::string changed = text;
    changed[i] = text[i] == 'x' ? 'y' : 'x';
    CHECK_FALSE(decode_position(changed, "orders", "p"));
    CHECK_FALSE(decode_position(text.substr(0, i), "orders", "p"));
  }
}

TEST_CASE("feed codec: the bytes are frozen, and cut ones are refused", "[feed]") {
  const Bytes request = encode_changes_request({{{1}}, {{2, 3}}, "p", true});
  const Bytes reply = encode_changes_reply({{{{"k", 1, {2, 3}}}, {4, 5}, true, false}, {6}});
  CHECK(to_hex(request) ==
        "0100000000000000000000000000000001020000000000000003000000010000007001");
  CHECK(to_hex(reply) ==
        "060000000000000004000000000000000500000001000100"
        "010000006b0100000000000000020000000000000003000000");
  CHECK(encode_changes_request(*decode_changes_request(request)) == request);
  CHECK(encode_changes_reply(*decode_changes_reply(reply)) == reply);
  CHECK_FALSE(decode_changes_request(request.substr(0, request.size() - 1)));
  CHECK_FALSE(decode_changes_reply(reply.substr(0, reply.size() - 1)));
}

TEST_CASE("feed position: it survives a change only if the logs still show everything", "[feed]") {
  Position position = position_of_three();
  const auto survives = [&position](const FeedFacts& facts, std::int64_t mark = 50) {
    Position copy = position;
    return adapt_position(copy, facts, {mark});
  };
  CHECK(survives(facts_of({1, 2, 3, 4}), 99));
  CHECK(survives(facts_of({1, 2}, 2, {3})));
  CHECK_FALSE(survives(facts_of({1, 2}, 2, {3}), 51));
  CHECK_FALSE(survives(facts_of({1, 2, 3}, 3, {4}), 51));  // it came and went meanwhile
  CHECK_FALSE(survives(facts_of({1, 2, 3}, 1)));

  position = first_position(facts_of({1, 2, 3}), {{1, {1, 1}}}, {50});
  CHECK_FALSE(position.cursors.at(2));
  CHECK((position.cursors.at(3) == storage::LogCursor{}));
  CHECK(survives(facts_of({1, 3, 4}, 3, {2})));
  CHECK_FALSE(survives(facts_of({2, 3, 4}, 3, {1})));
  CHECK_FALSE(survives(facts_of({1, 2, 3}, 2)));
}

TEST_CASE("feed position: the logs of one machine count as one", "[feed]") {
  const auto on_machines = [](FeedFacts facts) {
    facts.machines = {{4, 3}, {5, 3}};
    return facts;
  };
  const FeedFacts all = on_machines(facts_of({1, 2, 3, 4, 5}));
  CHECK(all.holds_for_most_machines([](MemberTag one) { return one < 3; }));
  CHECK_FALSE(all.holds_for_most_machines([](MemberTag one) { return one >= 3; }));

  Position position = first_position(all, {{1, {1, 1}}, {2, {2, 2}}}, {50});
  CHECK(position.skipped == 1);
  for (const MemberTag member : {3U, 4U, 5U}) CHECK_FALSE(position.cursors.at(member));
  const auto survives = [&](const FeedFacts& facts) {
    Position copy = position;
    return adapt_position(copy, on_machines(facts), {50});
  };
  CHECK(survives(all));
  CHECK(survives(facts_of({1, 2, 6}, 3, {3, 4, 5})));
  position.cursors[3] = position.cursors[4] = storage::LogCursor{9, 9};
  CHECK_FALSE(survives(facts_of({1, 2, 3, 4}, 3, {5})));
}

struct OneKeyBacklog {
  void log(MemberTag member, std::uint64_t state, std::int64_t horizon = 0) {
    backlog.add(member, {{{{"k", state, {state, 1}}}, {state, 1}, true}, {horizon}}, now);
  }
  // The number of events.
  std::size_t read(
      std::uint64_t state, const std::function<void()>& meanwhile = [] {}) {
    auto reads = backlog.begin_round(now);
    REQUIRE(reads.size() == 1);
    meanwhile();
    reads[0].reply.emplace().fingerprint = state;
    return backlog.end_round(std::move(reads), now).size();
  }
  Backlog backlog{position_of_three()};
  Instant now{1s};
};

TEST_CASE_METHOD(OneKeyBacklog, "feed backlog: a read deals only with earlier entries", "[feed]") {
  log(1, 11);
  CHECK(read(11, [this] { log(2, 12); }) == 1);
  CHECK((backlog.position().cursors.at(2) == storage::LogCursor{2, 2}));
  CHECK(read(12) == 1);
  log(3, 12);
  CHECK(backlog.is_empty());
}

TEST_CASE_METHOD(OneKeyBacklog, "feed backlog: a state that no log has named waits", "[feed]") {
  log(1, 11);
  CHECK(read(0) == 0);
  CHECK(backlog.begin_round(now).empty());
  CHECK(backlog.position() == position_of_three());
  SECTION("the read had overtaken the write") {
    log(2, 11);
    CHECK(read(11) == 1);
  }
  SECTION("the key was purged") {
    now += Backlog::kMaxHold;
    CHECK(read(0) == 1);
  }
  CHECK(backlog.is_empty());
}

TEST_CASE_METHOD(OneKeyBacklog, "feed backlog: the horizon waits for every log", "[feed]") {
  log(1, 11, 70);
  log(2, 11, 60);
  read(11);
  log(3, 12, 70);
  CHECK(backlog.position().horizon.millis == 50);
  read(12);
  CHECK(backlog.position().horizon.millis == 60);
}

struct FeedCluster : LayoutCluster {
  FeedCluster() : LayoutCluster(true) {
    for (std::size_t i = 0; i < nodes.size(); ++i) start_feed(i);
  }
  void start_feed(std::size_t i) {
    ClusterNode& node = nodes[i];
    feeds[i] = std::make_unique<Feed>(
        LogService::World{node.host->loop(), *node.rpc, node.store->get().change_logs(),
                          [&node] { return node.view; }, ++seed << 32U},
        coordinator(i), 4_KiB, *node.metrics);
    feeds[i]->view_changed(*node.view);
  }
  void set_feed(std::uint64_t bytes) {
    base.keyspaces[0].feed_bytes = bytes;
    publish();
    for (const auto& [i, feed] : feeds) feed->view_changed(*nodes[i].view);
  }
  void crash(std::size_t i) {
    feeds.erase(i);
    down(i);
    nodes[i].store->reopen();
  }
  void restart(std::size_t i) {
    up(i);
    start_feed(i);
  }
  void watch(const std::string& from, const Bytes& prefix = {}) {
    const auto enable = [this](const std::function<void(Status)>& done) {
      set_feed(1_MiB);
      done(Done{});
    };
    follower = std::move(*feeds[via]->follow({{prefix, from}, "default", 2s, enable}));
  }
  // The events of one page, or its error.
  std::string page(const std::function<void()>& meanwhile = [] {}) {
    Result<FeedPage> got = Error{};
    bool is_answered = false;
    follower->next(1s, [&](Result<FeedPage> answer) {
      got = std::move(answer);
      is_answered = true;
    });
    meanwhile();
    REQUIRE(world.run_until([&] { return is_answered; }, 5s));
    if (!got) return to_text(got.error().code);
    position = got->position;
    std::string all;
    for (const FeedEvent& event : got->events) {
      if (event.kind != FeedEvent::Kind::Change)
        all += event.kind == FeedEvent::Kind::Reset ? "reset" : "synced";
      all += event.key;
      for (const ReadValue& one : event.values) all += "=" + one.value;
      all += " ";
    }
    return all;
  }
  std::string drain() {
    std::string all, one;
    do all += one = page();
    while (one.ends_with(' '));
    return all;
  }
  void begin() {
    watch("now");
    REQUIRE(drain().empty());
  }
  void set(const Bytes& key, const Bytes& value) {
    REQUIRE(put(via, key, value, "quorum").outcome == Outcome::Ok);
  }

  std::map<std::size_t, std::unique_ptr<Feed>> feeds;
  std::unique_ptr<Follower> follower;
  std::string position;
  std::size_t via = other;
};

TEST_CASE_METHOD(FeedCluster, "feed: a write gives one event at once, at any node", "[feed]") {
  world.set_latency(100us, 4ms);
  set("k0", "old");
  position = "now";
  for (std::size_t i = 0; i < 40; ++i) {
    via = i % nodes.size();
    watch(position, "k");
    CHECK(drain().empty());
    set("another", "v");
    const Bytes key = "k" + std::to_string(i % 20), value = std::to_string(i);
    const Instant begun = world.now();
    CHECK(page([&] { set(key, value); }) == (key + "=").append(value) + " ");
    CHECK(world.now() - begun < 50ms);
  }
}

TEST_CASE_METHOD(FeedCluster, "feed: a key without a quorum waits, through restarts", "[feed]") {
  begin();
  set("k", "1");
  crash(own[0]);
  crash(own[1]);
  CHECK(drain() == "unavailable");
  restart(own[0]);
  CHECK(drain() == "k=1 ");
  restart(own[1]);
  CHECK(drain().empty());
}

TEST_CASE_METHOD(FeedCluster, "feed: a member that is down at first causes no reset", "[feed]") {
  set("k", "1");
  crash(own[0]);
  begin();
  restart(own[0]);
  CHECK(drain().empty());
  set("k", "2");
  CHECK(drain() == "k=2 ");
}

TEST_CASE_METHOD(FeedCluster, "feed: a node that is cut off says so", "[feed]") {
  base.keyspaces[0].replication_factor = 1;
  publish();
  begin();
  refuse(own[0], runtime::Verb::ListChanges, ErrorCode::Overloaded);
  watch(position);
  CHECK(drain() == "overloaded");
  for (const std::size_t i : own) crash(i);
  CHECK(drain() == "unavailable");
  watch("now");
  CHECK(drain() == "unavailable");
}

TEST_CASE_METHOD(FeedCluster, "feed: a hot key does not keep others out of a page", "[feed]") {
  base.keyspaces[0].replication_factor = 5;
  begin();
  for (int i = 0; i < 100; ++i) set(Bytes(1_KiB, 'h'), "v");  // several listings
  set("k", "v");
  watch(position);
  CHECK(page().ends_with("h=v k=v "));
}

TEST_CASE_METHOD(FeedCluster, "feed: a gap gives a reset and a scan", "[feed]") {
  begin();
  SECTION("the log was trimmed") {
    set_feed(1_KiB);
    for (int i = 0; i < 50; ++i) set("k", "v");
  }
  SECTION("the feed was off") {
    set_feed(0);
    CHECK(drain() == "refused");
    set("k", "v");
    watch(position);
  }
  SECTION("the keyspace was truncated") {
    set("gone", "v");
    base.keyspaces[0].id = {{77}};
    base.keyspaces[0].number = 3;
    set_feed(1_MiB);
    set("k", "v");
  }
  CHECK(drain() == "reset k=v synced ");
}

TEST_CASE_METHOD(FeedCluster, "feed: a scan has bounded pages, and resumes after each", "[feed]") {
  for (int i = 0; i < 12; ++i) set(std::to_string(i), Bytes(10_KiB, 'v'));
  watch("start");
  CHECK(page() == "reset ");
  std::ptrdiff_t keys = 0;
  for (std::string one; !one.ends_with("synced "); keys += std::ranges::count(one, '=')) {
    watch(position);
    one = page();
    REQUIRE(one.ends_with(' '));
    REQUIRE(keys <= 12);
    CHECK(one.size() < 43_KiB);
  }
  CHECK(keys == 12);
}

TEST_CASE_METHOD(FeedCluster, "feed: its scan and its reads take turns (room for one request)",
                 "[feed]") {
  via = own[0];
  world.set_latency(1ms, 1ms);  // so that the node's own log answers before the scan ends
  watch("start");
  REQUIRE(page() == "reset ");
  REQUIRE(put(via, "k", "v", "all").outcome == Outcome::Ok);
  REQUIRE(options.max_in_flight.set(1));
  watch(position);
  CHECK(drain() == "k=v synced ");
}

TEST_CASE_METHOD(FeedCluster, "feed: a scan resumes inside a partition, and lists no other",
                 "[feed]") {
  base.keyspaces[0].partitioner = {'/'};
  publish();
  const Bytes prefix = GENERATE("", "k/");
  for (int i = 0; i < 12; ++i) set("k/" + std::to_string(i), Bytes(10_KiB, 'v'));
  set("other/1", "v");
  watch("start", prefix);
  CHECK(page() == "reset ");
  std::ptrdiff_t keys = 0;
  int pages = 0;
  for (std::string one; !one.ends_with("synced "); keys += std::ranges::count(one, '=')) {
    watch(position, prefix);
    one = page();
    REQUIRE(++pages < 10);
  }
  CHECK(pages >= 3);
  CHECK(keys == (prefix.empty() ? 13 : 12));
  if (!prefix.empty()) CHECK(nodes[via].rpc->calls[runtime::Verb::ListRows] <= 2 * pages);
}

TEST_CASE_METHOD(FeedCluster, "feed: its own reads of a serial key come to an end", "[feed]") {
  // This owner stays behind, so each of its reads needs a round, which the others log.
  via = own[2];
  begin();
  refuse(via, runtime::Verb::StoreCopy, ErrorCode::Overloaded);
  REQUIRE(apply(own[0], wanting({{"INCR"}})).outcome == Outcome::Ok);
  CHECK(drain() == "k=1 ");
  const int reads = nodes[via].rpc->calls[runtime::Verb::ReadCopy];
  CHECK(drain().empty());
  CHECK(nodes[via].rpc->calls[runtime::Verb::ReadCopy] == reads);
}

}  // namespace
}  // namespace parley::replication::test
