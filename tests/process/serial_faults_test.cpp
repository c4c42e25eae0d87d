// Counters, ids and locks of the client library, on real nodes that are killed and cut off.
#include <array>
#include <atomic>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

#include "tests/process/harness.h"

namespace parley::process_test {
namespace {

// The numbers that the callers of one key got.
class NumberHistory {
 public:
  // `width`: how many numbers a call takes.
  void call(std::int64_t width, const std::function<client::NumberResult()>& ask) {
    std::unique_lock guard(mutex_);
    const std::int64_t highest_before = numbers_.empty() ? 0 : *numbers_.rbegin();
    guard.unlock();
    const client::NumberResult result = ask();
    if (result.outcome == client::Outcome::Unknown) ++unknown;
    // Refusals come at once, and callers that spin would starve the nodes.
    if (result.outcome != client::Outcome::Ok) return std::this_thread::sleep_for(5ms);
    guard.lock();
    ++acknowledged;
    if (result.number <= highest_before) ++not_rising;
    for (std::int64_t i = 0; i < width; ++i) {
      if (!numbers_.insert(result.number + i).second) ++repeated;
    }
  }

  std::atomic<std::int64_t> acknowledged{0}, unknown{0}, repeated{0}, not_rising{0};

 private:
  std::mutex mutex_;
  std::set<std::int64_t> numbers_;
};

class SerialCallers {
 public:
  // One client is bound to each node, so that a minority is asked too. The last one fails over.
  explicit SerialCallers(const LocalCluster& cluster) {
    for (std::size_t i = 0; i < cluster.size(); ++i) start(cluster.client({i}, 2s, false));
    start(cluster.client());
  }

  bool make_progress() {
    return std::ranges::all_of(std::array{&counter, &ids, &tokens}, [](const NumberHistory* one) {
      const std::int64_t goal = one->acknowledged + 10;
      return eventually(60s, [&] { return one->acknowledged >= goal; });
    });
  }
  void stop() {
    for (auto& thread : threads_) thread.request_stop();
    threads_.clear();
  }

  NumberHistory counter, ids, tokens;

 private:
  void start(const std::shared_ptr<client::Client>& db) {
    repeat(counter, 1, [db] { return db->increment("counter"); });
    repeat(ids, 3, [db] { return db->ids(3); });
    repeat(tokens, 1, [db] { return client::Lock(*db, "job", {.ttl = 1s}).acquire(); });
  }
  void repeat(NumberHistory& history, std::int64_t width,
              std::function<client::NumberResult()> ask) {
    threads_.emplace_back([&history, width, ask = std::move(ask)](const std::stop_token& stop) {
      while (!stop.stop_requested()) history.call(width, ask);
    });
  }

  std::list<std::jthread> threads_;
};

TEST_CASE("serial keys: no number is lost or given twice (kills and cuts)", "[serial][crash]") {
  LocalCluster cluster({.nodes = 3, .flags = {"--allow-faults"}});
  REQUIRE(cluster.start());
  SerialCallers callers(cluster);
  REQUIRE(callers.make_progress());
  std::set<std::size_t> leaders;
  for (const char* key : {"counter", "id:default", "lock:job"}) {
    leaders.insert(cluster.owners(0, key).at(0));
  }
  for (const std::size_t leader : leaders) {
    cluster.kill9(leader);
    REQUIRE(callers.make_progress());
    cluster.launch(leader);
    REQUIRE(cluster.wait_ready(leader));
  }

  const auto cut_off = cluster.client({cluster.owners(0, "counter").at(0)}, 10s, false);
  client::FaultSpec cut;
  cut.cut = true;
  REQUIRE(cut_off->inject_fault(cut).ok());
  REQUIRE(callers.make_progress());
  REQUIRE(cut_off->heal_faults(0, "").ok());
  REQUIRE(cluster.wait_settled());
  REQUIRE(callers.make_progress());

  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.kill9(i);
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.launch(i);
  REQUIRE(callers.make_progress());
  callers.stop();

  client::ReadOptions serial;
  serial.level = "serial";
  client::ReadResult read;
  REQUIRE(eventually(30s, [&] {
    read = cluster.client()->get("counter", serial);
    return read.outcome == client::Outcome::Ok;
  }));
  REQUIRE(read.values.size() == 1);
  const std::int64_t extra = std::stoll(read.values[0].value) - callers.counter.acknowledged;
  CHECK(extra >= 0);
  CHECK(extra <= callers.counter.unknown.load());
  for (const NumberHistory* history : {&callers.counter, &callers.ids, &callers.tokens}) {
    CAPTURE(history->acknowledged.load(), history->unknown.load());
    CHECK(history->repeated.load() == 0);
    CHECK(history->not_rising.load() == 0);
  }
}

}  // namespace
}  // namespace parley::process_test
