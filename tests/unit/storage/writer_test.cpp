// The writer alone, with the work that it does besides records.
#include "storage/sqlite/sqlite_writer.h"

#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

// Each commit calls the copier, if that is not called already.
struct LoneWriter {
  static SqliteWriter::World world() {
    const auto deliver = [](const Delivery& delivery) {
      for (const Answer& answer : delivery.answers) {
        if (answer.task) answer.task();
      }
    };
    return {[] { return Instant{}; }, deliver, {}, {}, [] {}};
  }
  void run(std::deque<WriteRequest> queue) {
    while (!queue.empty()) writer.run_batch(queue);
  }
  void append(std::size_t bytes) {
    run({AppendRecord{Version(nth(0), {Condition::Sound, Bytes(bytes, 'v'), 1}), 1}});
  }
  std::int64_t journal_rows() const {
    return writer.connection().number("SELECT count(*) FROM journal");
  }

  const fake::TempDirectory directory;
  MetricRegistry registry;
  WriterMetrics metrics{registry};
  DiskRoom room{[] { return 100_MiB; }, 0, [] { return Instant{}; }, Logger{}};
  SqliteWriter writer{std::move(*open_writing(linux_file_system(), directory.path() + "/parley.db",
                                              "", Synchronous::Normal)),
                      0,
                      1,
                      room,
                      world(),
                      Logger{},
                      metrics};
};

TEST_CASE_METHOD(LoneWriter, "writer: a commit trims little of the journal, but outruns clients") {
  const TrimJournal trim{16, UINT64_MAX, [](const Result<bool>&) {}};
  for (int i = 0; i < 16; ++i) append(256_KiB);
  run({trim});
  CHECK(journal_rows() == 12);
  append(1_MiB);
  run({trim});
  CHECK(journal_rows() == 5);
}

TEST_CASE_METHOD(LoneWriter, "writer: a task outside a transaction waits for the copier") {
  append(100);
  bool is_done = false;
  run({WriterTask{[](const Connection& connection) { connection.exec("VACUUM"); },
                  [&is_done](const Status& status) { is_done = status.ok(); }, false}});
  append(100);
  CHECK(journal_rows() == 2);
  CHECK_FALSE(is_done);
  run({LogCopied{}});
  CHECK(is_done);
  CHECK(std::filesystem::file_size(directory.path() + "/parley.db-wal") == 0);
}

}  // namespace
}  // namespace parley::storage_test
