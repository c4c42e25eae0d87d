// The threads that read. A gate holds their reads back, so no test depends on how long one takes.
#include "storage/read/read_pool.h"

#include <condition_variable>

#include "storage/disk/linux_file_system.h"
#include "storage/read/reader.h"
#include "tests/unit/storage/read_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

// Holds the next reads of runs until it releases them.
class ReadGate final : public LinuxFileSystem {
 public:
  void hold(std::size_t reads) {
    const std::lock_guard lock(mutex_);
    to_hold_ = reads;
    changed_.notify_all();
  }
  void release() { hold(0); }
  bool comes_to_hold(std::size_t reads) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, 20s, [&] { return held_ >= reads; });
  }
  std::size_t threads_seen() {
    const std::lock_guard lock(mutex_);
    return threads_.size();
  }

 private:
  ssize_t read(int file, off_t at, std::span<char> into, Wait wait) override {
    if (wait == Wait::No) return -EOPNOTSUPP;
    pass();
    return LinuxFileSystem::read(file, at, into, wait);
  }
  Errno fadvise(int, off_t, off_t, int) override { return ENOSYS; }
  void pass() {
    std::unique_lock lock(mutex_);
    if (to_hold_ > 0 || held_ > 0) threads_.insert(std::this_thread::get_id());
    if (held_ >= to_hold_) return;
    ++held_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return to_hold_ == 0; });
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::size_t to_hold_ = 0, held_ = 0;
  std::set<std::thread::id> threads_;
};

// One cold record in each of some ranges.
struct GatedStore {
  static constexpr std::size_t kRecords = 20, kThreads = 6, kMaxQueued = 16;
  static RecordKey key(std::size_t range) { return record_key("k", first_token_of(range)); }

  GatedStore() {
    RecordMap records;
    for (std::size_t i = 0; i < kRecords; ++i) records[key(i)] = row_name(i);
    test.write_all(records);
    test.move_to_runs();
    REQUIRE(test.store.options().read_threads.set(kThreads).ok());
    REQUIRE(test.store.options().max_queued_reads.set(kMaxQueued).ok());
    test.store.settings().threads = StoreThreads::Real;
    test.store.settings().file_system = &gate;
    test.store.reopen();
  }
  ~GatedStore() { gate.release(); }

  void get(std::size_t range) {
    test.store->get(key(range), [this, range](const Result<Found>& found) {
      CHECK(
          (found ? found->value == row_name(range) : found.error().code == ErrorCode::Overloaded));
      ++(found ? got : refused);
    });
  }
  void list(std::size_t range) {
    const auto slot = KeyInterval::of_slot(kDefaultKeyspace, slot_of(key(range).token));
    test.store->scan(RecordScan::keys(slot, 10),
                     [this](const auto& keys) { keys ? listed += keys->size() : ++refused; });
  }
  void until_held(std::size_t reads) {
    test.world.run_for(0ms);
    REQUIRE(gate.comes_to_hold(reads));
  }

  ReadGate gate;
  ReadCase test;
  std::size_t got = 0, listed = 0, refused = 0;
};

struct ResultMemory {
  std::mutex mutex;
  std::condition_variable changed;
  std::size_t bytes = 0, peak = 0, answers = 0;
};

class SizedRead final : public PooledRead {
 public:
  SizedRead(ResultMemory& memory, std::size_t bytes, bool reserves)
      : memory_(memory), bytes_(bytes), reserves_(reserves) {}
  bool prepare() override { return true; }
  bool step(const Reserve& reserve) override {
    if (reserves_) reserve(bytes_);
    const std::lock_guard lock(memory_.mutex);
    memory_.peak = std::max(memory_.peak, memory_.bytes += bytes_);
    memory_.changed.notify_all();
    return true;
  }
  std::size_t result_bytes() const override { return bytes_; }
  // The loop is as slow as it can be: it takes the first result only when no more may come.
  void answer(const Status& /*status*/) override {
    std::unique_lock lock(memory_.mutex);
    memory_.changed.wait(lock, [this] { return memory_.peak > ReadPool::kMaxUndeliveredBytes; });
    memory_.bytes -= bytes_;
    ++memory_.answers;
  }

 private:
  ResultMemory& memory_;
  const std::size_t bytes_;
  const bool reserves_;
};

struct PrefetchLog {
  std::mutex mutex;
  std::condition_variable changed;
  std::size_t prefetched = 0, steps = 0, max_ahead = 0, answers = 0;
};

// Its step ends only when `steps` have begun. With more than one, it stands for a large value.
class PrefetchedRead final : public PooledRead {
 public:
  PrefetchedRead(PrefetchLog& log, std::size_t steps) : log_(log), steps_(steps) {}
  bool prepare() override { return true; }
  bool prefetch() override {
    const std::lock_guard lock(log_.mutex);
    log_.max_ahead = std::max(log_.max_ahead, ++log_.prefetched - log_.steps);
    return true;
  }
  bool step(const Reserve& reserve) override {
    if (steps_ > 1) reserve(10_KiB);
    std::unique_lock lock(log_.mutex);
    ++log_.steps;
    log_.changed.notify_all();
    if (!log_.changed.wait_for(lock, 60s, [this] { return log_.steps >= steps_; }))
      throw SqliteError{SQLITE_BUSY, "the others have not begun"};
    return true;
  }
  void answer(const Status& status) override {
    CHECK(status.ok());
    ++log_.answers;
  }

 private:
  PrefetchLog& log_;
  const std::size_t steps_;
};

// It cannot prefetch, and expects one PrefetchedRead to be answered before it.
class LaterRead final : public PooledRead {
 public:
  explicit LaterRead(PrefetchLog& log) : log_(log) {}
  bool prepare() override { return true; }
  bool step(const Reserve&) override { return true; }
  void answer(const Status&) override { CHECK(log_.answers++ > 0); }

 private:
  PrefetchLog& log_;
};

struct PoolContext {
  fake::World world;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  SqliteSettings settings;
  StoreOptions options;
  MetricRegistry metrics;
  std::function<void(runtime::Task)> post = [this](runtime::Task task) {
    loop.post(std::move(task));
  };
  StoreContext context{loop, settings, options, {}, metrics, std::make_shared<bool>(true),
                       {},   post,     {},      {}, {}};
};

}  // namespace

TEST_CASE("read pool: as many gets wait for the disk at once as there are threads") {
  GatedStore it;
  it.gate.hold(SIZE_MAX);
  for (std::size_t i = 0; i < 2 * GatedStore::kThreads; ++i) it.get(i);
  it.until_held(GatedStore::kThreads);
  CHECK(it.got == 0);
  it.gate.release();
  it.test.await([&] { return it.got == 2 * GatedStore::kThreads; });
  CHECK(it.gate.threads_seen() == GatedStore::kThreads);
}

TEST_CASE("read pool: a get passes one that waits for the disk") {
  GatedStore it;
  it.gate.hold(1);
  it.get(0);
  it.until_held(1);
  CHECK(it.test.get(GatedStore::key(1))->value == row_name(1));
  CHECK(it.got == 0);
}

TEST_CASE("read pool: listings that wait for the disk hold up no get, update or partition") {
  GatedStore it;
  it.gate.hold(Reader::kListingThreads);
  for (std::size_t i = 0; i < 12; ++i) it.list(i);
  it.until_held(Reader::kListingThreads);
  CHECK(it.test.get(GatedStore::key(15))->value == row_name(15));
  CHECK(it.test.update(GatedStore::key(16), put("new"))->before == Condition::Sound);
  const Token token = GatedStore::key(17).token;
  for (const bool is_backward : {false, true})
    CHECK(it.test.page_of(KeyInterval::of_tokens(1, token, token), is_backward, 5).size() == 1);
  CHECK(it.listed == 0);
  it.gate.release();
  it.test.await([&] { return it.listed == 12; });
}

TEST_CASE("read pool: gets that wait for the disk hold up no listing") {
  GatedStore it;
  it.gate.hold(GatedStore::kThreads);
  for (std::size_t i = 0; i < 12; ++i) it.get(i);
  it.until_held(GatedStore::kThreads);
  it.list(15);
  it.test.await([&] { return it.listed == 1; });
  CHECK(it.got == 0);
}

TEST_CASE("read pool: gets and listings share one bound, and finish() leaves none unanswered") {
  GatedStore it;
  it.gate.hold(SIZE_MAX);
  for (std::size_t i = 0; i < GatedStore::kRecords; ++i) i % 2 == 0 ? it.get(i) : it.list(i);
  it.until_held(GatedStore::kThreads + Reader::kListingThreads);
  CHECK(it.refused == GatedStore::kRecords - GatedStore::kMaxQueued);
  CHECK(it.test.metric("parley_store_read_queue") == GatedStore::kMaxQueued);
  it.gate.release();
  it.test.store->finish();
  it.test.await([&] { return it.got + it.listed + it.refused == GatedStore::kRecords; });
}

TEST_CASE("read pool: an answer may destroy the store while other reads are under way") {
  GatedStore it;
  int answers = 0;
  for (std::size_t i = 0; i < 8; ++i) {
    it.list(i + 8);
    it.test.store->get(GatedStore::key(i), [&](const Result<Found>&) {
      ++answers;
      it.test.store.close();
    });
  }
  it.test.await([&] { return answers > 0; });
  it.test.world.run_for(0ms);
  CHECK(answers == 1);
}

TEST_CASE_METHOD(PoolContext,
                 "read pool: results do not pile up before a slow loop (small and large values)") {
  constexpr std::size_t kThreads = 8, kReads = 2000;
  const bool is_large = GENERATE(false, true);
  const std::size_t bytes = is_large ? 5_MiB : 32_KiB;
  ResultMemory memory;
  ReadPool pool(context, kThreads);
  for (std::size_t i = 0; i < kReads; ++i)
    pool.add(std::make_unique<SizedRead>(memory, bytes, is_large));
  REQUIRE(world.run_real_until([&] { return memory.answers == kReads; }, 60s));
  CHECK(memory.peak <= ReadPool::kMaxUndeliveredBytes + (is_large ? 1 : kThreads) * bytes);
}

TEST_CASE_METHOD(PoolContext, "read pool: one thread prefetches many reads before it waits") {
  const std::size_t reads = GENERATE(2U, 20U, 500U);
  PrefetchLog log;
  ReadPool pool(context, 1);
  for (std::size_t i = 0; i < reads; ++i) pool.add(std::make_unique<PrefetchedRead>(log, 1));
  REQUIRE(world.run_real_until([&] { return log.answers == reads; }, 60s));
  CHECK(log.max_ahead == std::min(reads, ReadPool::kMaxPrefetched));
}

TEST_CASE_METHOD(PoolContext, "read pool: later reads do not starve a prefetched one") {
  PrefetchLog log;
  ReadPool pool(context, 1);
  pool.add(std::make_unique<PrefetchedRead>(log, 1));
  for (int i = 0; i < 5; ++i) pool.add(std::make_unique<LaterRead>(log));
  REQUIRE(world.run_real_until([&] { return log.answers == 6; }, 60s));
}

TEST_CASE_METHOD(PoolContext, "read pool: large values are read in parallel (blocks prefetched)") {
  constexpr std::size_t kReads = 4;
  PrefetchLog log;
  ReadPool pool(context, kReads);
  for (std::size_t i = 0; i < kReads; ++i) pool.add(std::make_unique<PrefetchedRead>(log, kReads));
  REQUIRE(world.run_real_until([&] { return log.answers == kReads; }, 60s));
}
