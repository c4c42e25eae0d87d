#include "storage/batch_queue.h"

#include <sys/resource.h>

#include <vector>

#include "tests/catch.h"

namespace parley::storage {

TEST_CASE("batch queue: what a batch leaves comes first, and keeps its room") {
  std::vector<std::vector<int>> batches;
  const auto run_one = [&batches](std::deque<int>& batch) {
    batches.emplace_back(batch.begin(), batch.end());
    batch.pop_front();
  };
  BatchQueue<int> queue({100, 100, 2, Duration{0}}, run_one, [] {});
  for (const int number : {1, 2, 3}) REQUIRE(queue.push(int{number}, 10));
  queue.run_inline();
  CHECK_FALSE(queue.push(4, 81));
  CHECK(queue.push(4, 80));
  queue.stop();
  CHECK(batches == std::vector<std::vector<int>>{{1, 2}, {2, 3}, {3, 4}, {4}});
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
