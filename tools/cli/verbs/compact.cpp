// `parley compact`.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <random>
#include <thread>

#include "api/json/listed_json.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/directory_walk.h"

namespace parley::cli {
namespace {

struct CompactArgs {
  std::string data_dir;

  UsageError check(CommandLine& line) const {
    if (!data_dir.empty()) line.needs = Needs::Endpoints;
    return std::nullopt;
  }
};

using Compactions = client::Gathered<client::CompactionRow>;

// A node that restarts or is busy may miss some looks, and then goes on or begins anew.
constexpr Duration kCompactPoll = 200ms, kCompactNote = 2s, kMaxSilentNode = 30s;

bool is_over(const client::CompactionRow& row) { return row.is_done || !row.refusal.empty(); }

std::string compaction_text(const Compactions& all) {
  std::uint64_t done = 0, total = 0;
  std::string waits;
  for (const client::CompactionRow& row : all.rows) {
    done += row.done_bytes;
    total += row.total_bytes;
    if (!is_over(row) && !row.waits_for.empty())
      waits += "; " + row.node + " waits for " + row.waits_for;
  }
  return fmt::format("compacted {} of {} ({} %), {} of {} nodes are done{}", bytes_text(done),
                     bytes_text(total), total == 0 ? 0 : 100 * done / total,
                     std::ranges::count(all.rows, true, &client::CompactionRow::is_done),
                     all.rows.size() + all.no_answer.size(), waits);
}

// `before` gets the size of each node that has answered, as it first told it.
Result<Compactions> follow_compaction(client::Client& client,
                                      std::map<std::string, std::uint64_t>& before) {
  const auto now = [] { return std::chrono::steady_clock::now(); };
  std::random_device chance;
  const std::uint64_t id = std::uint64_t{chance()} << 32U | chance();
  const auto has_begun = [&before](const std::string& node) { return before.contains(node); };
  for (auto told = now(), all_heard = now();; std::this_thread::sleep_for(kCompactPoll)) {
    auto all = client.compact(id);
    const bool misses_some = all ? std::ranges::any_of(all->no_answer, has_begun) : !before.empty();
    if (!misses_some) all_heard = now();
    const bool waits = misses_some && now() - all_heard < kMaxSilentNode;
    if (!all && !waits) return all;
    if (!all) continue;
    for (const client::CompactionRow& row : all->rows) before.emplace(row.node, row.disk_bytes);
    if (!waits && std::ranges::all_of(all->rows, is_over)) return all;
    if (now() - told < kCompactNote) continue;
    told = now();
    print_note(compaction_text(*all));
  }
}

ExitCode compact_cluster(client::Client& client, const CommandLine& line, const CompactArgs&) {
  std::map<std::string, std::uint64_t> before;
  const auto all = follow_compaction(client, before);
  if (!all) return failed(line, all.error());
  Json nodes = Json::array();
  Rows rows = {{"NODE", "BEFORE", "AFTER"}};
  std::vector<std::string> missed, unchanged;
  std::uint64_t bytes_before = 0, bytes_after = 0;
  for (const client::CompactionRow& row : all->rows) {
    nodes.push_back(api::listed_json(row, {.omitted = {"done_bytes", "total_bytes", "waits_for"}}));
    if (!row.refusal.empty()) missed.push_back(row.node + " (" + row.refusal + ")");
    if (!row.is_done) continue;
    rows.push_back({row.node, bytes_text(before[row.node]), bytes_text(row.disk_bytes)});
    bytes_before += before[row.node];
    bytes_after += row.disk_bytes;
    for (const std::string& path : row.unchanged) unchanged.push_back(row.node + "  " + path);
  }
  for (const std::string& node : all->no_answer) missed.push_back(node + " (it does not answer)");
  print_answer(line,
               {{"bytes_before", bytes_before},
                {"bytes_after", bytes_after},
                {"nodes", std::move(nodes)},
                {"no_answer", all->no_answer}},
               rows);
  if (!unchanged.empty()) print_note("these were not rewritten, and may still hold deleted data:");
  for (const std::string& one : unchanged) print_note("  " + one);
  if (missed.empty()) return kOk;
  print_note("parley: not compacted: " + comma_list(missed));
  return kNegative;
}

// A node that fails does not stop the others, which may free the room that it lacks.
Result<storage::FileReport> compact_machine(const std::string& data_dir) {
  const auto machine = hold_stopped_machine(data_dir);
  if (!machine) return machine.error();
  if (machine->folders.size() == 1) return storage::compact_directory(closed_directory(data_dir));
  storage::FileReport sum;
  std::vector<ErrorCode> failures;
  for (const std::string& folder : machine->folders) {
    if (const auto one = storage::compact_directory(closed_directory(folder))) {
      sum.bytes_before += one->bytes_before;
      sum.bytes_after += one->bytes_after;
    } else {
      print_note("parley: the node in " + folder + ": " + one.error().message);
      failures.push_back(one.error().code);
    }
  }
  if (failures.empty()) return sum;
  const std::size_t all = machine->folders.size();
  return Error{failures.front(), "compacted only " + std::to_string(all - failures.size()) +
                                     " of " + std::to_string(all) + " nodes"};
}

ExitCode compact_stopped(const CommandLine& line, const CompactArgs& args) {
  const auto report = compact_machine(args.data_dir);
  if (!report) return fail(line, report.error());
  return print_answer_line(
      line, {{"bytes_before", report->bytes_before}, {"bytes_after", report->bytes_after}},
      "compacted from " + bytes_text(report->bytes_before) + " to " +
          bytes_text(report->bytes_after));
}

}  // namespace

void declare_compact(Verb& verb) {
  auto& args = verb.define("Free the disk space of replaced and erased data", compact_cluster);
  // With --data-dir there is no client.
  verb.run = [&args, on_cluster = verb.run](client::Client* client, const CommandLine& line) {
    return args.data_dir.empty() ? on_cluster(client, line) : compact_stopped(line, args);
  };
  add_data_dir(verb, args.data_dir, "Compact this directory of a stopped node instead");
  verb.footer =
      "All nodes go on serving, and go on compacting if you interrupt the command.\n"
      "It exits with 1 if it has missed a member.";
}

}  // namespace parley::cli
