#include "tools/bench/watch_bench.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <thread>

#include "base/random.h"
#include "tools/bench/load/latencies.h"
#include "tools/local/local_cluster.h"

namespace parley::bench {
namespace {

using WatchClock = std::chrono::steady_clock;

Result<WatchClock::time_point> hear_of(client::Watch& watch, const Bytes& key) {
  for (;;) {
    const auto page = watch.next(10s);
    if (!page) return page.error();
    if (page->events.empty()) return Error{ErrorCode::NoAnswer, "no event came for " + key};
    if (std::ranges::count(page->events, key, &client::FeedEvent::key) > 0)
      return WatchClock::now();
  }
}

Status measure_watch(Duration length, Latencies& acknowledged, Latencies& heard) {
  local::LocalCluster cluster({.nodes = 3});
  if (!cluster.start()) return Error{ErrorCode::NotReady, cluster.why()};
  const auto writer = cluster.client({}, 10s), reader = cluster.client({}, 10s);
  client::Watch watch(*reader);
  if (const auto first = watch.next(); !first) return first.error();
  Random random(1);
  for (const auto ends = WatchClock::now() + length; WatchClock::now() < ends;) {
    const Bytes key = fmt::format("key:{:012}", heard.count());
    auto hearing = std::async(std::launch::async, [&] { return hear_of(watch, key); });
    // Of random length, so that the writes keep step with no timer of the nodes.
    std::this_thread::sleep_for(5ms + std::chrono::microseconds(random.below(30'000)));
    const auto begun = WatchClock::now();
    if (const auto error = writer->put(key, Bytes(100, 'v')).error) return *error;
    acknowledged.note(WatchClock::now() - begun);
    const auto at = hearing.get();
    if (!at) return at.error();
    heard.note(*at - begun);
  }
  return Done{};
}

}  // namespace

int run_watch_bench(Duration length) {
  Latencies acknowledged, heard;
  if (const Status measured = measure_watch(length, acknowledged, heard); !measured) {
    fmt::print(stderr, "parley-bench: {}\n", measured.error().message);
    return 1;
  }
  const auto print_row = [](const char* name, const Latencies& row) {
    fmt::print("{:<26} {:>7} {:>7.2f} {:>7.2f} {:>7.2f}\n", name, row.count(), row.at(0.5) / 1.0ms,
               row.at(0.99) / 1.0ms, row.at(1) / 1.0ms);
  };
  fmt::print("from the start of a put to  writes  p50 ms  p99 ms  max ms\n");
  print_row("its acknowledgement", acknowledged);
  print_row("its event at the follower", heard);
  return 0;
}

}  // namespace parley::bench
