// parley-bench: micro-benchmarks of the deciders; `load` puts load on real nodes and measures them.
#include <benchmark/benchmark.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <sstream>

#include "base/parse_number.h"
#include "base/random.h"
#include "replication/read/read_merge.h"
#include "replication/version/context_token.h"
#include "replication/version/version.h"
#include "ring/ring.h"
#include "tools/bench/load/command.h"
#include "tools/bench/load/dc_bench.h"
#include "tools/bench/load/expiry_bench.h"
#include "tools/bench/load/rebuild_bench.h"
#include "tools/local/launch.h"

namespace parley::bench {
namespace {

constexpr const char* kHelp = R"(parley-bench: measure Parley on this machine

  parley-bench load [OPTIONS]              Put load on nodes; see load --help
  parley-bench --cluster [SECONDS [NAME]]  Load five nodes by the client library
  parley-bench batch [SECONDS]             Compare a batch of ten with ten puts
  parley-bench watch [SECONDS]             Time writes until a follower has them
  parley-bench --datacentres [SECONDS]     Measure what a second centre costs
  parley-bench --rebuild [OPTIONS]         Time a replace and a join beside clients
  parley-bench --expiry [SECONDS]          See whether expiry keeps up with writers
  parley-bench [OPTIONS]                   Run the micro-benchmarks

The micro-benchmarks take the options of Google Benchmark:)";

std::vector<ring::RingRecord> records_of(std::size_t nodes) {
  Random random(1);
  std::vector<ring::RingRecord> records;
  auto built = ring::Ring::build(records);
  for (std::size_t i = 0; i < nodes; ++i) {
    const auto node = random.id<NodeId>();
    records.push_back(
        {node, 1, ring::RingStatus::Normal, "r", ring::allocate_slots(*built, node, 64)});
    built = ring::Ring::build(records);
  }
  return records;
}

replication::VersionSet set_with(std::size_t siblings) {
  Random random(2);
  replication::VersionSet set;
  for (std::size_t i = 0; i < siblings; ++i) {
    set.write({}, {{{random.id<StorageId>(), 1}, 1}, false, {}, Bytes(100, 'v')});
  }
  return set;
}

// A joiner's slots and then the ring with them, as each node builds it.
void ring_build(benchmark::State& state) {
  const auto records = records_of(static_cast<std::size_t>(state.range(0)));
  for (auto _ : state) benchmark::DoNotOptimize(ring::Ring::build(records));
}
BENCHMARK(ring_build)->Arg(5)->Arg(50)->Arg(200)->Unit(benchmark::kMicrosecond);

void allocate_slots(benchmark::State& state) {
  const auto built = ring::Ring::build(records_of(static_cast<std::size_t>(state.range(0))));
  const auto joiner = Random(4).id<NodeId>();
  for (auto _ : state) benchmark::DoNotOptimize(ring::allocate_slots(*built, joiner, 64));
}
BENCHMARK(allocate_slots)->Arg(5)->Arg(50)->Arg(200)->Unit(benchmark::kMicrosecond);

void preference_list(benchmark::State& state) {
  const auto built = ring::Ring::build(records_of(static_cast<std::size_t>(state.range(0))));
  Slot slot = 0;
  for (auto _ : state) benchmark::DoNotOptimize(built->preference_list(slot += 257, 3));
}
BENCHMARK(preference_list)->Arg(5)->Arg(100);

void version_set_merge(benchmark::State& state) {
  const auto a = set_with(static_cast<std::size_t>(state.range(0)));
  const auto b = set_with(1);
  for (auto _ : state) {
    auto merged = a;
    merged.merge(b);
    benchmark::DoNotOptimize(merged);
  }
}
BENCHMARK(version_set_merge)->Arg(1)->Arg(8);

void version_set_codec(benchmark::State& state) {
  const auto set = set_with(1);
  for (auto _ : state) benchmark::DoNotOptimize(replication::VersionSet::decode(set.encode()));
}
BENCHMARK(version_set_codec);

// Two replicas answer one read with the same set, the second and the first both from afar.
void read_merge_equal(benchmark::State& state) {
  replication::VersionSet set;
  Random random(3);
  for (int i = 0; i < 4; ++i) {
    set.write({}, {{{random.id<StorageId>(), 1}, 1},
                   false,
                   {},
                   Bytes(static_cast<std::size_t>(state.range(0)) / 4, 'v')});
  }
  const Bytes key = "key", bytes = set.encode();
  for (auto _ : state) {
    replication::ReadMerge merge(key, 3, {0, 1, 2}, 2, 2);
    merge.step();
    merge.to_ask();
    for (const std::size_t owner : {0U, 1U}) {
      (void)merge.answered(owner, replication::ReadAnswer::received(key, bytes));
      benchmark::DoNotOptimize(merge.step());
    }
    benchmark::DoNotOptimize(merge.agreed());
    benchmark::DoNotOptimize(merge.stale());
  }
}
BENCHMARK(read_merge_equal)->Arg(100)->Arg(4 << 20);

void context_token(benchmark::State& state) {
  const auto set = set_with(1);
  const Bytes key(32, 'k');
  const KeyspaceId keyspace{};
  for (auto _ : state) {
    const auto token = replication::seal_context(key, keyspace, "key", set.context());
    benchmark::DoNotOptimize(replication::open_context(key, keyspace, "key", token));
  }
}
BENCHMARK(context_token);

// Returns the words of `load` that a short command stands for. Empty: `name` matches no load.
std::string load_words(std::string_view verb, double seconds, std::string name) {
  if (verb == "watch") return "watched-put watch --shape 1x1 --pause 20 --keys 1";
  if (verb == "batch")
    return fmt::format("ten-puts batch --shape 1x1,1x16 --keys 1 --settle {}",
                       seconds < 5 ? 0 : 11);
  std::ranges::replace(name, ' ', ':');
  std::string works;
  for (const std::string work : {"put:quorum ", "put:one ", "get:quorum ", "get:one "}) {
    if (work.starts_with(name)) works += work;
  }
  return works.empty() ? "" : works + "--library --nodes 5 --shape 1x1,1x16,1x64 --keys 20000";
}

// `argv` begins with the verb.
int run_short_command(double seconds, int argc, char** argv) {
  const bool takes_name = std::strcmp(argv[0], "--cluster") == 0;
  if (argc >= 2) seconds = parse_number<double>(argv[1]).value_or(0);
  const std::string load = load_words(argv[0], seconds, argc >= 3 ? argv[2] : "");
  if (argc > (takes_name ? 3 : 2) || load.empty() || !(seconds >= 0.1 && seconds <= 3600)) {
    fmt::print(stderr, "usage: parley-bench {} [SECONDS{}], from 0.1 to 3600\n", argv[0],
               takes_name ? " [put|get[:LEVEL]]" : "");
    return 2;
  }
  std::istringstream line(
      fmt::format("load {} --writes fresh --rounds 1 --seconds {}", load, seconds));
  std::vector<std::string> words(std::istream_iterator<std::string>(line), {});
  return run_load(static_cast<int>(words.size()), local::exec_pointers(words).data());
}

}  // namespace
}  // namespace parley::bench

int main(int argc, char** argv) {
  using namespace parley::bench;
  const std::string_view verb = argc >= 2 ? argv[1] : "";
  if (verb == "load") return run_load(argc - 1, argv + 1);
  if (verb == "--rebuild") return run_rebuild_bench(argc - 1, argv + 1);
  if (verb == "--expiry") return run_expiry_bench(argc - 1, argv + 1);
  if (verb == "--datacentres") return run_dc_bench(argc - 1, argv + 1);
  if (verb == "batch") return run_short_command(10, argc - 1, argv + 1);
  if (verb == "watch") return run_short_command(30, argc - 1, argv + 1);
  if (verb == "--cluster") return run_short_command(3, argc - 1, argv + 1);
  if (argc == 2 && (verb == "--help" || verb == "-h")) {
    std::puts(kHelp);
    static char help[] = "--help";  // Google Benchmark adds its own options, and exits
    argv[1] = help;
  }
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 2;
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}
