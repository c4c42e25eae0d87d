#include "storage/compaction/write_throttle.h"

#include "storage/compaction/write_rate.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct ThrottleCase {
  void write(std::size_t bytes) { throttle.write(AppendRecord{{}, ++sent}, bytes); }

  fake::World world;
  MetricRegistry metrics;
  std::uint64_t unflushed = 0, sent = 0, passed = 0;
  WriteThrottle throttle{
      {world.node("127.0.0.1").loop(), [this] { return flush_debt(unflushed, 128_MiB); },
       [this](WriteRequest&& request, std::size_t bytes) {
         if (std::get<AppendRecord>(request).era != ++passed) FAIL("the order");
         unflushed += bytes;
       }},
      metrics};
};

}  // namespace

TEST_CASE("write rate: it falls without a jump, and is 0 only at the bound") {
  for (int i = 1; i < 1000; ++i) {
    const double step = write_rate(i / 1000.) / write_rate((i - 1) / 1000.);
    REQUIRE((step < 1 && step > 0.98));
  }
  CHECK(flush_debt(96_MiB, 128_MiB) == 0);
  CHECK(write_rate(flush_debt(160_MiB, 128_MiB)) == 0);
}

TEST_CASE_METHOD(ThrottleCase, "write throttle: writers settle at the speed of the flush") {
  const std::uint64_t speed = GENERATE(2_MiB, 20_MiB, 200_MiB);
  const std::size_t bytes = speed / 500;
  unflushed = 100_MiB;
  std::uint64_t flushed = 0;
  for (int tenth = 0; tenth < 150; ++tenth) {
    const std::uint64_t before = passed;
    for (int i = 0; i < 10; ++i) {
      while (sent - passed < 64) write(bytes);
      world.run_for(10ms);
      for (flushed += speed / 100; flushed >= 3_MiB; flushed -= 3_MiB) unflushed -= 3_MiB;
    }
    if (tenth < 100) continue;
    REQUIRE(passed - before > 30);
    REQUIRE(passed - before < 75);
  }
}

TEST_CASE_METHOD(ThrottleCase, "write throttle: at the bound records wait for the flush") {
  write(200_MiB);
  write(1);
  write(1);
  world.run_for(1s);
  CHECK(passed == 1);
  SECTION("it ends") {
    unflushed = 0;
    throttle.release();
  }
  SECTION("the store ends") { throttle.finish(); }
  write(1);
  CHECK(passed == 4);
}

TEST_CASE("write throttle: a slow flush bounds the memtable, and holds up no named value") {
  SqliteSettings settings = fake::inline_settings();
  settings.batch_time = [] { return Duration(1ms); };
  settings.run_sizes.step_entries = 1;
  StoreCase test(settings);
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.reopen();
  int sent = 0, answered = 0;
  std::uint64_t peak = 0;
  for (; sent < 2000; test.world.run_for(2ms)) {
    while (sent - answered < 64) {
      test.store->update(nth(sent++), put(Bytes(2000, 'v')), Durability::Fsync,
                         [&](const Result<Updated>& done) { answered += done ? 1 : 0; });
    }
    peak = std::max(peak, test.metric("parley_store_unfolded_bytes"));
    if (sent < 1000 || test.store->named("name")) continue;
    test.store->put_named("name", "value", [](const Status&) {});
    test.world.run_for(3ms);
    REQUIRE(test.store->named("name"));
    CHECK(answered < sent);
  }
  CHECK(peak < 2_MiB);
  CHECK(test.metric("parley_store_delayed_writes_total") > 0);
  CHECK(test.world.run_until([&] { return answered == sent; }, 10s));
}
