// `parley snapshot`.
#include <chrono>

#include "api/json/listed_json.h"
#include "base/expiry.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

using Snapshots = client::Gathered<client::SnapshotRow>;

struct SnapshotArgs {
  std::optional<std::string> name;
};
struct SnapshotRemoveArgs {
  std::string name;
};

// "2030-01-31T120000Z": a colon would make tar and rsync look for a host.
std::string snapshot_name_of_now() {
  const auto seconds = std::chrono::system_clock::now().time_since_epoch() / 1s;
  std::string name = rfc3339_text({seconds * 1000}).substr(0, 19) + "Z";
  std::erase(name, ':');
  return name;
}

Json snapshots_json(const Snapshots& all) {
  Json rows = Json::array();
  for (const client::SnapshotRow& row : all.rows) rows.push_back(api::listed_json(row));
  return {{"snapshots", std::move(rows)}, {"no_answer", all.no_answer}};
}

ExitCode print_snapshots(const CommandLine& line, const Snapshots& all) {
  if (all.rows.empty()) return print_answer_line(line, snapshots_json(all), "no snapshots");
  const std::int64_t now_ms = std::chrono::system_clock::now().time_since_epoch() / 1ms;
  Rows rows = {{"NAME", "MACHINE", "MADE", "SIZE", "HOLDS", "PATH"}};
  for (const client::SnapshotRow& row : all.rows) {
    rows.push_back({row.name + (row.is_finished ? "" : " (unfinished)"), row.node,
                    age_text(std::max<std::int64_t>(now_ms - row.made_at_ms, 0)),
                    bytes_text(row.bytes), bytes_text(row.held_bytes), row.path});
  }
  return print_answer(line, snapshots_json(all), rows, 2);
}

ExitCode take_snapshot(client::Client& client, const CommandLine& line, const SnapshotArgs& args) {
  const auto taken = client.take_snapshot(args.name.value_or(snapshot_name_of_now()));
  return taken ? print_snapshots(line, *taken) : failed(line, taken.error());
}

ExitCode list_snapshots(client::Client& client, const CommandLine& line) {
  const auto all = client.snapshots();
  if (!all) return failed(line, all.error());
  const ExitCode code = print_snapshots(line, *all);
  name_silent(line, all->no_answer);
  return code;
}

ExitCode remove_snapshot(client::Client& client, const CommandLine& line,
                         const SnapshotRemoveArgs& args) {
  const auto removed = client.remove_snapshot(args.name);
  if (!removed) return failed(line, removed.error());
  std::vector<std::string> machines;
  for (const client::SnapshotRow& row : removed->rows) {
    if (machines.empty() || machines.back() != row.node) machines.push_back(row.node);
  }
  print_answer_line(line, snapshots_json(*removed),
                    machines.empty() ? "no machine that answered has the snapshot " + args.name
                                     : "removed " + args.name + " on " + comma_list(machines));
  if (!removed->no_answer.empty()) {
    print_note("parley: not confirmed by " + comma_list(removed->no_answer) +
               ": repeat this when all members are up");
  }
  return machines.empty() || !removed->no_answer.empty() ? kNegative : kOk;
}

}  // namespace

void declare_snapshot(Verb& verb) {
  auto& args =
      verb.define("Have each machine copy its data directory by hard links", take_snapshot);
  verb.optional_argument("NAME", args.name, "The name of its folder [the time]");
  verb.footer =
      "tar or rsync can carry the folders away while the nodes run. Together they have\n"
      "the users, and every write that a quorum had on disk before the command began.\n"
      "It needs all members. Remove the snapshot afterwards, since it holds disk space.";
}

void declare_snapshot_list(Verb& verb) {
  verb.define("List the snapshots of all machines", list_snapshots);
}

void declare_snapshot_remove(Verb& verb) {
  auto& args = verb.define("Remove a snapshot from all machines", remove_snapshot);
  verb.argument("NAME", args.name, "The snapshot");
  verb.footer = "It exits with 1 if there was none, or if it has missed a member.";
}

}  // namespace parley::cli
