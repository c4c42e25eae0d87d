#include "storage/batch_queue.h"

#include <sys/resource.h>

#include <vector>

#include "tests/catch.h"

namespace parley::storage {
namespace {

// Batches of at most four, run by hand. While the first one runs, `late` arrive, and it asks for
// the even ones among them.
struct Arrivals {
  explicit Arrivals(std::vector<int> its_late) : late(std::move(its_late)) {
    REQUIRE(queue.push(0, 10));
    queue.run_inline();
  }
  void run(std::deque<int>& batch) {
    for (const int number : std::exchange(late, {})) REQUIRE(queue.push(int{number}, 10));
    queue.take_more(batch, [](const int& number) { return number % 2 == 0; });
    batches.emplace_back(batch.begin(), batch.end());
    batch.clear();
  }

  std::vector<int> late;
  std::vector<std::vector<int>> batches;
  BatchQueue<int> queue{{100, 100, 4, Duration{0}}, [this](auto& batch) { run(batch); }, [] {}};
};

}  // namespace

TEST_CASE("batch queue: a batch that takes more lets no request pass another") {
  Arrivals test({2, 3, 4});
  test.queue.run_inline();
  CHECK(test.batches == std::vector<std::vector<int>>{{0, 2}, {3, 4}});
}

TEST_CASE("batch queue: a batch that takes more keeps its limit, and gives all room back") {
  Arrivals test({2, 4, 6, 8});
  CHECK(test.batches == std::vector<std::vector<int>>{{0, 2, 4, 6}});
  CHECK_FALSE(test.queue.push(1, 91));
  CHECK(test.queue.push(1, 90));
}

TEST_CASE("batch queue: a worker in the background lowers its own priority, and nobody else's") {
  const int before = getpriority(PRIO_PROCESS, 0);
  const bool in_background = GENERATE(false, true);
  int of_worker = 0;
  const auto run = [&](std::deque<int>& batch) {
    of_worker = getpriority(PRIO_PROCESS, 0);
    batch.clear();
  };
  BatchQueue<int> queue({.count_most = 1, .batch_most = 1, .in_background = in_background}, run,
                        {});
  REQUIRE(queue.push(1, 0));
  queue.stop();
  CHECK(of_worker == std::min(before + (in_background ? 10 : 0), 19));
  CHECK(getpriority(PRIO_PROCESS, 0) == before);
}

}  // namespace parley::storage
