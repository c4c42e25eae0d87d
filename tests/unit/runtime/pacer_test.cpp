#include "runtime/pacer.h"

#include <vector>

#include "runtime/wait_queue.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::runtime {
namespace {

// One job that could handle a million records a second.
struct PacedJob {
  // The records a second that it handles in this time.
  double rate_for(Duration time) {
    double handled = 0;
    for (const Instant ends = world.now() + time; world.now() < ends;) {
      Duration step = job.wait();
      if (step == Duration{0}) {
        const std::size_t records = job.portion(10, 1000);
        job.charge(static_cast<double>(records));
        handled += static_cast<double>(records);
        step = std::chrono::microseconds(records);
      }
      requests += client_rate * to_seconds(step);
      world.run_for(step);
    }
    return handled / to_seconds(time);
  }

  fake::World world{1};
  fake::Loop& loop = world.node("10.0.0.1").loop();
  MetricRegistry metrics;
  double client_rate = 1000, requests = 0;
  bool is_disk_behind = false;
  Pacer::Job::Limits limits{.min_rate = 1000};
  Pacer pacer{loop, metrics, [this] {
                return SpareRate::Load{.requests = static_cast<std::uint64_t>(requests),
                                       .is_disk_behind = is_disk_behind};
              }};
  Pacer::Job job{pacer, [this] { return limits; }};
};

bool is_about(double rate, double expected) {
  return rate > 0.9 * expected && rate < 1.1 * expected;
}

TEST_CASE("pacer: a busy node sets no limit (only probes ask it)") {
  PacedJob p;
  p.client_rate = 20;
  p.loop.set_busy(true);
  CHECK(is_about(p.rate_for(1s), 1e6));
}

TEST_CASE("pacer: a job takes what clients leave, and falls to its floor when they need it") {
  PacedJob p;
  p.rate_for(5s);
  CHECK(p.rate_for(1s) > 500'000);
  if (GENERATE(false, true)) {
    p.is_disk_behind = true;
  } else {
    p.loop.set_busy(true);
  }
  p.rate_for(500ms);
  CHECK(p.rate_for(100ms) < 100'000);
  p.rate_for(1s);
  CHECK(is_about(p.rate_for(2s), 1000));
  p.limits.min_rate = 7000;
  CHECK(is_about(p.rate_for(2s), 7000));
}

TEST_CASE("pacer: the rate does not grow while no job needs it") {
  PacedJob p;
  for (int i = 0; i < 100; ++i) {
    p.requests += 100;
    p.world.run_for(SpareRate::kPeriod);
    CHECK(p.job.wait() == Duration{0});
  }
  CHECK(p.rate_for(200ms) < 2000);
}

TEST_CASE("pacer: the ceiling outranks all else") {
  PacedJob p;
  p.limits = {.min_rate = 5000, .max_rate = 2000, .is_urgent = GENERATE(false, true)};
  p.client_rate = GENERATE(0, 1000);
  CHECK(is_about(p.rate_for(3s), 2000));
}

TEST_CASE("pacer: an urgent job ignores the clients") {
  PacedJob p;
  p.loop.set_busy(true);
  p.limits.is_urgent = true;
  CHECK(is_about(p.rate_for(1s), 1e6));
}

TEST_CASE("pacer: a huge portion delays the next one by a second at most") {
  PacedJob p;
  p.limits.max_rate = 100;
  p.job.charge(1e6);
  const Instant charged = p.world.now();
  for (Duration wait; (wait = p.job.wait()) > Duration{0};) p.world.run_for(wait);
  CHECK(is_about(to_seconds(p.world.now() - charged), 1));
}

TEST_CASE("wait queue: tasks go when their time is over, and the others when it opens") {
  fake::World world(1);
  bool is_open = false;
  WaitQueue queue(world.node("10.0.0.1").loop(), [&] { return is_open; });
  std::vector<int> gone;
  const Instant begun = world.node("10.0.0.1").loop().now();
  for (const int millis : {900, 100, 500})
    queue.add(begun + millis * 1ms, [&gone, millis] { gone.push_back(millis); });
  world.run_for(200ms);
  CHECK(gone == std::vector{100});
  is_open = true;
  CHECK(queue.must_wait());
  world.run_for(5ms);
  CHECK(gone == std::vector{100, 500, 900});
  CHECK_FALSE(queue.must_wait());
}

}  // namespace
}  // namespace parley::runtime
