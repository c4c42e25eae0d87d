#include "storage/job_queue.h"

#include "storage/store_life.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

struct JobCase {
  explicit JobCase(SqliteSettings settings)
      : life(world.node("127.0.0.1").loop(), slowed(std::move(settings)), options, {}, metrics,
             [this](const Error& error) { fatal = error; }, {}) {}
  static SqliteSettings slowed(SqliteSettings settings) {
    settings.batch_time = [] { return 1ms; };
    return settings;
  }
  void add(std::function<bool()> step) {
    jobs.add({"work", std::move(step), [this](const Status& status) { ends.push_back(status); }});
  }
  void await(const std::function<bool()>& is_done) {
    REQUIRE((world.run_until(is_done, 100ms) || world.run_real_until(is_done, 10s)));
  }

  fake::World world;
  StoreOptions options;
  MetricRegistry metrics;
  std::optional<Error> fatal;
  std::vector<Status> ends;
  StoreLife life;
  JobQueue jobs{life.context(), 2, JobQueue::Priority::Low};
};

TEST_CASE("job queue: an endless job holds up neither other jobs nor a stop") {
  JobCase test(GENERATE(fake::inline_settings(), threaded_settings()));
  const auto held = std::make_shared<int>();
  test.add([held] { return held == nullptr; });
  for (int i = 0; i < 3; ++i) test.add([held] { return ++*held % 4 == 0; });
  test.await([&test] { return test.ends.size() == 3; });
  CHECK(*held == 12);
  CHECK(held.use_count() == 2);
  test.jobs.stop();
  test.world.run_for(10ms);
  CHECK(held.use_count() == 1);
  CHECK(test.ends.size() == 3);
}

TEST_CASE("job queue: a full disk ends the job, and any other error the store") {
  JobCase test(GENERATE(fake::inline_settings(), threaded_settings()));
  test.add([]() -> bool { throw SqliteError{SQLITE_FULL, "full"}; });
  test.await([&test] { return !test.ends.empty(); });
  CHECK(test.ends[0].error().code == ErrorCode::DiskFull);
  CHECK_FALSE(test.fatal);
  test.add([]() -> bool { throw SqliteError{SQLITE_CORRUPT, "rotten"}; });
  test.await([&test] { return test.fatal.has_value(); });
  test.world.run_for(10ms);
  CHECK(test.fatal->code == ErrorCode::Damaged);
  CHECK(test.ends.size() == 1);
}

}  // namespace
}  // namespace parley::storage_test
