#include "tools/bench/load/expiry_bench.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <numeric>
#include <span>

#include "tools/bench/load/loaded_cluster.h"
#include "tools/bench/load/metrics.h"
#include "tools/bench/load/program.h"

namespace parley::bench {
namespace {

constexpr int kExpiryLines = 20;

struct ExpiryPlan {
  int seconds = 1200;
  std::string parleyd;
  std::vector<std::string> flags;
};

// Of one node, on average; each has all keys.
struct ExpirySample {
  double written = 0, rows = 0, disk = 0, memory = 0;
  double lag = 0;  // the longest
};

Result<ExpirySample> sample_expiry(local::LocalCluster& nodes) {
  constexpr auto kNodes = static_cast<double>(LoadedCluster::kMembers);
  ExpirySample sample;
  double purged = 0;
  for (std::size_t i = 0; i < LoadedCluster::kMembers; ++i) {
    const auto text = metrics_of(*parse_endpoint(nodes.http_endpoint(i)));
    if (!text) return text.error();
    for (const std::string outcome : {"ok", "unknown"})
      sample.written += metric_in(*text, "parley_requests_total", "outcome=\"" + outcome);
    purged += metric_in(*text, "parley_purged_records_total") / kNodes;
    sample.disk += metric_in(*text, "parley_store_disk_bytes") / kNodes;
    sample.memory += metric_in(*text, "process_resident_memory_bytes") / kNodes;
    sample.lag = std::max(sample.lag, metric_in(*text, "parley_expiry_lag_seconds"));
  }
  sample.rows = std::max(0.0, sample.written - purged);
  return sample;
}

// Prints a line for each twentieth of the time. True: all three have levelled off.
Result<bool> follow_expiry(const ExpiryPlan& plan) {
  std::vector<std::string> flags = {"--set=replication.expiry_grace=1s", "--set=purge.after=5s"};
  flags.insert(flags.end(), plan.flags.begin(), plan.flags.end());
  LoadedCluster cluster({.keys = 1, .sizes = {}, .writes = Writes::Fresh}, plan.parleyd, flags,
                        stopped_by_hand);
  Status ready = cluster.start();
  if (ready) ready = cluster.run_parley({"keyspace", "alter", "default", "--ttl", "5s"});
  if (!ready) return ready.error();
  cluster.begin_load({Work::Kind::Put}, {.in_flight = 16, .warm_up = 0s, .measured = 24h});
  fmt::print("| s | puts/s | rows | disk MB | memory MB | lag s |\n|--:|--:|--:|--:|--:|--:|\n");
  const Duration step = Duration(1s) * plan.seconds / kExpiryLines;
  const Instant begun = real_now();
  std::vector<double> rows, disk, memory;
  double written = 0;
  for (int line = 1; line <= kExpiryLines; ++line) {
    local::eventually(24h, [&] { return stopped_by_hand || real_now() >= begun + step * line; });
    if (stopped_by_hand) return Error{ErrorCode::Internal, "interrupted"};
    const auto sample = sample_expiry(cluster.nodes());
    if (!sample) return sample.error();
    fmt::print("| {:.0f} | {:.0f} | {:.0f} | {:.0f} | {:.0f} | {:.1f} |\n", to_seconds(step * line),
               (sample->written - std::exchange(written, sample->written)) / to_seconds(step),
               sample->rows, sample->disk / 1e6, sample->memory / 1e6, sample->lag);
    std::fflush(stdout);
    rows.push_back(sample->rows);
    disk.push_back(sample->disk);
    memory.push_back(sample->memory);
  }
  const auto load = cluster.end_load();
  if (!load) return load.error();
  if (written == 0) return Error{ErrorCode::Unavailable, "no put was counted"};
  const auto verdict = [](const std::vector<double>& samples) {
    return has_levelled_off(samples) ? "level" : "GROWING";
  };
  fmt::print("\nrows: {}; disk: {}; memory: {}\n", verdict(rows), verdict(disk), verdict(memory));
  if (const std::string trouble = load->trouble.text(); !trouble.empty())
    fmt::print("{}\n", trouble);
  return has_levelled_off(rows) && has_levelled_off(disk) && has_levelled_off(memory);
}

}  // namespace

bool has_levelled_off(const std::vector<double>& samples) {
  const auto half = std::span(samples).first(samples.size() / 2);
  const auto end = std::span(samples).last(samples.size() / 4);
  const double mean =
      std::accumulate(end.begin(), end.end(), 0.0) / static_cast<double>(end.size());
  return mean <= 1.2 * std::ranges::max(half);
}

int run_expiry_bench(int argc, char** argv) {
  CLI::App app(
      "Saturate three nodes with new keys that expire after 5 s, and purge often.\n"
      "It exits with 1 if rows, disk or memory keep growing.\n"
      "Flags for every parleyd follow after --.",
      "parley-bench --expiry");
  ExpiryPlan plan;
  app.add_option("SECONDS", plan.seconds, "Run for this long [1200]")->check(CLI::Range(1, 86400));
  app.add_option("--parleyd", plan.parleyd, "Start this program")->check(CLI::ExistingFile);
  if (const auto code = begin_program(app, argc, argv, plan.flags)) return *code;
  const Result<bool> is_level = follow_expiry(plan);
  if (!is_level) return fail(is_level.error());
  return *is_level ? 0 : kWrong;
}

}  // namespace parley::bench
