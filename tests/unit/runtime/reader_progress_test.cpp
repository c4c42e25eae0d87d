#include "runtime/kj/reader_progress.h"

#include "tests/catch.h"

namespace parley::runtime {
namespace {

TEST_CASE("reader progress: it is done once it has all bytes and KJ has paused after that") {
  struct Case {
    std::size_t not_taken;
    KjActivity kj;
    bool is_behind;
  };
  for (const Case& one : {Case{0, {true, 7}, false}, Case{0, {false, 8}, false},
                          Case{0, {false, 7}, true}, Case{8, {true, 8}, true}}) {
    ReaderProgress reader;
    reader.left_call();
    reader.took_bytes({false, 7}, Instant{});
    reader.look(one.not_taken, one.kj);
    CHECK(reader.is_behind() == one.is_behind);
  }
}

TEST_CASE("reader progress: only a pipeline waits, and only once while KJ never pauses") {
  const Instant begun = Instant{} + 1h;
  ReaderProgress reader;
  reader.left_call();
  reader.took_bytes({false, 7}, begun);
  CHECK_FALSE(reader.is_worth_waiting(7, begun));
  CHECK(reader.is_worth_waiting(8, begun + 19ms));
  CHECK_FALSE(reader.is_worth_waiting(8, begun + 20ms));
  reader.took_bytes({false, 7}, begun + 15ms);
  CHECK_FALSE(reader.is_worth_waiting(8, begun + 20ms));
  reader.took_bytes({false, 8}, begun + 15ms);
  CHECK(reader.is_worth_waiting(8, begun + 20ms));
}

}  // namespace
}  // namespace parley::runtime
