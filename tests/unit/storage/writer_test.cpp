// The writer alone, with a clock by which each row of the table takes its time.
#include "storage/sqlite_writer.h"

#include "storage/sqlite_schema.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

Connection open_new(const std::string& path) {
  auto connection = open_writing(path, "", Synchronous::Normal);
  REQUIRE(connection.ok());
  return std::move(*connection);
}

}  // namespace

TEST_CASE("folds: a commit that clients wait for takes no more of one than fits into 2 ms") {
  const bool hurried = GENERATE(false, true);
  const fake::TempDirectory directory;
  MetricRegistry registry;
  WriterMetrics metrics(registry);
  Instant now{};
  DiskRoom room([] { return 100_MiB; }, 0, [&] { return now; }, Logger{});
  SqliteWriter::World world;
  world.now = [&] { return now += 1ms; };
  world.deliver = [](const Delivery& delivery) {
    for (const Answer& answer : delivery.answers) answer.task();
  };
  world.take_late_records = [](std::deque<WriteRequest>&) {};
  SqliteWriter writer(open_new(directory.path() + "/parley.db"), 0, 1000, room, std::move(world),
                      Logger{}, metrics);

  auto records = std::make_shared<std::vector<Version>>();
  for (int i = 0; i < 10; ++i) {
    const Bytes key = "k" + std::to_string(i);
    const Found found{Condition::Sound, "value", record_digest(key, "value")};
    records->push_back(Version(record_key(key), found));
  }
  int done = 0;
  Fold fold;
  fold.records = records;
  fold.hurried = hurried;
  fold.done = [&](const Result<bool>& more) { done += more.ok() ? 1 : 100; };
  std::deque<WriteRequest> queue;
  queue.emplace_back(std::move(fold));
  int commits = 0;
  for (; !queue.empty(); ++commits) {
    CHECK(done == 0);
    writer.run_batch(queue);
  }
  CHECK(done == 1);
  CHECK(writer.connection().number("SELECT count(*) FROM records") == 10);
  if (hurried) {
    CHECK(commits == 1);
  } else {
    CHECK(commits >= 3);
    CHECK(commits <= 5);
  }
}

TEST_CASE("folds: a record that comes during one shares its commit, unless writers are to wait") {
  const bool hurried = GENERATE(false, true);
  const fake::TempDirectory directory;
  MetricRegistry registry;
  WriterMetrics metrics(registry);
  DiskRoom room([] { return 100_MiB; }, 0, [] { return Instant{}; }, Logger{});
  const Version version(nth(0), {Condition::Sound, "value", record_digest(nth(0).key, "value")});
  std::size_t durable = 0;
  SqliteWriter::World world;
  world.now = [] { return Instant{}; };
  world.deliver = [&](const Delivery& delivery) {
    for (const Answer& answer : delivery.answers) durable += answer.records;
  };
  world.take_late_records = [&](std::deque<WriteRequest>& queue) {
    queue.emplace_back(AppendRecord{version, 1});
  };
  SqliteWriter writer(open_new(directory.path() + "/parley.db"), 0, 1000, room, std::move(world),
                      Logger{}, metrics);
  Fold fold;
  fold.records = std::make_shared<std::vector<Version>>(1, version);
  fold.hurried = hurried;
  std::deque<WriteRequest> queue{fold};
  writer.run_batch(queue);
  CHECK(queue.empty());
  CHECK(durable == (hurried ? 0 : 1));
  CHECK(writer.connection().number("SELECT count(*) FROM journal") == (hurried ? 0 : 1));
}

TEST_CASE(
    "folds: one that was held back waits for a place in the batch (another request goes on)") {
  const fake::TempDirectory directory;
  MetricRegistry registry;
  WriterMetrics metrics(registry);
  DiskRoom room([] { return 100_MiB; }, 0, [] { return Instant{}; }, Logger{});
  SqliteWriter::World world;
  world.now = [] { return Instant{}; };
  world.deliver = [](const Delivery& delivery) {
    for (const Answer& answer : delivery.answers) answer.task();
  };
  world.call_copier = [] {};
  world.take_late_records = [](std::deque<WriteRequest>&) {};
  Connection connection = open_new(directory.path() + "/parley.db");
  connection.exec(
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<2000) "
      "INSERT INTO hints SELECT zeroblob(16), 1, i, x'6b', 1, 0, 0, x'76' FROM n");
  SqliteWriter writer(std::move(connection), 0, 1, room, std::move(world), Logger{}, metrics);
  const auto run = [&](std::deque<WriteRequest> queue) {
    const std::size_t taken = queue.size();
    writer.run_batch(queue);
    REQUIRE(queue.size() <= taken);
    return queue;
  };
  run({PutNamed{"name", "value", [](const Status&) {}}});  // the copier is called
  bool folded = false;
  Fold fold;
  fold.records = std::make_shared<std::vector<Version>>();
  fold.done = [&](const Result<bool>&) { folded = true; };
  REQUIRE(run({fold}).empty());
  REQUIRE_FALSE(folded);
  // The log outgrows the hold while the hints take several commits.
  auto queue = run({DropHints{{}, {}, 0, [](const auto&) {}}});
  writer.connection().exec("INSERT INTO named VALUES(x'6e', 1, zeroblob(5000000))");
  for (int i = 0; i < 10 && !queue.empty(); ++i) queue = run(std::move(queue));
  CHECK(folded);
}
