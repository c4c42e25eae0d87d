// Sound runs: what they answer, and what that costs.
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <thread>

#include "storage/disk/linux_file_system.h"
#include "storage/run/segment_index.h"
#include "tests/fake/old_file.h"
#include "tests/unit/storage/run_case.h"

namespace parley::run_test {
namespace {

// Few tokens and letters, so that keys meet, and begin with each other.
RecordKey any_key(Random& random) {
  RecordKey key{static_cast<KeyspaceNumber>(1 + random.below(3)),
                random.below(4) << 48 | random.below(2),
                {}};
  if (random.below(40) == 0) key.key.assign(5000, 'a');
  for (auto left = 1 + random.below(3); left > 0; --left) key.key += "\0a\xff"[random.below(3)];
  return key;
}

Item any_item(Random& random) {
  if (random.below(5) == 0) return {random.below(3) == 0 ? Condition::Damaged : Condition::Missing};
  const std::size_t size =
      random.below(20) == 0 ? 3999 + random.below(3) : 1 + random.below(4U << random.below(13));
  return {Condition::Sound, (random.below(3) == 0 ? noise : json_text)(random, size)};
}

void check_interval(const std::vector<RunPtr>& runs, const Items& model,
                    const KeyInterval& interval) {
  Items inside;
  IntervalSum expected, sum;
  for (auto at = model.upper_bound(interval.after);
       at != model.end() && end_of(interval) >= at->first; ++at) {
    inside.insert(*at);
    expected += sum_change(at->first, 0, digest_of(at->first, at->second));
  }
  REQUIRE((read_all(merge_runs(runs, interval)) == inside));
  for (const RunPtr& run : runs) sum += run->sum_changes({&interval, 1}).front();
  REQUIRE(sum == expected);
}

void check_heads(RunCase& c, std::vector<RunPtr>& runs, const Items& model) {
  std::map<std::pair<KeyspaceNumber, Slot>, std::uint64_t> sums;
  std::int64_t bytes = 0, records = 0;
  for (RunPtr& run : runs) {
    SlotChanges slots;
    run = Run::open(c.files, run->info(), &slots);
    bytes += run->head().live_bytes;
    for (const auto& [keyspace, counts] : run->head().keyspaces) {
      records += counts.records;
      for (const auto& [slot, sum] : slots[keyspace]) sums[{keyspace, slot}] += sum;
    }
  }
  for (const auto& [key, item] : model) {
    if (item.condition != Condition::Sound) continue;
    sums[{key.keyspace, slot_of(key.token)}] -= slot_term(key.token, key.key, digest_of(key, item));
    bytes -= std::ssize(key.key) + std::ssize(item.value);
    --records;
  }
  for (const auto& [slot, sum] : sums) REQUIRE(sum == 0);
  REQUIRE(bytes == 0);
  REQUIRE(records == 0);
}

TEST_CASE("run: gets, cursors and sums agree with a map (random flushes and merges)") {
  Random random(GENERATE(range(std::uint64_t{1}, std::uint64_t{9})));
  SqliteSettings settings;
  settings.run_sizes = {random.below(2) * 3, random.below(4), 0, 50, random.below(3)};
  RunCase c(settings, random.below(2) == 0 ? 500 : 1_MiB);
  std::vector<RunPtr> runs;
  Items model;
  for (int round = 0; round < 8; ++round) {
    Items fresh;
    for (auto left = 1 + random.below(300); left > 0; --left)
      fresh[any_key(random)] = any_item(random);
    runs.insert(runs.begin(), c.write(fresh, model));
    for (const auto& [key, item] : fresh) model[key] = item;
    if (round == 3 || round == 6) {
      const auto end = round == 6 ? runs.end() : runs.end() - 1;
      runs.front() = c.merge({runs.begin(), end}, {{}, {0, 0, round == 6}});
      runs.erase(runs.begin() + 1, end);
      if (round == 6)
        std::erase_if(model,
                      [](const auto& one) { return one.second.condition == Condition::Missing; });
    }
    REQUIRE(c.integrity(runs.front()) == "ok");
    REQUIRE((read_all(merge_runs(runs)) == model));
    check_heads(c, runs, model);
    for (int i = 0; i < 100; ++i) {
      const RecordKey key = any_key(random);
      REQUIRE((model.contains(key) ? has_item(runs, key, model[key])
                                   : get_newest(runs, key).outcome == RunLookup::Outcome::Absent));
      if (i >= 8) continue;
      RecordKey last = any_key(random);
      last.keyspace = key.keyspace;
      check_interval(runs, model, {key, i == 0 ? std::nullopt : std::optional(last)});
      check_interval(runs, model, KeyInterval::of_slot(key.keyspace, slot_of(key.token)));
    }
  }
  CHECK(c.steps > 4);
}

TEST_CASE("run: an erasure that replaces nothing goes only over sound runs") {
  RunCase c;
  Items put, erased;
  for (const char* key : {"a", "b", "c"}) {
    put[{1, 0, key}].value = "v";
    erased[{1, 0, key}].condition = Condition::Missing;
  }
  const std::vector runs{c.write(erased, put), c.write(put)};
  CHECK(c.merge(runs, {{}, {0, 0, true}}) == nullptr);
  CHECK(c.files.list().size() == 2);
  CHECK(c.merge(runs, {})->head().erasures == 3);
  CHECK(c.merge({runs.data(), 1}, {{}, {}, true})->head().erasures == 3);
  const RunPtr for_its_label = c.merge(runs, {{}, {}, true});
  REQUIRE(for_its_label != nullptr);
  CHECK(for_its_label->head().erasures == 1);
}

TEST_CASE("run: no size of value wastes much over a quarter of the file") {
  const std::size_t size =
      GENERATE(200U, 985U, 1100U, 1330U, 1500U, 2010U, 3000U, 4000U, 4001U, 9000U, 9'000'000U);
  CAPTURE(size);
  Random random(size);
  RunCase c;
  const Items items = even_items(random, 1 + 1_MiB / size, size);
  const RunPtr run = Run::open(c.files, c.write(items)->info());
  CHECK(run->info().file_bytes * 72 < (run->head().entry_bytes + 40 * items.size()) * 100);
  CHECK((read_all(run_cursor(run)) == items));
  CHECK(c.integrity(run) == "ok");
}

TEST_CASE("run: it is no larger than format 3, and a get is one read (no compression)") {
  const std::size_t size = GENERATE(100U, 500U, 670U, 800U, 1000U, 1350U, 1600U, 3000U, 4000U);
  CAPTURE(size);
  Random random(size);
  struct CountedReads : LinuxFileSystem {
    ssize_t read(int file, off_t at, std::span<char> into, Wait wait) override {
      ++reads;
      return LinuxFileSystem::read(file, at, into, wait);
    }
    std::size_t reads = 0;
  } counted;
  SqliteSettings settings;
  settings.file_system = &counted;
  RunCase c(settings);
  const Items items = even_items(random, 1_MiB / size, size);
  const RunPtr run = c.write(items);
  const std::string old_path = c.directory.path() + "/parley.db";
  fake::OldFile old(old_path, 3);
  counted.reads = 0;
  for (const auto& [key, item] : items) {
    old.put(key, item.value);
    REQUIRE(has_item({&run, 1}, key, item));
  }
  old.finish();
  CHECK(counted.reads == items.size());
  CHECK(run->info().file_bytes <= std::filesystem::file_size(old_path));
}

TEST_CASE("run: an inline get ends with the first read that would wait (values that spill)") {
  struct ColdFiles : LinuxFileSystem {
    ssize_t read(int file, off_t at, std::span<char> into, Wait wait) override {
      if (wait == Wait::Yes) return LinuxFileSystem::read(file, at, into, wait);
      ++refused;
      return -EAGAIN;
    }
    std::size_t refused = 0;
  } cold;
  SqliteSettings settings;
  settings.file_system = &cold;
  RunCase c(settings);
  Random random(std::uint64_t{1});
  const Items items = even_items(random, 50, 1100);
  const RunPtr run = c.write(items);
  run->get(SoughtKey(items.begin()->first));  // this opens the file
  for (const auto& [key, item] : items)
    REQUIRE(run->get(SoughtKey(key), Wait::No).outcome == RunLookup::Outcome::WouldWait);
  CHECK(cold.refused == items.size());
}

TEST_CASE("run: the head is found wherever it begins (also around SQLite's inner pages)") {
  Random random(std::uint64_t{1});
  RunCase c;
  const Bytes bytes = noise(random, 3_MiB);
  const auto [from, to, step, keys] =
      GENERATE(table<std::size_t, std::size_t, std::size_t, std::size_t>(
          {{3780, 3960, 9, 1},
           {63 * kRowBytes, 66 * kRowBytes, 2000, 1},
           {514 * kRowBytes, 526 * kRowBytes, kRowBytes, 900}}));
  Items items = even_items(random, keys, 1);
  for (std::size_t size = from; size < to; size += step) {
    items.begin()->second.value = bytes.substr(0, size);
    const RunPtr run = Run::open(c.files, c.write(items)->info());
    REQUIRE((read_all(run_cursor(run)) == items));
    run->discard();
  }
}

TEST_CASE("run: most gets read one page, an open three, and the index is small (values of 1 kB)") {
  Random random(std::uint64_t{1});
  RunCase c;
  const Items items = even_items(random, 6000, 1080);
  const RunInfo info = c.write(items)->info();
  const RunPtr run = Run::open(c.files, info);
  CHECK(c.take_bytes_read() <= 3 * kRunPageBytes);
  std::size_t false_hits = 0;
  std::size_t pages = 0;
  for (const auto& [key, item] : items) {
    REQUIRE(has_item({&run, 1}, key, item));
    pages += (c.take_bytes_read() + kRunPageBytes - 1) / kRunPageBytes;
  }
  CHECK(pages < items.size() * 130 / 100);
  for (const auto& [key, item] : items) {
    for (char end = 0; end < 10; ++end)
      false_hits += run->may_contain(SoughtKey({1, key.token, key.key + end}));
  }
  CHECK(false_hits < items.size() * 10 * 4 / 1000);
  CHECK(c.files.index_bytes() < 4 * items.size());
  CHECK(c.integrity(run) == "ok");
}

TEST_CASE("run: a tiny one takes two pages, and JSON under two thirds of the room") {
  Random random(std::uint64_t{1});
  RunCase c;
  CHECK(c.write(even_items(random, 10, 100))->info().file_bytes == 2 * kRunPageBytes);
  CHECK(c.files.bytes_written == 2 * kRunPageBytes);
  for (const std::size_t size : {100U, 1000U, 10'000U}) {
    CHECK(c.write(even_items(random, 300'000 / size, size, json_text))->info().file_bytes * 3 <
          c.write(even_items(random, 300'000 / size, size))->info().file_bytes * 2);
  }
}

TEST_CASE("run: costs follow the rows that are asked for (one huge partition)") {
  Random random(std::uint64_t{1});
  RunCase c;
  const auto row = [](int number) {
    return RecordKey{1, 7, "ann/" + std::to_string(100'000 + number)};
  };
  Items items;
  for (int i = 0; i < 30'000; ++i) items[row(i)].value = noise(random, 60);
  const RunPtr run = c.write(items);
  CHECK(read_all(run_cursor(run, {row(20'000), row(20'050)})).size() == 50);
  CHECK(c.take_bytes_read() <= 3 * kRunPageBytes);
  const KeyInterval most{row(1000), row(29'000)};
  CHECK(run->sum_changes({&most, 1}).front().records == 28'000);
  CHECK(c.take_bytes_read() <= 6 * kRunPageBytes);
  for (const std::size_t parts : {2U, 16U}) {
    const Run::Split split = run->split(most, parts);
    REQUIRE(split.keys.size() >= parts);
    CHECK((most.after < split.keys.front() && std::ranges::is_sorted(split.keys) &&
           split.keys.back() < most.last));
    const auto between =
        std::distance(items.lower_bound(split.keys[0]), items.lower_bound(split.keys[1]));
    CHECK(static_cast<double>(between) == Approx(split.entries).epsilon(0.3));
  }
  CHECK(c.take_bytes_read() == 0);
}

TEST_CASE("run: the head has one element for tens of thousands of due times") {
  Random random(std::uint64_t{1});
  SqliteSettings settings;
  settings.due_times = [](KeyspaceNumber, ByteView value) { return DueTimes{256 + value[0]}; };
  RunCase c(settings);
  CHECK(c.write(even_items(random, 20'000, 1))->head().due.size() == 1);
}

TEST_CASE("run: a listing reads a large value only if it needs it") {
  Random random(std::uint64_t{1});
  SqliteSettings settings;
  settings.summarize = [](ByteView value) { return Bytes(value.substr(0, 5)); };
  RunCase c(settings);
  Items items = even_items(random, 30, 100'000);
  const RunPtr run = c.write(items);
  for (auto& [key, item] : items) item.value.resize(5);
  CHECK((read_all(run_cursor(run), Detail::Summary) == items));
  CHECK(c.take_bytes_read() < 50'000);
  CHECK(run->get(SoughtKey(items.begin()->first), Wait::No).outcome ==
        RunLookup::Outcome::WouldWait);
}

TEST_CASE("run files: the caches keep their bounds (four threads)") {
  Random random(std::uint64_t{1});
  SqliteSettings settings;
  settings.run_sizes = {4, 2, 0, 0, 2};
  RunCase c(settings, 2000);
  Items all;
  std::vector<RunPtr> runs;
  while (runs.size() < 6) {
    Items items = even_items(random, 100, 20);
    runs.push_back(c.write(items));
    all.merge(items);
  }
  CHECK(get_newest(runs, all.begin()->first, Wait::No).outcome == RunLookup::Outcome::WouldWait);
  std::atomic<std::size_t> right{0};
  for (std::vector<std::jthread> threads; threads.size() < 4;) {
    threads.emplace_back([&] {
      for (const auto& [key, item] : all) right += has_item(runs, key, item);
    });
  }
  CHECK(right == 4 * all.size());
  CHECK(c.files.open_files() == 2);
  CHECK(c.files.index_bytes() <= 2000);
  runs.clear();
  CHECK(c.files.open_files() + c.files.index_bytes() == 0);
}

TEST_CASE("run files: a process without a free descriptor gives up cached ones") {
  Random random(std::uint64_t{1});
  RunCase c;
  const Items items = even_items(random, 3, 20);
  std::vector runs{c.write(items), c.write(items), c.write(items)};
  struct NoMoreFiles {
    NoMoreFiles() {
      const int lowest = ::open("/", O_RDONLY);
      ::close(lowest);
      getrlimit(RLIMIT_NOFILE, &before);
      const rlimit tight{static_cast<rlim_t>(lowest), before.rlim_max};
      setrlimit(RLIMIT_NOFILE, &tight);
    }
    ~NoMoreFiles() { setrlimit(RLIMIT_NOFILE, &before); }
    rlimit before{};
  };
  REQUIRE((read_all(merge_runs(runs)) == items));
  std::optional<NoMoreFiles> limit(std::in_place);
  runs.push_back(c.write(items));
  const Items read = read_all(merge_runs(runs));
  limit.reset();
  CHECK((read == items));
}

TEST_CASE("run files: a run is private, and once discarded goes with its last reader") {
  using std::filesystem::perms;
  Random random(std::uint64_t{1});
  RunCase c;
  RunPtr run = c.write(even_items(random, 3, 20));
  CHECK(std::filesystem::status(c.path(run)).permissions() ==
        (perms::owner_read | perms::owner_write));
  CHECK(std::filesystem::status(c.directory.path() + "/runs").permissions() == perms::owner_all);
  for (const char* other :
       {"00-1.db-wal", "0-1.db", "00-01.db", "64-1.db", "00-.db", "00-18446744073709551614.db", ""})
    CHECK_FALSE(RunName::parse(other));
  SourcePtr cursor = run_cursor(run);
  std::exchange(run, nullptr)->discard();
  CHECK(c.files.list() == std::vector{RunName{0, 1}});
  cursor.reset();
  CHECK(c.files.list().empty());
}

}  // namespace
}  // namespace parley::run_test
