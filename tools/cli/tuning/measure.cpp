// How fast and how stale each level is on the user's own cluster, sampled now.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <csignal>
#include <cstdio>

#include "api/schema/machine_rows.h"
#include "api/schema/topology.h"
#include "base/option.h"
#include "base/print_stderr.h"
#include "base/split.h"
#include "replication/dc_levels.h"
#include "tools/cli/line/level_word.h"
#include "tools/cli/print/output.h"
#include "tools/cli/tuning/figures.h"
#include "tools/cli/tuning/latency_survey.h"
#include "tools/cli/tuning/moments_option.h"
#include "tools/cli/tuning/staleness_run.h"
#include "tools/cli/verbs/own_dc.h"

namespace parley::cli {
namespace {

UsageError check_levels(const char* option, const std::string& text,
                        std::vector<std::string>& out) {
  for (const std::string& word : split(text, ",")) {
    const auto level = level_word(word);
    if (!level) return std::string(option) + ": " + level.error().message;
    if (std::find(out.begin(), out.end(), *level) == out.end()) out.push_back(*level);
  }
  if (!text.empty() && out.empty()) return std::string(option) + " names no level";
  return std::nullopt;
}

struct MeasureArgs {
  std::string duration_text, read_text, write_text, read_dc;
  Duration duration = 10s;
  std::vector<std::string> read_levels, write_levels;  // empty: the usual ones
  std::uint64_t rate = 200, keys = 512;
  MomentsOption at;

  UsageError check(CommandLine&) {
    if (auto wrong = check_levels("--read", read_text, read_levels)) return wrong;
    if (auto wrong = check_levels("--write", write_text, write_levels)) return wrong;
    if (write_levels.size() > 1 && std::ranges::count(write_levels, "serial") > 0) {
      return "--write serial needs a run of its own: it makes the test keys need a majority at "
             "every "
             "level";
    }
    if (auto wrong = at.check()) return wrong;
    if (!duration_text.empty()) {
      const auto span = parse_duration(duration_text);
      if (!span) return "--duration: " + span.error().message;
      if (*span < 100ms || *span > 3600s) {
        return "--duration must be between 100ms and 1h";
      }
      duration = *span;
    }
    if (rate < 1 || rate > 100'000) return "--rate must be between 1 and 100000";
    if (keys < 1 || keys > 65'536) return "--keys must be between 1 and 65536";
    return std::nullopt;
  }
};

volatile std::sig_atomic_t measure_interrupted = 0;

// The keys are deleted first; whoever cannot wait for that interrupts twice.
void catch_interrupt() {
  std::signal(SIGINT, [](int) {
    if (measure_interrupted != 0) _exit(kInterrupted);
    measure_interrupted = 1;
  });
}

double success(const LevelFigures& figures) {
  return figures.asked == 0 ? 0
                            : static_cast<double>(figures.ok) / static_cast<double>(figures.asked);
}

// The usual three, those that are the same left out.
std::vector<std::string> usual_levels(std::size_t n) {
  std::vector<std::string> out = {"one"};
  if (n > 1) out.push_back("quorum");
  if (n > replication::majority_of(n)) out.push_back("all");
  return out;
}

std::vector<std::string> usual_levels_in(const std::string& dc,
                                         const client::KeyspaceInfo& keyspace) {
  std::vector<std::string> out = {"one"};
  if (client::factor_in(keyspace.factors, dc) > 0) out.emplace_back("local_quorum");
  if (keyspace.homes != std::vector{dc}) out.emplace_back("quorum");
  if (keyspace.factors.size() > 1) out.emplace_back("each_quorum");
  return out;
}

Result<std::vector<std::string>> levels_to_measure(std::vector<std::string> asked,
                                                   const client::KeyspaceInfo& keyspace,
                                                   std::size_t n, const std::string& dc) {
  if (asked.empty()) return dc.empty() ? usual_levels(n) : usual_levels_in(dc, keyspace);
  const std::uint32_t factor =
      dc.empty() ? keyspace.replication_factor : client::factor_in(keyspace.factors, dc);
  for (const std::string& text : asked) {
    const auto level = replication::parse_level(text);
    if (factor == 0 && replication::is_local_level(*level))
      return invalid(fmt::format("level {} needs replicas in {}, which has none", text, dc));
    if (level->number <= factor) continue;
    return invalid(fmt::format("level {} is outside 1..{}, the replication factor{}", text, factor,
                               dc.empty() ? "" : " in " + dc));
  }
  return asked;
}

Status choose_nodes(const client::ClusterStatus& status, RunPlan& plan,
                    std::vector<std::string>& through) {
  const auto add = [&](const std::string& dc) -> Status {
    const std::size_t before = through.size();
    for (const auto& row : status.nodes) {
      if (row.status != "UN" || (!dc.empty() && row.dc != dc)) continue;
      plan.endpoints.push_back(to_text(Endpoint{row.address, row.client_port}));
      plan.members.push_back(row.node);
      through.push_back(node_address(row));
    }
    if (dc != plan.write_dc) plan.remote_readers = through.size() - before;
    if (through.size() > before) return Done{};
    return Error{ErrorCode::NotReady, "no node is up" + (dc.empty() ? "" : " in " + dc), 500};
  };
  Status added = add(plan.write_dc);
  if (!added || plan.read_dc == plan.write_dc) return added;
  if (Status exists = check_dc_exists(status, plan.read_dc); !exists) return exists;
  return add(plan.read_dc);
}

Result<RunPlan> plan_run(client::Client& client, const CommandLine& line, const MeasureArgs& args,
                         std::vector<std::string>& through) {
  const auto keyspace = client.keyspace(line.keyspace);
  if (!keyspace) return keyspace.error();
  const auto status = client.status();
  if (!status) return status.error();
  const auto dc = own_dc(client, line, *status);
  if (!dc) return dc.error();
  RunPlan plan;
  plan.write_dc = *dc;
  plan.read_dc = args.read_dc.empty() ? *dc : args.read_dc;
  if (const Status chosen = choose_nodes(*status, plan, through); !chosen) return chosen.error();
  const std::size_t n =
      std::min<std::size_t>(keyspace->replication_factor, machines_of(*status).size());
  auto reads = levels_to_measure(args.read_levels, *keyspace, n, plan.read_dc);
  auto writes = levels_to_measure(args.write_levels, *keyspace, n, plan.write_dc);
  if (!reads || !writes) return reads ? writes.error() : reads.error();
  plan.read_levels = std::move(*reads);
  plan.write_levels = std::move(*writes);
  if (client::factor_in(keyspace->factors, *dc) > 0 && plan.write_levels.front() != "serial")
    plan.setup_level = "local_quorum";
  plan.at = args.at.moments;
  if (plan.at.empty()) plan.at = {0ms, 5ms, 20ms, 100ms};
  plan.n = n;
  plan.lasts = args.duration;
  plan.timeout = line.timeout;
  plan.credentials = line.credentials;
  plan.rate = args.rate;
  plan.keys = args.keys;
  plan.keyspace = line.keyspace;
  plan.partitioner = client::partitioner_of(keyspace->separator);
  plan.stopped = [] { return measure_interrupted != 0; };
  return plan;
}

Json level_rows(const std::vector<std::string>& levels,
                const std::map<std::string, LevelFigures>& by_level) {
  Json out = Json::array();
  for (const std::string& level : levels) {
    const auto found = by_level.find(level);
    const LevelFigures figures = found == by_level.end() ? LevelFigures{} : found->second;
    out.push_back({{"level", level_json(level)},
                   {"count", figures.asked},
                   {"ok", figures.ok},
                   {"success", success(figures)},
                   {"p50_ms", millis_json(figures.quantile(0.5))},
                   {"p99_ms", millis_json(figures.quantile(0.99))}});
  }
  return out;
}

StalenessFigures cell_of(const RunFigures& figures, const std::string& read,
                         const std::string& write, Duration at) {
  const auto found = figures.staleness.find({read, write, at});
  return found == figures.staleness.end() ? StalenessFigures{} : found->second;
}

double fresh_share(const StalenessFigures& cell) {
  return cell.reads == 0 ? 0
                         : 1 - static_cast<double>(cell.stale) / static_cast<double>(cell.reads);
}

Json figures_json(const RunPlan& plan, const RunFigures& figures,
                  const std::vector<std::string>& through, std::size_t left) {
  Json pairs = Json::array();
  for (const std::string& read : plan.read_levels) {
    for (const std::string& write : plan.write_levels) {
      Json moments = Json::array();
      for (const Duration at : plan.at) {
        const auto cell = cell_of(figures, read, write, at);
        const bool any = cell.reads > 0;
        moments.push_back(
            {{"at_ms", millis(at)},
             {"reads", cell.reads},
             {"stale", cell.stale},
             {"fresh", any ? Json(fresh_share(cell)) : Json(nullptr)},
             {"error", any ? Json(share_error(cell.stale, cell.reads)) : Json(nullptr)}});
      }
      pairs.push_back({{"read", level_json(read)},
                       {"write", level_json(write)},
                       {"staleness", std::move(moments)}});
    }
  }
  Json json = {{"nodes", through},
               {"reads", level_rows(plan.read_levels, figures.reads)},
               {"writes", level_rows(plan.write_levels, figures.writes)},
               {"pairs", std::move(pairs)},
               {"late", figures.late},
               {"missed", figures.missed},
               {"keys_left", left},
               {"interrupted", measure_interrupted != 0}};
  if (!plan.write_dc.empty()) json.update({{"dc", plan.write_dc}, {"read_dc", plan.read_dc}});
  return json;
}

void add_levels(std::vector<std::vector<std::string>>& rows, const char* what,
                const std::vector<std::string>& levels,
                const std::map<std::string, LevelFigures>& by_level) {
  for (const std::string& level : levels) {
    const auto found = by_level.find(level);
    if (found == by_level.end()) continue;
    const LevelFigures& figures = found->second;
    rows.push_back({what, level, std::to_string(figures.asked), share_text(success(figures)),
                    millis_text(figures.quantile(0.5)), millis_text(figures.quantile(0.99))});
  }
}

std::string stale_text(const StalenessFigures& cell) {
  if (cell.reads == 0) return "-";
  const double stale = 1 - fresh_share(cell);
  return fmt::format("{:.1f} ±{:.1f} %", stale * 100, share_error(cell.stale, cell.reads) * 100);
}

// Of each pair of levels that was stale at all.
std::string plot_text(const RunPlan& plan, const RunFigures& figures) {
  constexpr std::size_t kBar = 50;
  std::string out;
  for (const std::string& read : plan.read_levels) {
    for (const std::string& write : plan.write_levels) {
      std::string lines;
      bool stale = false;
      for (const Duration at : plan.at) {
        const auto cell = cell_of(figures, read, write, at);
        if (cell.reads == 0) continue;
        stale = stale || cell.stale > 0;
        lines += fmt::format("{:>8g} ms  {}  {}\n", millis(at), bar_text(fresh_share(cell), kBar),
                             share_text(fresh_share(cell)));
      }
      if (stale) out += fmt::format("\nread {}, write {}: saw it\n{}", read, write, lines);
    }
  }
  return out;
}

void print_figures(const RunPlan& plan, const RunFigures& figures) {
  std::vector<std::vector<std::string>> speed = {{"", "LEVEL", "COUNT", "OK", "P50", "P99"}};
  add_levels(speed, "read", plan.read_levels, figures.reads);
  add_levels(speed, "write", plan.write_levels, figures.writes);
  std::vector<std::vector<std::string>> stale = {{"READ", "WRITE"}};
  for (const Duration at : plan.at) stale[0].push_back(fmt::format("STALE {:g} ms", millis(at)));
  for (const std::string& read : plan.read_levels) {
    for (const std::string& write : plan.write_levels) {
      stale.push_back({read, write});
      for (const Duration at : plan.at) {
        stale.back().push_back(stale_text(cell_of(figures, read, write, at)));
      }
    }
  }
  std::fputs(
      (table_text(speed) + "\n" + folded_table_text(stale, 2) + plot_text(plan, figures)).c_str(),
      stdout);
}

ExitCode consistency_measure(client::Client& client, const CommandLine& line,
                             const MeasureArgs& args) {
  std::vector<std::string> through;
  const auto plan = plan_run(client, line, args, through);
  if (!plan) return failed(line, plan.error());
  StalenessRun run(*plan);
  catch_interrupt();
  const Status prepared = run.prepare();
  if (!prepared) return failed(line, prepared.error());
  const RunFigures figures = run.run();
  const std::size_t left = run.clean_up();
  if (line.output == OutputForm::Json) {
    print_json(figures_json(*plan, figures, through, left));
  } else {
    print_figures(*plan, figures);
    print_stderr(
        "Each write through one of %zu nodes and its read, so long after the ack, through "
        "another.\n",
        through.size() - plan->remote_readers);
    if (!plan->write_dc.empty())
      print_note("The writes went to " + plan->write_dc + ", and the reads to " + plan->read_dc +
                 ".");
  }
  if (figures.late > 0) {
    print_stderr("%zu reads began too late and say nothing of staleness\n", figures.late);
  }
  if (figures.missed > 0) {
    print_stderr("%zu writes were left out: all keys were in use\n", figures.missed);
  }
  if (left > 0) {
    print_stderr("parley: %zu of its keys may be left: measure again deletes them\n", left);
  }
  if (measure_interrupted != 0) return kInterrupted;
  return left > 0 ? kUnknown : kOk;
}

}  // namespace

void declare_consistency_measure(Verb& verb) {
  auto& args = verb.define("Measure the latency and staleness of each level with test keys",
                           consistency_measure);
  verb.option("--duration", "TEXT", args.duration_text, "Measure for this long [10s]");
  verb.option("--rate", "UINT", args.rate,
              "Send this many writes a second, each followed by a read [200]");
  verb.option("--keys", "UINT", args.keys,
              "Use this many test keys, and delete them at the end [512]");
  verb.option("--read", "TEXT", args.read_text, "Read at these levels [one,quorum,all]");
  verb.option("--write", "TEXT", args.write_text, "Write at these levels [one,quorum,all]");
  verb.option("--read-dc", "NAME", args.read_dc,
              "Read in this data centre [the one that takes the writes]");
  verb.footer =
      "With data centres, the usual levels are one, local_quorum, quorum and\neach_quorum.";
  args.at.declare(verb);
}

}  // namespace parley::cli
