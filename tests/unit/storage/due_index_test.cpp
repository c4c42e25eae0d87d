// The search for records that are due: that it misses none, and what it reads.
#include "storage/due/due_index.h"

#include "tests/unit/storage/run_case.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

constexpr std::int64_t kNotDue = DueTimes::kNever;

// A value of these tests begins with its times.
DueTimes leading_times(KeyspaceNumber /*keyspace*/, ByteView value) {
  DueTimes times;
  value.copy(reinterpret_cast<char*>(&times), sizeof times);
  return times;
}

SqliteSettings with_leading_times(SqliteSettings settings) {
  settings.due_times = leading_times;
  return settings;
}

struct DueCase : StoreCase {
  explicit DueCase(std::uint64_t seed = 1, const SqliteSettings& settings = fake::inline_settings())
      : StoreCase(with_leading_times(settings)), random(seed) {}

  DueIndex& index() { return *store->due_index(); }
  Bytes value(const DueTimes& times, std::size_t more) {
    return Bytes(reinterpret_cast<const char*>(&times), sizeof times) +
           run_test::noise(random, more);
  }
  void set(const RecordKey& key, const DueTimes& times, std::size_t more = 8) {
    model[key] = times;
    ++unanswered;
    store->update(key, put(value(times, more)), Durability::Fsync,
                  [this](const Result<Updated>& done) {
                    REQUIRE(done.ok());
                    --unanswered;
                  });
  }
  void await_writes() {
    REQUIRE(run_until([this] { return unanswered == 0; }));
  }
  void reopen_with_memory(std::uint64_t bytes) {
    REQUIRE(store.options().memory_bytes.set(bytes).ok());
    store.reopen();
  }
  void flush_and_reopen() {
    await_writes();
    reopen_with_memory(0);
    await_flush();
    reopen_with_memory(64_MiB);
  }

  // All but its end.
  std::set<RecordKey> search(
      DueKind kind, std::int64_t time, const std::function<void()>& between_pages = [] {}) {
    std::set<RecordKey> given;
    const std::uint64_t before = metric("parley_store_run_read_bytes_total");
    skipped = 0;
    for (bool has_more = index().begin_search(kind, time); has_more;) {
      std::optional<DuePage> page;
      index().next_page(kind, page_records, [&](DuePage one) { page = std::move(one); });
      between_pages();
      REQUIRE(run_until([&] { return page.has_value(); }));
      for (const auto& [key, found] : page->records) {
        REQUIRE(leading_times(key.keyspace, found.value).*kind <= time);
        given.insert(key);
      }
      skipped += page->skipped;
      has_more = !page->is_last;
    }
    pages_read = (metric("parley_store_run_read_bytes_total") - before) / kRunPageBytes;
    return given;
  }
  std::size_t sweep(DueKind kind, std::int64_t time) {
    const std::set<RecordKey> given = search(kind, time);
    for (const RecordKey& key : given) set(key, {});
    await_writes();
    index().end_search(kind, kNotDue);
    return given.size();
  }

  Random random;
  std::map<RecordKey, DueTimes> model;
  std::size_t unanswered = 0, page_records = 64, skipped = 0, pages_read = 0;
};

TEST_CASE("due index: a search misses no record (flushes, compactions and restarts)") {
  const std::uint64_t seed = GENERATE(range(std::uint64_t{0}, std::uint64_t{4}));
  SqliteSettings settings = fake::inline_settings();
  if (seed == 0) settings.threads = StoreThreads::Real;
  settings.run_sizes = {2, 1, 2, 5};
  DueCase c(seed, settings);
  c.store.settings().batch_time = [&c] {
    return Duration(1ms) * static_cast<int>(c.random.below(4));
  };
  c.page_records = 2;
  std::int64_t now = 10;
  const auto any_key = [&] {
    return RecordKey{c.random.below(2) == 0 ? 1U : 5U, c.random.below(3) << 57,
                     std::to_string(c.random.below(40))};
  };
  const auto any_time = [&] {
    return c.random.below(4) == 0 ? kNotDue : now - 5 + static_cast<int>(c.random.below(50));
  };
  c.reopen_with_memory(12_KiB);
  if (seed % 2 == 1) {
    while (c.model.size() < 200) {
      c.set(any_key(), {any_time(), any_time()});
      c.await_writes();
    }
  }
  std::uint64_t compactions = 0;
  for (; now < 130; now += 8) {
    const DueKind kind = kDueKinds[c.random.below(2)];
    std::set<RecordKey> due;
    for (const auto& [key, times] : c.model) {
      REQUIRE(c.index().earliest(kind) <= times.*kind);
      if (times.*kind <= now) due.insert(key);
    }
    const auto write = [&](int count) {
      for (; count > 0; --count) {
        const RecordKey key = any_key();
        c.set(key, {any_time(), any_time()});
        due.erase(key);
      }
    };
    compactions -= c.metric("parley_store_compactions_total");
    const std::set<RecordKey> given = c.search(kind, now, [&] { write(2); });
    compactions += c.metric("parley_store_compactions_total");
    REQUIRE(std::ranges::includes(given, due));
    std::int64_t left = kNotDue;
    for (const RecordKey& key : given) {
      if (c.random.below(10) > 0) c.set(key, {});
      left = std::min(left, c.model[key].*kind);
    }
    c.await_writes();
    c.index().end_search(kind, left);
    write(20);
    c.await_writes();
    if (c.random.below(4) == 0) c.store.reopen();
  }
  CHECK((compactions > 0 || settings.threads == StoreThreads::Real));
}

TEST_CASE("due index: reads follow what is due, also after a start (one partition)") {
  const DueKind kind = kDueKinds[GENERATE(0U, 1U)];
  DueCase c;
  const auto row = [](std::int64_t time) {
    return RecordKey{1, 7, std::to_string(time * 7919 % 6001)};
  };
  for (std::int64_t time = 1; time <= 6000; ++time) c.set(row(time), {time, time}, 500);
  c.flush_and_reopen();  // 900 pages
  CHECK(c.sweep(kind, 3) == 3);
  CHECK(c.pages_read <= 3 + 2);

  for (std::int64_t time = 100; time < 300; ++time) c.set(row(time), {}, 500);
  c.flush_and_reopen();
  CHECK(c.sweep(kind, 300) == 97);
  CHECK(c.skipped == 200);
  for (const bool restarts : {false, true}) {
    if (restarts) c.flush_and_reopen();
    CHECK(c.index().earliest(kind) == 301);
    CHECK(c.sweep(kind, 300) == 0);
    CHECK(c.pages_read == 0);
  }
  CHECK(c.sweep(kind, 301) == 1);
  CHECK(c.pages_read <= 1 + 3);
  CHECK(c.search(kind, 6000).size() == 5699);
  CHECK(c.pages_read < 1000);
}

TEST_CASE("due index: a search that is given up hides nothing from the next one") {
  DueCase c;
  for (int i = 0; i < 20; ++i) c.set(nth(i), {1 + i}, 3000);
  c.flush_and_reopen();
  REQUIRE(c.index().begin_search(&DueTimes::expiry, 15));
  c.index().next_page(&DueTimes::expiry, GENERATE(2U, 100U), [](const DuePage&) {});
  if (GENERATE(false, true)) c.world.run_for(0ms);
  CHECK(c.sweep(&DueTimes::expiry, 5) == 5);
  CHECK(c.sweep(&DueTimes::expiry, 20) == 15);
}

TEST_CASE("due index: a search that ends early keeps its progress, and hides nothing") {
  SqliteSettings settings = fake::inline_settings();
  settings.run_sizes = {2, 1, 2, 5};
  DueCase c(1, settings);
  const bool is_one_partition = GENERATE(false, true);
  for (std::uint64_t i = 0; i < 100; ++i)
    c.set({1, is_one_partition ? 7 : (i % 4) << 62, std::to_string(i)}, {5, 5});
  c.flush_and_reopen();
  REQUIRE(c.index().begin_search(&DueTimes::expiry, 5));
  std::optional<DuePage> page;
  c.index().next_page(&DueTimes::expiry, GENERATE(13U, 15U),
                      [&](DuePage one) { page = std::move(one); });
  REQUIRE(c.run_until([&] { return page.has_value(); }));
  REQUIRE_FALSE(page->is_last);
  c.index().end_search(&DueTimes::expiry, kNotDue);
  CHECK(c.search(&DueTimes::purge, 5).size() == 100);
  c.index().end_search(&DueTimes::purge, 5);
  std::set<RecordKey> given = c.search(&DueTimes::expiry, 5);
  CHECK(given.size() < 100);
  for (const ListedRecord& record : page->records) given.insert(record.key);
  CHECK(given.size() == 100);
}

TEST_CASE("due index: a search of each kind can be open, and both miss nothing") {
  DueCase c;
  for (int i = 0; i < 600; ++i) c.set(nth(i), i % 2 == 0 ? DueTimes{5} : DueTimes{kNotDue, 5});
  c.flush_and_reopen();
  for (int i = 600; i < 700; ++i) c.set(nth(i), i % 2 == 0 ? DueTimes{5} : DueTimes{kNotDue, 5});
  c.await_writes();
  std::array<std::set<RecordKey>, 2> given;
  std::array<bool, 2> has_more{c.index().begin_search(kDueKinds[0], 5),
                               c.index().begin_search(kDueKinds[1], 5)};
  for (std::size_t turn = 0; has_more[0] || has_more[1]; turn ^= 1U) {
    if (!has_more[turn]) continue;
    std::optional<DuePage> page;
    c.index().next_page(kDueKinds[turn], 7 + 9 * turn, [&](DuePage one) { page = std::move(one); });
    REQUIRE(c.run_until([&] { return page.has_value(); }));
    for (const ListedRecord& record : page->records) given[turn].insert(record.key);
    has_more[turn] = !page->is_last;
    if (page->is_last) c.index().end_search(kDueKinds[turn], 5);
  }
  for (int i = 0; i < 700; ++i) CHECK(given[static_cast<std::size_t>(i % 2)].contains(nth(i)));
  CHECK(given[0].size() + given[1].size() == 700);
}

TEST_CASE("due index: a start knows the times of journal and runs, and hints have none") {
  DueCase c;
  c.set(nth(1), {10, 20, 30});
  c.set(nth(2), {11, 19, 40});
  REQUIRE(c.update_hint(hint_key(1, "k"), false, {1}, put(Bytes(30, '\0'))).ok());
  GENERATE(false, true) ? c.flush_and_reopen() : c.store.reopen();
  CHECK(c.index().earliest(&DueTimes::expiry) == 10);
  CHECK(c.index().earliest(&DueTimes::purge) == 19);
  CHECK(c.index().latest_retry() == 40);
}

}  // namespace
}  // namespace parley::storage_test
