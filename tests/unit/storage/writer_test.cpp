// The writer alone, with a clock by which each row of the table takes its time.
#include "storage/sqlite/sqlite_writer.h"

#include "storage/sqlite/sqlite_schema.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

Connection open_new(const std::string& path, const std::string& vfs = "") {
  auto connection = open_writing(path, vfs, Synchronous::Normal);
  REQUIRE(connection.ok());
  return std::move(*connection);
}

// A fold of ten records, which takes several commits. A record arrives during the first.
struct LateRecord {
  static Version version(int number) {
    return {nth(number), {Condition::Sound, "value", record_digest(nth(number).key, "value")}};
  }
  SqliteWriter::World world() {
    SqliteWriter::World out;
    out.now = [this] { return now += 1ms; };
    out.deliver = [this](const Delivery& delivery) {
      undone_era = delivery.undone_era;
      for (const Answer& answer : delivery.answers) {
        durable += answer.records;
        if (answer.task) answer.task();
      }
    };
    out.bury = [](const std::deque<WriteRequest>&) {};
    out.take_late_records = [](std::deque<WriteRequest>& batch) {
      batch.emplace_back(AppendRecord{version(10), 1});
    };
    return out;
  }
  void run_first_commit(bool hurried) {
    auto records = std::make_shared<std::vector<Version>>();
    for (int i = 0; i < 10; ++i) records->push_back(version(i));
    Fold fold;
    fold.records = records;
    fold.hurried = hurried;
    fold.done = [this](const Result<bool>& result) { folded = result; };
    queue.emplace_back(std::move(fold));
    writer.run_batch(queue);
  }
  std::int64_t journal_rows() const {
    return writer.connection().number("SELECT count(*) FROM journal");
  }

  const fake::TempDirectory directory;
  fake::FaultVfs vfs;
  MetricRegistry registry;
  WriterMetrics metrics{registry};
  Instant now{};
  DiskRoom room{[] { return 100_MiB; }, 0, [this] { return now; }, Logger{}};
  SqliteWriter writer{open_new(directory.path() + "/parley.db", vfs.name()),
                      0,
                      1000,
                      room,
                      world(),
                      Logger{},
                      metrics};
  std::deque<WriteRequest> queue;
  std::size_t durable = 0;
  std::optional<std::uint64_t> undone_era;
  std::optional<Result<bool>> folded;
};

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

TEST_CASE_METHOD(LateRecord, "folds: a record that arrives during one joins its commit") {
  run_first_commit(false);
  CHECK(durable == 1);
  CHECK(journal_rows() == 1);
  REQUIRE(queue.size() == 1);
  CHECK(std::holds_alternative<Fold>(queue.front()));
}

TEST_CASE_METHOD(LateRecord, "folds: a record that arrives during one waits (the fold is behind)") {
  run_first_commit(true);
  CHECK(durable == 0);
  CHECK(journal_rows() == 0);
  CHECK(queue.empty());
}

TEST_CASE_METHOD(LateRecord,
                 "folds: a record that arrives during one is undone (the disk is full)") {
  vfs.inject({VfsFile::Wal, VfsCall::Write, VfsVerdict::NoSpace, 1, 1});
  run_first_commit(false);
  CHECK(durable == 0);
  CHECK(undone_era == 1);
  CHECK(journal_rows() == 0);
  CHECK(queue.empty());
  REQUIRE((folded && !folded->ok()));
  CHECK(folded->error().code == ErrorCode::DiskFull);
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
  // The log outgrows the hold while these take several commits.
  const PutNamed large{"large", Bytes(16_MiB, 'x'), [](const Status&) {}};
  auto queue = run({large, large});
  for (int i = 0; i < 10 && !queue.empty(); ++i) queue = run(std::move(queue));
  CHECK(folded);
}
