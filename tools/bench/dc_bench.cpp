#include "tools/bench/dc_bench.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <thread>

#include "base/random.h"
#include "tools/bench/load/latencies.h"
#include "tools/local/local_cluster.h"

namespace parley::bench {
namespace {

using DcClock = std::chrono::steady_clock;

constexpr Duration kWanDelay = 40ms;
constexpr std::size_t kDcValueBytes = 1000, kDcBatchKeys = 250;
constexpr std::size_t kFilledKeysPerSecond = 2500;  // of the benchmark's length
constexpr local::WallDuration kDcLimit = 10min;

local::Dcs east_and_west() { return {{"east", 3}, {"west", 3}}; }

// The bytes that each TCP connection between the centres has sent, as the kernel counts them.
Result<std::map<std::string, double>> wan_bytes(const local::LocalCluster& cluster) {
  const auto listed = local::run({"ss", "-tniHO", "src", cluster.address(0) + "/24"});
  if (listed.exit_code != 0) return Error{ErrorCode::Unavailable, "it needs ss, from iproute2"};
  const auto dc_at = [&](const std::string& end) {
    return local::dc_of(east_and_west(), cluster.index_of(end.substr(0, end.find(':'))));
  };
  std::map<std::string, double> sent;
  std::istringstream lines(listed.out);
  for (std::string line, unused, from, to; std::getline(lines, line);) {
    std::istringstream(line) >> unused >> unused >> unused >> from >> to;
    constexpr std::string_view kField = "bytes_acked:";
    const auto at = line.find(kField);
    if (at == line.npos || dc_at(to).empty() || dc_at(from) == dc_at(to)) continue;
    sent[from + to] = std::stod(line.substr(at + kField.size()));
  }
  return sent;
}

Status wait_for_keys_in_west(const local::LocalCluster& cluster, std::size_t keys) {
  const auto west = cluster.client(cluster.nodes_in("west"), 30s);
  const auto has_all = [&] {
    client::ScanOptions options{.wants = client::ScanWants::Count, .level = "local_quorum"};
    for (std::size_t count = 0;;) {
      const client::ScanPage page = west->scan(options);
      count += page.count;
      if (page.error || page.is_last()) return count == keys;
      options.from = page.next;
    }
  };
  if (local::eventually(1min, has_all)) return Done{};
  return Error{ErrorCode::Unavailable, "west lacks keys"};
}

void print_ratio(const std::string& name, double measured, double base, const char* unit) {
  fmt::print("{:<42} {:>8.2f} {:>8.2f} {:<2} {:>6.2f}\n", name, measured, base, unit,
             measured / base);
}

class DcBench {
 public:
  explicit DcBench(Duration length) : length_(length) {}

  Status run() {
    fmt::print("{:<42} {:>8} {:>8} {:>9}\n", "with a second centre, 40 ms away", "measured",
               "against", "ratio");
    if (Status measured = measure_requests(); !measured) return measured;
    const std::size_t keys = kFilledKeysPerSecond * static_cast<std::size_t>(length_ / 1s);
    const auto near = time_to_fill(keys, 0ms);
    const auto far = near ? time_to_fill(keys, kWanDelay) : near;
    if (!far) return far.error();
    print_ratio(fmt::format("filling {} keys / without delay", keys), to_seconds(*far),
                to_seconds(*near), "s");
    return Done{};
  }

 private:
  struct Side {
    std::unique_ptr<client::Client> client;
    Latencies puts = {}, gets = {};
  };

  // The value cannot be compressed.
  client::PutItem next_item() {
    Bytes value(kDcValueBytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random_.below(256));
    return {fmt::format("key:{:012}", ++last_key_), std::move(value)};
  }

  Status put_and_get(Side& side) {
    const client::PutItem item = next_item();
    const auto begun = DcClock::now();
    if (const auto error = side.client->put(item.key, *item.value, {.level = "local_quorum"}).error)
      return *error;
    const auto written = DcClock::now();
    if (const auto error = side.client->get(item.key, {.level = "local_quorum"}).error)
      return *error;
    side.gets.note(DcClock::now() - written);
    side.puts.note(written - begun);
    return Done{};
  }

  // The two clusters take turns, so the machine's noise meets both alike.
  Status measure_requests() {
    local::LocalCluster single({.nodes = 3, .flags = {"--allow-faults"}});
    local::LocalCluster both({.dcs = east_and_west(), .wan = kWanDelay});
    if (!single.start() || !both.start())
      return Error{ErrorCode::NotReady, single.why() + both.why()};
    Side alone{single.client({}, 10s)}, east{both.client(both.nodes_in("east"), 10s)};
    for (const auto ends = DcClock::now() + length_; DcClock::now() < ends;) {
      for (Side* side : {&alone, &east}) {
        std::this_thread::sleep_for(std::chrono::microseconds(random_.below(20'000)));
        if (Status done = put_and_get(*side); !done) return done;
      }
    }
    for (const auto& [name, kind] : {std::pair{"put", &Side::puts}, {"get", &Side::gets}}) {
      for (const int percent : {50, 99}) {
        print_ratio(fmt::format("{} at local_quorum, p{} / one centre", name, percent),
                    1000 * to_seconds((east.*kind).at(percent / 100.0)),
                    1000 * to_seconds((alone.*kind).at(percent / 100.0)), "ms");
      }
    }
    return measure_bytes(both, east);
  }

  Status measure_bytes(const local::LocalCluster& cluster, Side& east) {
    const std::size_t earlier_puts = east.puts.count();
    Status done = wait_for_keys_in_west(cluster, earlier_puts);
    auto before = wan_bytes(cluster);
    if (!before) return before.error();
    for (const auto ends = DcClock::now() + length_ / 2; done && DcClock::now() < ends;)
      done = put_and_get(east);
    if (done) done = wait_for_keys_in_west(cluster, east.puts.count());
    const auto after = done ? wan_bytes(cluster) : done.error();
    if (!after) return after.error();
    double bytes = 0;
    for (const auto& [connection, sent] : *after) bytes += sent - (*before)[connection];
    bytes /= static_cast<double>(east.puts.count() - earlier_puts);
    if (bytes < kDcValueBytes)
      return Error{ErrorCode::Unavailable,
                   "connections were closed while their bytes were counted"};
    print_ratio("bytes across for each put / its value", bytes, kDcValueBytes, "B");
    return Done{};
  }

  Status load(client::Client& client, std::size_t keys) {
    for (std::size_t loaded = 0; loaded < keys; loaded += kDcBatchKeys) {
      std::vector<client::PutItem> items(kDcBatchKeys);
      std::ranges::generate(items, [this] { return next_item(); });
      for (const auto& result : client.put_batch(std::move(items), {.level = "all"})) {
        if (result.error) return *result.error;
      }
    }
    return Done{};
  }

  Result<Duration> time_to_fill(std::size_t keys, Duration delay) {
    const local::Dcs dcs = east_and_west();
    local::LocalCluster cluster({.dcs = dcs, .wan = delay});
    const auto start = [&](const char* dc) -> Status {
      if (cluster.start_nodes(cluster.nodes_in(dc))) return Done{};
      return Error{ErrorCode::NotReady, cluster.why()};
    };
    const auto east = cluster.client(cluster.nodes_in("east"), 30s);
    const auto never = [] { return false; };
    Status done = start("east");
    if (done) done = load(*east, keys);
    if (done) done = local::add_dcs(*east, dcs, kDcLimit, never);
    if (done) done = start("west");
    const auto begun = DcClock::now();
    if (done) done = local::spread_default_keyspace(*east, dcs, kDcLimit, never);
    const Duration took = DcClock::now() - begun;
    if (done) done = wait_for_keys_in_west(cluster, keys);
    if (!done) return done.error();
    return took;
  }

  const Duration length_;
  Random random_{1};
  std::size_t last_key_ = 0;
};

}  // namespace

int run_dc_bench(Duration length) {
  const Status done = DcBench(length).run();
  if (!done) fmt::print(stderr, "parley-bench: {}\n", done.error().message);
  return done ? 0 : 1;
}

}  // namespace parley::bench
