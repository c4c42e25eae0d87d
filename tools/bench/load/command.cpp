#include "tools/bench/load/command.h"

#include <fmt/format.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/bench/load/data_size.h"
#include "tools/bench/load/program.h"
#include "tools/bench/load/report.h"
#include "tools/bench/load/side.h"
#include "tools/local/node_command.h"
#include "tools/local/process.h"

namespace parley::bench {
namespace {

struct Asked {
  std::vector<std::string> works = {"put", "get", "get:one"};
  std::vector<std::string> shapes = {"64x1", "64x16", "1x1"};
  std::size_t rounds = 3;
  double seconds = 20, rate = 0;
  unsigned pause_ms = 0;
  Population population;
  std::string writes = "replace", durability = "fsync", against, parleyd;
  double reads_percent = 50;
  std::size_t nodes = 3, nodes_per_machine = 1;
  std::uint64_t against_keys = 0;  // 0: as many as the first side has
  std::vector<std::string> connect, flags;
  bool json = false, secure = false, library = false;
};

void add_load_flags(CLI::App& app, Asked& asked) {
  app.add_option("WORK", asked.works,
                 "The loads to run: put, get, mix, ycsb-a, ycsb-b, cas (compare-and-set), incr "
                 "(one counter), ten-puts, batch (of ten), watched-put or watch (until a follower "
                 "has the put), each with an optional :LEVEL [put get get:one]");
  app.add_option("--shape", asked.shapes,
                 "Run these shapes; 64x16 means 64 connections with 16 requests in flight on each "
                 "[64x1,64x16,1x1]")
      ->delimiter(',')
      ->allow_extra_args(false);
  app.add_option("--rate", asked.rate, "Send this many requests a second (open loop)")
      ->check(CLI::Range(0.1, 1e7));
  app.add_option("--pause", asked.pause_ms,
                 "Wait this many milliseconds after each answer, on average")
      ->check(CLI::Range(0, 60'000))
      ->excludes("--rate");
  app.add_flag("--library", asked.library, "Send the requests through the C++ client library");
  app.add_option("--rounds", asked.rounds, "Run this many rounds, and show the medians [3]")
      ->check(CLI::Range(1, 1000));
  app.add_option("--seconds", asked.seconds, "Run each load for this many seconds [20]")
      ->check(CLI::Range(0.1, 86400.0));
  app.add_option("--keys", asked.population.keys,
                 "Write this many keys first [four times the nodes' storage.memory_bytes; with "
                 "--connect 100000, or a maximum of 400 MiB]")
      ->check(CLI::Range(1, 100'000'000));
  app.add_option("--key-size", asked.population.sizes.key, "Use keys of this many bytes [16]")
      ->check(CLI::Range(kKeySizeLeast, std::size_t{4096}));
  app.add_option("--value-size", asked.population.sizes.value,
                 "Use values of this size, such as 100, 1kB or 1MiB [100]")
      ->transform(CLI::AsSizeValue(true).description(""))
      ->check(CLI::Range(kValueSizeLeast, std::size_t{1} << 20));
  app.add_option("--drawn", asked.population.drawn,
                 "Draw keys from this distribution: uniform, zipf[:THETA] or hot:KEYS [uniform]");
  app.add_option("--reads", asked.reads_percent, "Set the percentage of reads in mix [50]")
      ->check(CLI::Range(0, 100));
  app.add_option(
         "--writes", asked.writes,
         "Overwrite values (replace), write new keys (fresh), or add siblings (blind) [replace]")
      ->check(CLI::IsMember({"replace", "fresh", "blind"}));
  app.add_option("--durability", asked.durability, "Write with this durability [fsync]")
      ->check(CLI::IsMember({"fsync", "memory"}));
}

void add_server_flags(CLI::App& app, Asked& asked) {
  app.add_option("--nodes", asked.nodes, "Start this many nodes [3]")
      ->check(CLI::Range(std::size_t{1}, local::kNodesMost));
  app.add_option("--parleyd", asked.parleyd, "Start this parleyd [the one beside parley-bench]");
  app.add_option("--connect", asked.connect, "Use the running cluster at this ADDRESS:PORT")
      ->delimiter(',')
      ->allow_extra_args(false);
  app.add_option("--nodes-per-machine", asked.nodes_per_machine,
                 "Make each of --nodes a machine of this many nodes, and multiply the keys, the "
                 "connections and the rate by it [1]")
      ->check(CLI::Range(std::size_t{1}, local::kNodesMost))
      ->excludes("--connect");
  app.add_option(
      "--against", asked.against,
      "Compare with redis, etcd, or the parleyd at this path; plain compares secured "
      "nodes with nodes that have no secret, and single compares with one node a machine");
  app.add_option("--against-keys", asked.against_keys,
                 "Compare with nodes that have this many keys")
      ->check(CLI::Range(1, 100'000'000));
  app.add_option(
         "--settle", asked.population.settle,
         "Wait this many seconds for the flush after writes [11, or 0 below 4 MiB of values]")
      ->check(CLI::Range(0, 60));
  app.add_flag("--one-down", asked.population.one_down, "Kill a replica before the loads")
      ->excludes("--connect");
  app.add_flag("--secure", asked.secure, "Give the nodes a secret, and log in as a user over TLS");
  app.add_flag("--json", asked.json, "Print one JSON object for each load, and no tables");
}

// Large values come with fewer keys and fewer requests in flight, unless these are given. A running
// cluster gets little data, since the keys stay there.
Asked fit_to_size(Asked asked, const CLI::App& app) {
  constexpr std::uint64_t kMaxBytesLeftBehind = 400_MiB, kLargeValue = 64_KiB;
  Population& population = asked.population;
  if (app.count("--keys") == 0) {
    population.keys = asked.connect.empty()
                          ? keys_beyond_memory(population.sizes, asked.nodes, asked.flags)
                          : std::min(population.keys, kMaxBytesLeftBehind / population.sizes.value);
  }
  // An idle node begins to flush within 10 s, unless its file is small.
  if (app.count("--settle") == 0 && population.keys * population.sizes.value >= 4_MiB)
    population.settle = 11;
  if (app.count("--shape") == 0 && population.sizes.value > kLargeValue) asked.shapes = {"8x1"};
  return asked;
}

// Each of them gets servers of its own. Whoever names no load gets the whole suite.
std::vector<Asked> scenarios_of(const Asked& asked, const CLI::App& app) {
  std::vector<Asked> out = {fit_to_size(asked, app)};
  for (const char* name : {"WORK", "--shape", "--value-size", "--keys", "--against-keys",
                           "--one-down", "--nodes", "--nodes-per-machine", "--connect"}) {
    if (app.count(name) > 0) return out;
  }
  const auto add = [&](std::size_t value_size, bool one_down, std::vector<std::string> works) {
    Asked next = asked;
    next.works = std::move(works);
    next.shapes = {"64x1"};
    next.population.sizes.value = value_size;
    next.population.one_down = one_down;
    out.push_back(fit_to_size(std::move(next), app));
  };
  add(1000, false, {"put", "get", "ycsb-a", "ycsb-b"});
  add(1000, true, {"put", "get"});
  add(10'000, false, {"put", "get"});
  add(1_MiB, false, {"put", "get"});
  return out;
}

struct Shape {
  std::string text;
  std::size_t connections = 0, in_flight = 0;
};

Result<Shape> parse_shape(const std::string& text) {
  Shape out{text};
  int end = 0;
  const int read = std::sscanf(text.c_str(), "%5zux%5zu%n", &out.connections, &out.in_flight, &end);
  constexpr std::size_t kConnectionsMost = 20'000, kInFlightMost = 1024;
  if (read == 2 && static_cast<std::size_t>(end) == text.size() && out.connections > 0 &&
      out.in_flight > 0 && out.connections <= kConnectionsMost && out.in_flight <= kInFlightMost) {
    return out;
  }
  return Error{
      ErrorCode::InvalidArgument,
      "a shape is CONNECTIONSxREQUESTS, such as 64x16 (at most 20000x1024), not '" + text + "'"};
}

// All that was asked for, understood.
struct Plan {
  std::vector<Work> works;
  std::vector<Shape> shapes;
  std::vector<Endpoint> connect;
};

// `most`: requests in flight. `flag` is the one that says how many keys there are.
Status check_keys(const Population& population, std::uint64_t keys, std::size_t most,
                  const std::string& flag) {
  if (const auto draw = Draw::parse(population.drawn, keys); !draw) return draw.error();
  if (keys >= 2 * most || population.writes != Writes::Replace) return Done{};
  return Error{ErrorCode::InvalidArgument,
               "each key takes one write at a time: " + std::to_string(most) +
                   " requests in flight need " + flag + " " + std::to_string(2 * most) +
                   " or more, or --writes fresh"};
}

Status check_work(const Work& work, const Asked& asked) {
  const bool is_cas = work.kind == Work::Kind::Cas;
  if (work.uses_library) {
    if (work.write_kind() != WriteKind::Put) return invalid("cas and incr take no --library");
    if (asked.secure || asked.against == "redis" || asked.against == "etcd")
      return invalid(work.name() +
                     " needs Parley's nodes without a secret, as it uses the library");
  }
  if (work.write_kind() == WriteKind::Put) return Done{};
  if (asked.against == "redis" || (asked.against == "etcd" && !is_cas)) {
    return invalid(work.name() + " cannot be compared with " + asked.against);
  }
  if (is_cas && asked.writes == "blind") return invalid("cas takes --writes replace or fresh");
  return Done{};
}

Status check_machines(const Asked& asked) {
  if (asked.nodes * asked.nodes_per_machine > local::kNodesMost)
    return invalid(
        fmt::format("--nodes times --nodes-per-machine is at most {}", local::kNodesMost));
  if (asked.against == "single" && asked.nodes_per_machine == 1)
    return invalid("--against single needs --nodes-per-machine 2 or more");
  if ((asked.against == "redis" || asked.against == "etcd") && asked.nodes_per_machine > 1)
    return invalid("--nodes-per-machine multiplies the load, so it cannot be compared with " +
                   asked.against);
  return Done{};
}

Result<Plan> understand(Asked& asked) {
  if (const Status valid = check_machines(asked); !valid) return valid.error();
  if (asked.against == "plain") asked.secure = true;
  Plan out;
  for (const std::string& text : asked.works) {
    auto work = Work::parse(text);
    if (!work) return work.error();
    work->uses_library |= asked.library;
    if (const Status valid = check_work(*work, asked); !valid) return valid.error();
    out.works.push_back(*work);
  }
  std::size_t most = 0;
  for (const std::string& text : asked.shapes) {
    const auto shape = parse_shape(text);
    if (!shape) return shape.error();
    out.shapes.push_back(*shape);
    most = std::max(most, shape->connections * shape->in_flight);
  }
  for (const std::string& text : asked.connect) {
    const auto endpoint = parse_endpoint(text);
    if (!endpoint) {
      return Error{ErrorCode::InvalidArgument, "'" + text + "' is no numeric ADDRESS:PORT"};
    }
    out.connect.push_back(*endpoint);
  }
  if (const auto ours = local::flag_that_is_ours(asked.flags)) {
    return Error{ErrorCode::InvalidArgument, *ours + " is not for you to set: parley-bench does"};
  }
  if (!asked.flags.empty() && !asked.connect.empty()) {
    return Error{ErrorCode::InvalidArgument, "nodes that run already take no flags"};
  }
  if (asked.secure && !asked.connect.empty()) {
    return invalid("--secure and --against plain start their own nodes: leave out --connect");
  }
  Population& population = asked.population;
  if (population.one_down && asked.nodes < 3) {
    return Error{ErrorCode::InvalidArgument, "--one-down needs three nodes or more"};
  }
  population.reads = asked.reads_percent / 100;
  population.writes = asked.writes == "fresh"   ? Writes::Fresh
                      : asked.writes == "blind" ? Writes::Blind
                                                : Writes::Replace;
  Status enough = check_keys(population, population.keys, most, "--keys");
  if (enough && asked.against_keys > 0) {
    enough = check_keys(population, asked.against_keys, most, "--against-keys");
  }
  if (!enough) return enough.error();
  return out;
}

Result<std::string> program_of(const std::string& path) {
  if (path.empty()) return local::find_parleyd();
  if (access(path.c_str(), X_OK) == 0) return path;
  return Error{ErrorCode::Unavailable, "there is no program " + path};
}

Result<std::vector<std::unique_ptr<Servers>>> make_sides(const Asked& asked, const Plan& plan) {
  std::vector<std::unique_ptr<Servers>> out;
  const bool in_memory = asked.durability == "memory";
  const auto add_nodes = [&](const std::string& path, bool is_secured) -> Status {
    const auto program = program_of(path);
    if (!program) return program.error();
    const bool is_single = !out.empty() && asked.against == "single";
    out.push_back(parley_nodes({asked.nodes, *program, asked.flags, in_memory, is_secured,
                                is_single ? 1 : asked.nodes_per_machine}));
    return Done{};
  };
  if (!plan.connect.empty()) {
    out.push_back(running_nodes(plan.connect, in_memory));
  } else if (const Status added = add_nodes(asked.parleyd, asked.secure); !added) {
    return added.error();
  }
  if (asked.against == "redis") {
    out.push_back(redis_nodes());
  } else if (asked.against == "etcd") {
    out.push_back(etcd_nodes());
  } else if (asked.against == "plain") {
    if (const Status added = add_nodes(asked.parleyd, false); !added) return added.error();
  } else if (!asked.against.empty() || asked.against_keys > 0) {
    const bool is_same_build = asked.against.empty() || asked.against == "single";
    const Status added = add_nodes(is_same_build ? asked.parleyd : asked.against, asked.secure);
    if (!added) return added.error();
  }
  return out;
}

// Where syncs cost nothing, the figures of writes mean little.
void warn_of_memory_disk() {
  constexpr long kTmpfs = 0x01021994;
  const char* const folder = std::getenv("TMPDIR");
  const std::string where = folder != nullptr ? folder : "/tmp";
  struct statfs about {};
  if (statfs(where.c_str(), &about) != 0 || about.f_type != kTmpfs) return;
  fmt::print(stderr,
             "parley-bench: {} is in memory, where an fsync costs nothing: let TMPDIR name a "
             "folder on a disk\n",
             where);
}

// The rounds, each with all loads and all sides in turn.
std::optional<Error> measure(const Asked& asked, const Plan& plan,
                             std::vector<std::unique_ptr<Side>>& sides, Report& report) {
  for (std::size_t round = 1; round <= asked.rounds; ++round) {
    for (const Shape& shape : plan.shapes) {
      for (const Work& work : plan.works) {
        for (std::size_t side = 0; side < sides.size(); ++side) {
          const std::size_t scale = sides[side]->servers().nodes_per_machine();
          Pace pace{shape.connections * scale, shape.in_flight,
                    asked.rate * static_cast<double>(scale)};
          pace.measured = Duration(static_cast<Duration::rep>(asked.seconds * 1e9));
          pace.pause = std::chrono::milliseconds(asked.pause_ms);
          const Cell cell{side, sides[side]->servers().words_for(work), shape.text};
          report.pair(work.name(), cell);
          // Two works can be one to the other side.
          if (report.rounds_of(cell) >= round) continue;
          report.progress(
              fmt::format("round {} of {}: {} {}", round, asked.rounds, cell.work, cell.shape));
          Trouble trouble;
          const auto row = sides[side]->run(work, pace, trouble);
          if (!row) return row.error();
          if (stopped_by_hand) return Error{ErrorCode::Internal, "interrupted"};
          report.add(cell, *row, trouble);
        }
      }
    }
  }
  return std::nullopt;
}

// What the summary calls the other side; empty: there is none.
std::string peer_of(const Asked& asked) {
  if (asked.against == "redis") return "Redis";
  if (asked.against == "single") return "one node a machine";
  if (asked.against == "etcd" || asked.against == "plain") return asked.against;
  if (!asked.against.empty()) return "the other build";
  return asked.against_keys > 0 ? fmt::format("{} keys", asked.against_keys) : "";
}

int run(Asked& asked, bool is_first, std::vector<SummaryRow>& summary) {
  const auto plan = understand(asked);
  if (!plan) return fail(plan.error());
  auto servers = make_sides(asked, *plan);
  if (!servers) return fail(servers.error());
  if (is_first && plan->connect.empty()) {
    enter_own_network();
    warn_of_memory_disk();
  }
  Report report(asked.json, asked.population);
  std::vector<std::unique_ptr<Side>> sides;
  for (auto& one : *servers) {
    Population population = asked.population;
    std::string name = one->name();
    if (asked.against_keys > 0) {
      if (!sides.empty()) population.keys = asked.against_keys;
      name += fmt::format(" with {} keys", population.keys);
    }
    population.keys *= one->nodes_per_machine();
    if (one->nodes_per_machine() > 1)
      name += fmt::format(" ({} times the keys and load)", one->nodes_per_machine());
    if (asked.library) name += " through the library";
    report.name_side(name);
    report.progress("keys are written to " + name);
    sides.push_back(std::make_unique<Side>(std::move(one), population, stopped_by_hand));
    if (const Status ready = sides.back()->prepare(); !ready) return fail(ready.error());
  }
  const auto failure = measure(asked, *plan, sides, report);
  report.print();
  for (SummaryRow& row : report.summary()) summary.push_back(std::move(row));
  if (failure) return fail(*failure);
  return report.any_wrong() ? kWrong : 0;
}

}  // namespace

int run_load(int argc, char** argv) {
  CLI::App app(
      "Start three nodes on this machine, put load on them, and check the answers.\n"
      "The default loads cover values of 100 B to 1 MiB, YCSB, and one replica down.\n"
      "See also ./dev bench --against cassandra and ./dev bench --beyond-memory.\n"
      "Flags for every parleyd follow after --.",
      "parley-bench load");
  Asked asked;
  add_load_flags(app, asked);
  add_server_flags(app, asked);
  if (const auto code = begin_program(app, argc, argv, asked.flags)) return *code;
  bool is_first = true;
  int code = 0;
  std::vector<SummaryRow> summary;
  for (Asked& scenario : scenarios_of(asked, app)) {
    code = run(scenario, std::exchange(is_first, false), summary);
    if (code != 0) break;
  }
  if (!asked.json) fmt::print("{}", markdown_summary(summary, peer_of(asked)));
  return code;
}

}  // namespace parley::bench
