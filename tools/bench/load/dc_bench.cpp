#include "tools/bench/load/dc_bench.h"

#include <fmt/format.h>

#include <map>
#include <sstream>

#include "tools/bench/load/loaded_cluster.h"
#include "tools/bench/load/program.h"

namespace parley::bench {
namespace {

constexpr Duration kWanDelay = 40ms;
constexpr std::size_t kDcValueBytes = 1000;
constexpr std::uint64_t kKeysToRead = 1000;
constexpr std::uint64_t kFilledKeysPerSecond = 2500;  // of the benchmark's length

local::Dcs east_and_west() { return {{"east", 3}, {"west", 3}}; }

LoadedCluster dc_cluster(std::uint64_t keys, local::LocalClusterOptions options) {
  return {{.keys = keys,
           .sizes = {.value = kDcValueBytes},
           .writes = Writes::Fresh,
           .awaits_idle = false},
          std::move(options),
          stopped_by_hand};
}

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

// 0: the scan has failed.
std::size_t keys_in(const local::LocalCluster& cluster, const char* dc) {
  const auto db = cluster.client(cluster.nodes_in(dc), 30s);
  client::ScanOptions options{.wants = client::ScanWants::Count, .level = "local_quorum"};
  for (std::size_t count = 0;;) {
    const client::ScanPage page = db->scan(options);
    if (page.error) return 0;
    count += page.count;
    if (page.is_last()) return count;
    options.from = page.next;
  }
}

// Waits until west has as many keys as east, and returns their number.
Result<std::size_t> keys_in_both(const local::LocalCluster& cluster) {
  const std::size_t keys = keys_in(cluster, "east");
  const auto has_all = [&] { return stopped_by_hand || keys_in(cluster, "west") == keys; };
  if (keys > 0 && local::eventually(1min, has_all) && !stopped_by_hand) return keys;
  return Error{ErrorCode::Unavailable, "west lacks keys"};
}

// Starts east, writes the keys, and adds west. Returns how long it took to fill west.
Result<Duration> start_both(LoadedCluster& cluster) {
  local::LocalCluster& nodes = cluster.nodes();
  const auto take_step = [&nodes](const auto& step, std::size_t node) {
    return step(*nodes.client({node}, 30s, false), east_and_west(), 10min,
                [] { return stopped_by_hand.load(); });
  };
  Status done = cluster.start();
  if (done) done = take_step(local::add_dcs, 0);
  if (done && !nodes.start_nodes(nodes.nodes_in("west")))
    done = Error{ErrorCode::NotReady, nodes.why()};
  const Instant begun = real_now();
  if (done) done = take_step(local::spread_default_keyspace, 0);
  const Duration took = real_now() - begun;
  for (std::size_t i = 1; done && i < nodes.size(); ++i)
    done = take_step(local::spread_default_keyspace, i);
  const auto keys = done ? keys_in_both(nodes) : done.error();
  if (!keys) return keys.error();
  return took;
}

Status check_load(const Result<LoadedCluster::Load>& load) {
  if (!load) return load.error();
  const std::string failures = load->trouble.text();
  if (failures.empty() && !stopped_by_hand) return Done{};
  return Error{ErrorCode::Unavailable, "requests have failed: " + failures};
}

void print_ratio(const std::string& name, double measured, double base, const char* unit) {
  fmt::print("{:<42} {:>8.2f} {:>8.2f} {:<2} {:>6.2f}\n", name, measured, base, unit,
             measured / base);
}

Work local_work(Work::Kind kind) { return {kind, "local_quorum", true}; }

// Both clusters have their load at the same time, so the machine's noise meets them alike.
Status compare_latencies(LoadedCluster& both, Duration length) {
  LoadedCluster single = dc_cluster(kKeysToRead, {.nodes = 3, .flags = {"--allow-faults"}});
  if (Status started = single.start(); !started) return started;
  for (const Work& work : {local_work(Work::Kind::Put), local_work(Work::Kind::Get)}) {
    single.begin_load(work, {.connections = 1, .measured = 24h, .pause = 20ms});
    const auto east = both.run_load(work, {.connections = 1, .measured = length, .pause = 20ms});
    const auto alone = single.end_load();
    if (Status sound = check_load(east); !sound) return sound;
    if (Status sound = check_load(alone); !sound) return sound;
    for (const Row::Column column : {Row::P50, Row::P99}) {
      print_ratio(fmt::format("{} at local_quorum, p{} / one centre", work.in_words("get", "put"),
                              column == Row::P50 ? 50 : 99),
                  east->row.values[column], alone->row.values[column], "ms");
    }
  }
  return Done{};
}

Status count_bytes(LoadedCluster& both, Duration length) {
  const auto keys_before = keys_in_both(both.nodes());
  auto before = keys_before ? wan_bytes(both.nodes()) : keys_before.error();
  if (!before) return before.error();
  const Status loaded = check_load(
      both.run_load(local_work(Work::Kind::Put), {.connections = 1, .measured = length}));
  const auto keys = loaded ? keys_in_both(both.nodes()) : loaded.error();
  const auto after = keys ? wan_bytes(both.nodes()) : keys.error();
  if (!after) return after.error();
  double bytes = 0;
  for (const auto& [connection, sent] : *after) bytes += sent - (*before)[connection];
  bytes /= static_cast<double>(*keys - *keys_before);
  if (bytes < kDcValueBytes)
    return Error{ErrorCode::Unavailable, "connections were closed while their bytes were counted"};
  print_ratio("bytes across for each put / its value", bytes, kDcValueBytes, "B");
  return Done{};
}

Status measure_requests(Duration each_load) {
  LoadedCluster both = dc_cluster(kKeysToRead, {.dcs = east_and_west(), .wan = kWanDelay});
  if (const auto started = start_both(both); !started) return started.error();
  if (Status compared = compare_latencies(both, each_load); !compared) return compared;
  return count_bytes(both, each_load);
}

Status measure_filling(std::uint64_t keys) {
  const auto time_with = [keys](Duration delay) {
    LoadedCluster cluster = dc_cluster(keys, {.dcs = east_and_west(), .wan = delay});
    return start_both(cluster);
  };
  const auto near = time_with(0ms);
  const auto far = near ? time_with(kWanDelay) : near;
  if (!far) return far.error();
  print_ratio(fmt::format("filling {} keys / without delay", keys), to_seconds(*far),
              to_seconds(*near), "s");
  return Done{};
}

}  // namespace

int run_dc_bench(int argc, char** argv) {
  CLI::App app("Measure what a second data centre costs that is 40 ms away.",
               "parley-bench --datacentres");
  unsigned seconds = 30;
  app.add_option("SECONDS", seconds, "Measure latencies for this long; the rest grows with it [30]")
      ->check(CLI::Range(1, 3600));
  std::vector<std::string> flags;
  if (const auto code = begin_program(app, argc, argv, flags)) return *code;
  if (!flags.empty()) return fail(invalid("--datacentres takes no flags for parleyd"));
  fmt::print("{:<42} {:>8} {:>8} {:>9}\n", "with a second centre, 40 ms away", "measured",
             "against", "ratio");
  Status done = measure_requests(500ms * seconds);
  if (done) done = measure_filling(kFilledKeysPerSecond * seconds);
  return done ? 0 : fail(done.error());
}

}  // namespace parley::bench
