#include "tools/bench/load/rebuild_bench.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <cstdio>
#include <filesystem>
#include <optional>

#include "tools/bench/load/loaded_cluster.h"
#include "tools/bench/load/program.h"

namespace parley::bench {
namespace {

constexpr std::size_t kReplaced = 2, kJoiner = 3;

constexpr double kClientReads = 0.9;

struct RebuildPlan {
  std::vector<std::string> data = {"1kB", "100B"};
  std::vector<std::string> moves = {"replace", "join"};
  std::vector<std::string> loads = {"idle", "light", "half", "saturated"};
  std::uint64_t keys = 0;
  double seconds = 6;
  std::string parleyd;
  std::vector<std::string> flags;
};

struct MoveCost {
  double seconds = 0, cpu = 0, written = 0;  // the latter in bytes
};

// What the children that have ended have used.
MoveCost cost_of_children() {
  rusage used{};
  getrusage(RUSAGE_CHILDREN, &used);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return {.cpu = seconds(used.ru_utime) + seconds(used.ru_stime),
          .written = 512 * static_cast<double>(used.ru_oublock)};
}

class RebuildBench {
 public:
  RebuildBench(const RebuildPlan& plan, const Population& population)
      : plan_(plan),
        bytes_(
            static_cast<double>(population.keys * (population.sizes.key + population.sizes.value))),
        cluster_(population, plan.parleyd, plan.flags, stopped_by_hand) {}

  Status run() {
    if (Status started = cluster_.start(); !started) return started;
    const auto peak = cluster_.run_load({Work::Kind::Mix}, *pace_of("saturated"));
    if (!peak) return peak.error();
    peak_rate_ = peak->row.values[Row::PerSecond];
    fmt::print("{:.0f} MB; the clients' peak is {:.0f} requests a second, a tenth of them puts\n\n",
               bytes_ / 1e6, peak_rate_);
    fmt::print(
        "| work | clients | s | MB/s | × compact | CPU s/GB | GB written/GB | requests/s "
        "| alone | p99 ms | alone |\n|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n");
    if (Status compacted = compact_offline(); !compacted) return compacted;
    for (const std::string& move : plan_.moves) {
      for (const std::string& load : plan_.loads) {
        if (Status done = move == "join" ? join(load) : replace(load); !done) return done;
      }
    }
    fmt::print("\n{}", troubles_);
    return Done{};
  }

  bool has_wrong_answers() const { return has_wrong_answers_; }

 private:
  // nullopt: no clients.
  std::optional<Pace> pace_of(const std::string& load) const {
    if (load == "idle") return std::nullopt;
    const double share = load == "light" ? 0.05 : load == "half" ? 0.5 : 0;
    return Pace{.connections = 64,
                .in_flight = 4,
                .rate = share * peak_rate_,
                .measured = std::chrono::round<Duration>(1s * plan_.seconds)};
  }

  void print_row(const std::string& work, const std::string& load, double bytes,
                 const MoveCost& cost, const std::string& clients) const {
    fmt::print("| {} | {} | {:.1f} | {:.1f} | {:.1f} | {:.0f} | {:.1f} | {} |\n", work, load,
               cost.seconds, bytes / 1e6 / cost.seconds,
               cost.seconds / bytes / (compact_seconds_ / bytes_), cost.cpu / (bytes / 1e9),
               cost.written / bytes, clients.empty() ? "| | |" : clients);
    std::fflush(stdout);
  }

  Status wait_until_serving(std::size_t node) {
    local::LocalCluster& nodes = cluster_.nodes();
    while (!nodes.wait_ready(node, 200ms)) {
      if (stopped_by_hand) return Error{ErrorCode::Internal, "interrupted"};
      if (!nodes.running(node))
        return Error{ErrorCode::Unavailable, "a node ended: " + nodes.log(node)};
    }
    return Done{};
  }

  Status wait_until_agreed() {
    if (cluster_.nodes().wait_agreed(LoadedCluster::kMembers, 1min)) return cluster_.settle();
    return Error{ErrorCode::NotReady, "the nodes do not agree who is up"};
  }

  Status compact_offline() {
    local::LocalCluster& nodes = cluster_.nodes();
    nodes.terminate(kReplaced, 1min);
    const MoveCost before = cost_of_children();
    const Instant begun = real_now();
    if (Status done = cluster_.run_parley({"compact", "--data-dir", nodes.data_dir(kReplaced)});
        !done)
      return done;
    compact_seconds_ = to_seconds(real_now() - begun);
    const MoveCost after = cost_of_children();
    print_row("compact", "offline", bytes_,
              {compact_seconds_, after.cpu - before.cpu, after.written - before.written}, "");
    nodes.launch(kReplaced);
    if (Status serves = wait_until_serving(kReplaced); !serves) return serves;
    return wait_until_agreed();
  }

  Status replace(const std::string& load) {
    local::LocalCluster& nodes = cluster_.nodes();
    nodes.kill9(kReplaced);
    std::filesystem::remove_all(nodes.data_dir(kReplaced));
    nodes.set_flags(kReplaced, {"--replace", nodes.address(kReplaced)});
    if (Status agreed = wait_until_agreed(); !agreed) return agreed;
    return fill("replace", load, kReplaced, bytes_);
  }

  // The joiner leaves again, so that each join meets the same ring.
  Status join(const std::string& load) {
    local::LocalCluster& nodes = cluster_.nodes();
    if (Status filled = fill("join", load, kJoiner, bytes_ * 3 / 4); !filled) return filled;
    if (&load == &plan_.loads.back() && plan_.moves.back() == "join") return Done{};
    if (Status left = cluster_.run_parley({"decommission", nodes.address(kJoiner), "--yes"}); !left)
      return left;
    nodes.kill9(kJoiner);
    std::filesystem::remove_all(nodes.data_dir(kJoiner));
    return cluster_.settle();
  }

  // The time runs from the node's start until it serves. CPU and bytes count until all nodes are
  // idle again, less what the clients' requests take by themselves.
  Status fill(const std::string& move, const std::string& load, std::size_t node, double bytes) {
    std::optional<Pace> pace = pace_of(load);
    const Used at_first = cluster_.used();
    const auto alone = pace ? cluster_.run_load({Work::Kind::Mix}, *pace) : LoadedCluster::Load{};
    if (!alone) return alone.error();
    const Used before = cluster_.used();
    if (pace)
      cluster_.begin_load({Work::Kind::Mix},
                          {pace->connections, pace->in_flight, pace->rate, 0s, 24h});
    const Instant begun = real_now();
    cluster_.nodes().launch(node);
    if (Status serves = wait_until_serving(node); !serves) return serves;
    const double seconds = to_seconds(real_now() - begun);
    const auto beside = pace ? cluster_.end_load() : LoadedCluster::Load{};
    if (!beside) return beside.error();
    if (Status settled = cluster_.settle(); !settled) return settled;
    const Used after = cluster_.used();
    MoveCost cost{seconds, after.cpu - before.cpu, after.disk - before.disk};
    std::string clients;
    if (pace) {
      const auto &with = beside->row.values, &without = alone->row.values;
      const double times = with[Row::PerSecond] * seconds /
                           (without[Row::PerSecond] * to_seconds(pace->warm_up + pace->measured));
      cost.cpu -= times * (before.cpu - at_first.cpu);
      cost.written -= times * (before.disk - at_first.disk);
      clients = fmt::format("{:.0f} | {:.0f} | {:.1f} | {:.1f}", with[Row::PerSecond],
                            without[Row::PerSecond], with[Row::P99], without[Row::P99]);
    }
    print_row(move, load, bytes, cost, clients);
    const std::string trouble = beside->trouble.text();
    has_wrong_answers_ |= beside->trouble.wrong > 0;
    if (!trouble.empty()) troubles_ += fmt::format("{}, {}: {}\n", move, load, trouble);
    return Done{};
  }

  const RebuildPlan& plan_;
  const double bytes_;  // of all keys and values
  LoadedCluster cluster_;
  double peak_rate_ = 0, compact_seconds_ = 0;
  std::string troubles_;
  bool has_wrong_answers_ = false;
};

}  // namespace

int run_rebuild_bench(int argc, char** argv) {
  CLI::App app(
      "Replace a node of three, and let a fourth join, beside the load of clients.\n"
      "Flags for every parleyd follow after --.",
      "parley-bench --rebuild");
  RebuildPlan plan;
  const auto add_choice = [&app](const char* name, std::vector<std::string>& all,
                                 const char* help) {
    app.add_option(name, all, help)->delimiter(',')->type_name("NAMES")->check(CLI::IsMember(all));
  };
  add_choice("--data", plan.data, "Use only values of these sizes");
  add_choice("--moves", plan.moves, "Make only these changes");
  add_choice("--loads", plan.loads, "Use only these loads; light is a twentieth of the peak");
  app.add_option("--keys", plan.keys, "Write this many keys [500000 of 1 kB, 1000000 of 100 B]")
      ->check(CLI::Range(100, 100'000'000));
  app.add_option("--seconds", plan.seconds, "Run each load alone for this many seconds first [6]")
      ->check(CLI::Range(0.1, 3600.0));
  app.add_option("--parleyd", plan.parleyd, "Start this program")->check(CLI::ExistingFile);
  if (const auto code = begin_program(app, argc, argv, plan.flags)) return *code;
  for (const std::string& data : plan.data) {
    Population population{.keys = 1'000'000, .sizes = {}, .reads = kClientReads};
    if (data == "1kB") {
      population.keys = 500'000;
      population.sizes.value = 1000;
    }
    if (plan.keys != 0) population.keys = plan.keys;
    fmt::print("== {} keys with random values of {} B: ", population.keys, population.sizes.value);
    std::fflush(stdout);
    RebuildBench bench(plan, population);
    if (const Status done = bench.run(); !done) return fail(done.error());
    if (bench.has_wrong_answers()) return kWrong;
  }
  return 0;
}

}  // namespace parley::bench
