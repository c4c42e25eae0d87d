// Batches, watches, CRDTs and channels of the client library, on real nodes that are killed and
// cut off.
#include <atomic>
#include <list>
#include <map>
#include <thread>

#include "tests/process/harness.h"

namespace parley::process_test {
namespace {

std::string error_text_of(const client::WriteResult& result) {
  return result.error ? result.error->message : "";
}

void restart_all_nodes(LocalCluster& cluster) {
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.kill9(i);
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.launch(i);
  for (std::size_t i = 0; i < cluster.size(); ++i) REQUIRE(cluster.wait_ready(i));
  REQUIRE(cluster.wait_settled());
}

std::vector<client::BatchWrite> order_and_message(const Bytes& key) {
  return {{"", key, "order"}, {"outbox", key, "message"}, {"", key + ":line", "tea"}};
}

// For each write of that batch, how many values its key has.
std::string values_of_order(client::Client& db, const Bytes& key) {
  std::string out;
  for (const auto& write : order_and_message(key)) {
    client::ReadOptions options;
    options.keyspace = write.keyspace;
    options.level = "all";
    const auto read = db.get(write.key, options);
    out += read.error ? "?" : std::to_string(read.values.size());
  }
  return out;
}

TEST_CASE("atomic batch: all of it is written once, or none (every node is killed)",
          "[batch][crash]") {
  LocalCluster cluster({.nodes = 3});
  REQUIRE(cluster.start());
  const auto db = cluster.client({}, 20s);
  REQUIRE(db->create_keyspace("outbox").ok());
  const auto first = db->batch(order_and_message("first"));
  REQUIRE(error_text_of(first).empty());

  std::vector<std::map<Bytes, client::BatchResult>> sent(12);
  std::atomic<int> begun{0};
  std::list<std::jthread> writers;
  for (auto& results : sent) {
    writers.emplace_back([&db, &begun, &results](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        const Bytes key = "order:" + std::to_string(begun++);
        results[key] = db->batch(order_and_message(key));
        if (results[key].error) return;
      }
    });
  }
  REQUIRE(eventually(60s, [&] { return begun > 60; }));
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.stop(i);
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.kill9(i);
  writers.clear();
  restart_all_nodes(cluster);

  const auto later = cluster.client({}, 20s);
  client::WriteOptions retry;
  for (const auto& results : sent) {
    for (const auto& one : results) {
      const Bytes& key = one.first;
      const client::BatchResult& result = one.second;
      CAPTURE(key, error_text_of(result));
      const bool may_be_all = result.outcome != client::Outcome::NotWritten;
      const bool may_be_none = result.outcome != client::Outcome::Ok && !result.will_finish;
      REQUIRE(eventually(60s, [&] {
        const std::string found = values_of_order(*later, key);
        return (found == "111" && may_be_all) || (found == "000" && may_be_none);
      }));
      if (result.outcome != client::Outcome::Unknown) continue;
      retry.op = result.op;
      CHECK(error_text_of(later->batch(order_and_message(key), retry)).empty());
      CHECK(values_of_order(*later, key) == "111");
    }
  }

  // A retry does not bring back a message that was handled.
  REQUIRE(error_text_of(later->batch({{"outbox", "first"}})).empty());
  retry.op = first.op;
  CHECK(error_text_of(later->batch(order_and_message("first"), retry)).empty());
  CHECK(values_of_order(*later, "first") == "101");
  CHECK(later->batch(order_and_message("other"), retry).outcome == client::Outcome::NotWritten);
}

// Reads until the key has this value. The values of a key must not fall.
bool follow_until(client::Watch& watch, std::map<Bytes, Bytes>& seen, const Bytes& key,
                  const Bytes& value) {
  return eventually(60s, [&] {
    if (seen[key] == value) return true;
    const auto page = watch.next(1s);
    if (!page) return false;
    for (const auto& event : page->events) {
      REQUIRE(event.kind == client::FeedEvent::Kind::Change);
      CHECK(event.key.starts_with("job:"));
      CHECK(event.values.at(0).value >= seen[event.key]);
      seen[event.key] = event.values.at(0).value;
    }
    return seen[key] == value;
  });
}

TEST_CASE("streams: a watch misses nothing, and a subscription tells of its gap (nodes are killed)",
          "[watch][crash]") {
  LocalCluster cluster({.nodes = 3});
  REQUIRE(cluster.start());
  // Without the ring both streams begin at the first node, and go on at the next.
  const auto reader = cluster.client({}, 10s, false), writer = cluster.client({2}, 20s, false);
  client::Watch watch(*reader, {.prefix = "job:"});
  client::Subscription news(*reader, {.patterns = {"news.*"}});
  REQUIRE(watch.next().ok());
  REQUIRE(news.next().ok());
  std::map<Bytes, Bytes> seen;
  const auto write = [&](const Bytes& round) {
    const std::vector<client::BatchWrite> writes = {
        {"", "job:" + round, round}, {"", "job:hot", round}, {"", "other", round}};
    REQUIRE(eventually(60s, [&] { return !writer->batch(writes).error; }));
  };
  const auto hear = [&](const Bytes& round) {
    CAPTURE(round);
    REQUIRE(follow_until(watch, seen, "job:" + round, round));
    REQUIRE(follow_until(watch, seen, "job:hot", round));
  };
  write("1");
  hear("1");
  cluster.kill9(0);
  write("2");
  hear("2");

  const auto resumed = news.next(30s);
  REQUIRE(resumed.ok());
  CHECK(resumed->has_gap);
  CHECK(error_text_of(writer->publish("news.tea", "hot")).empty());
  const auto page = news.next(30s);
  REQUIRE(page.ok());
  CHECK_FALSE(page->has_gap);
  CHECK(page->messages.at(0).channel == "news.tea");
  CHECK(page->messages.at(0).payload == "hot");
  CHECK(page->messages.at(0).pattern == Bytes("news.*"));

  write("3");
  restart_all_nodes(cluster);
  hear("3");

  std::jthread waiting([&watch] {
    while (watch.next(1h).ok() || !watch.is_stopped()) {
    }
  });
  CHECK(error_text_of(writer->put("other", "")).empty());
  watch.stop();
  waiting.join();
  CHECK(watch.next().error().code == ErrorCode::Refused);
}

TEST_CASE("crdts: each update of both sides counts once (a cut, then a kill)", "[crdt][crash]") {
  LocalCluster cluster({.nodes = 3, .flags = {"--allow-faults"}});
  REQUIRE(cluster.start());
  const auto alone = cluster.client({0}, 20s, false), rest = cluster.client({1}, 20s, false);
  client::WriteOptions level;
  level.level = "all";
  REQUIRE(rest->add("views", 1000, level).number == 1000);
  REQUIRE(rest->add_members("cart", {"tea", "milk"}, level).number == 2);
  REQUIRE(rest->set_fields("ann", {{"name", "Ann"}, {"city", "Oslo"}}, level).number == 2);
  REQUIRE(rest->add("drained", 100, level).number == 100);
  client::WriteOptions draining;
  draining.level = "one";
  draining.context = alone->total("drained").context;
  client::FaultSpec cut;
  cut.cut = true;
  REQUIRE(alone->inject_fault(cut).ok());

  level.level = "one";
  for (int i = 1; i <= 10; ++i) {
    CHECK(alone->add("views", 7, level).number == 1000 + 7 * i);
    CHECK(rest->add("views", -2, level).number == 1000 - 2 * i);
  }
  CHECK(alone->add_members("cart", {"tea", "rice"}, level).number == 1);
  CHECK(rest->remove_members("cart", {"tea", "milk"}, level).number == 2);
  const client::FieldChanges changes{{"city"}, {{"name", "Anna"}}, {{"logins", 2}}};
  CHECK(alone->change_fields("ann", changes, level).totals.at("logins") == 2);
  CHECK(rest->set_fields("ann", {{"name", "Annie"}, {"pet", "cat"}}, level).number == 1);
  CHECK(rest->add_to_field("ann", "logins", 3, level).number == 3);
  CHECK(rest->change_fields("ann", {.set = {{"lost", ""}}, .add = {{"pet", 1}}}, level).outcome ==
        client::Outcome::NotWritten);
  CHECK(rest->remove_fields("ann", {"pet", "lost"}, level).number == 1);
  CHECK_FALSE(alone->del("drained", draining).error);
  CHECK(rest->add("drained", 1, level).number == 101);
  client::ReadOptions read;
  read.or_level = "one";
  read.timeout = 4s;
  const auto degraded = alone->get("views", read);
  CHECK(degraded.is_degraded);
  CHECK(degraded.level == "one");
  CHECK(degraded.values.at(0).value == "1070");

  restart_all_nodes(cluster);  // which heals the cut
  const auto db = cluster.client({}, 20s);
  read = {};
  read.level = "all";
  CHECK(db->total("views", read).number == 1050);
  CHECK(db->members("cart", read).members == std::vector<Bytes>{"rice", "tea"});
  CHECK(db->members("views").outcome == client::Outcome::NotWritten);
  CHECK(db->total("drained", read).number == 1);
  const client::FieldsResult ann = db->fields("ann", read);
  CHECK((ann.fields.size() == 2 && ann.fields.at("logins") == "5" && ann.siblings.size() == 1));
  CHECK(std::ranges::is_permutation(ann.values_of("name"), std::vector<Bytes>{"Anna", "Annie"}));
  const auto decoded = client::decode_map(db->get("ann", read).values.at(0));
  CHECK((decoded && decoded->fields == ann.fields && decoded->siblings == ann.siblings));
  CHECK_FALSE(client::decode_map(db->get("cart", read).values.at(0)));
  CHECK(db->fields("views").outcome == client::Outcome::NotWritten);
}

}  // namespace
}  // namespace parley::process_test
