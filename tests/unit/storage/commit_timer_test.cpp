#include "storage/disk/commit_timer.h"

#include "tests/catch.h"

namespace parley::storage {
namespace {

struct TimedDisk {
  void commit(int times, Duration took, std::size_t bytes = 100) {
    for (int i = 0; i < times; ++i) {
      timer.begin(now);
      timer.end(now += took, bytes);
    }
  }
  Duration latency() const { return timer.latency(now); }
  CommitTimer timer;
  Instant now{100s};
};

TEST_CASE("commit timer: a disk that stays slow shows until it is quick or idle") {
  TimedDisk disk;
  disk.commit(9, 400ms);
  CHECK(disk.latency() == 0s);
  disk.commit(1, 400ms);
  disk.commit(100, 1ms, 0);
  CHECK(disk.latency() == 400ms);
  SECTION("quick") { disk.commit(100, 1ms); }
  SECTION("idle") { disk.now += 1min; }
  CHECK(disk.latency() < 10ms);
}

TEST_CASE("commit timer: neither a hiccup nor large commits make a disk slow") {
  TimedDisk disk;
  disk.commit(GENERATE(0, 5000), 1ms);
  disk.commit(1, 8s);
  CHECK(disk.latency() <= 1ms);
  disk.commit(20, 500ms, 16_MiB);
  CHECK(disk.latency() == 0s);
}

TEST_CASE("commit timer: a commit that hangs shows before it ends") {
  TimedDisk disk;
  disk.timer.begin(disk.now);
  disk.timer.begin(disk.now += 9s);
  CHECK(disk.latency() == 0s);
  disk.now += 1h;
  CHECK(disk.latency() == 1h + 9s);
  disk.timer.end(disk.now, 100);
  CHECK(disk.latency() == 0s);
}

}  // namespace
}  // namespace parley::storage
