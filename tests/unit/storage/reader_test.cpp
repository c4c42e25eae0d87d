// The reader alone, with a clock by which reads take their time.
#include "storage/sqlite/sqlite_reader.h"

#include "storage/sqlite/sqlite_schema.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

TEST_CASE("reads: a listing gets its turn while new gets keep the reader busy") {
  const fake::TempDirectory directory;
  const std::string path = directory.path() + "/parley.db";
  REQUIRE(open_writing(path, "", Synchronous::Normal).ok());
  Instant now{};
  SqliteReader::World world;
  world.now = [&] { return now += 2ms; };
  world.deliver = [](const std::vector<Answer>& answers) {
    for (const Answer& answer : answers) answer.task();
  };
  SqliteReader reader(open_reading(path, ""), std::move(world));
  int listed = 0, read = 0;
  std::deque<ReadRequest> queue;
  queue.emplace_back(
      ListSlot{kDefaultKeyspace, 0, record_key(""), 10, [&](const auto&) { ++listed; }, {}});
  for (int batch = 0; batch < 10; ++batch) {
    while (queue.size() < 20) {
      queue.emplace_back(GetRecord{record_key("k"), [&](const auto&) { ++read; }});
    }
    reader.run_batch(queue);
  }
  CHECK(listed == 1);
  CHECK(read > 20);
}
