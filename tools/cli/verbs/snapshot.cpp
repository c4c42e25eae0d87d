// `parley snapshot`.
#include <fmt/format.h>

#include <chrono>
#include <map>

#include "api/json/listed_json.h"
#include "base/expiry.h"
#include "base/text.h"
#include "membership/records/stored_owner.h"
#include "migration/database/migrate_database.h"
#include "storage/snapshot/snapshot_check.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

using Snapshots = client::Gathered<client::SnapshotRow>;

struct SnapshotArgs {
  std::optional<std::string> name;

  // Whoever types one of these words does not want a snapshot of that name.
  UsageError check(CommandLine& line) const {
    constexpr const char *kList = "`parley snapshot list`", *kRemove = "`parley snapshot remove`";
    static const std::map<std::string, const char*> kMeant = {
        {"ls", kList},
        {"show", kList},
        {"status", kList},
        {"rm", kRemove},
        {"del", kRemove},
        {"delete", kRemove},
        {"clear", kRemove},
        {"help", "`parley snapshot --help`"},
        {"restore", "the steps in `parley snapshot --help`"}};
    const auto meant = kMeant.find(lower_case(name.value_or("")));
    if (meant == kMeant.end() || line.typed.literal_texts > 0) return std::nullopt;
    return fmt::format(
        "no verb `snapshot {0}`; did you mean {1}? `parley snapshot -- {0}` takes a snapshot of "
        "that name",
        *name, meant->second);
  }
};
struct SnapshotVerifyArgs {
  std::string directory;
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
  if (all.rows.empty()) {
    return print_answer_line(
        line, snapshots_json(all),
        all.no_answer.empty() ? "no snapshots" : "no machine that answered has a snapshot");
  }
  const std::int64_t now_ms = std::chrono::system_clock::now().time_since_epoch() / 1ms;
  Rows rows = {{"NAME", "MACHINE", "MADE", "SIZE", "HOLDS", "PATH"}};
  for (const client::SnapshotRow& row : all.rows) {
    rows.push_back({row.name + (row.is_finished ? "" : " (unfinished)"), row.node,
                    age_text(std::max<std::int64_t>(now_ms - row.made_at_ms, 0)),
                    bytes_text(row.bytes), bytes_text(row.held_bytes), row.path});
  }
  return print_answer(line, snapshots_json(all), rows, 2);
}

ExitCode name_missed_members(const Snapshots& all) {
  if (all.no_answer.empty()) return kOk;
  print_note("parley: no answer from " + comma_list(all.no_answer) +
             ", where snapshots may remain: repeat this when all members are up, or look into "
             "the folder snapshots there");
  return kNegative;
}

ExitCode take_snapshot(client::Client& client, const CommandLine& line, const SnapshotArgs& args) {
  const auto taken = client.take_snapshot(args.name.value_or(snapshot_name_of_now()));
  return taken ? print_snapshots(line, *taken) : failed(line, taken.error());
}

ExitCode list_snapshots(client::Client& client, const CommandLine& line) {
  const auto all = client.snapshots();
  if (!all) return failed(line, all.error());
  print_snapshots(line, *all);
  return name_missed_members(*all);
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
  const ExitCode code = name_missed_members(*removed);
  return machines.empty() ? kNegative : code;
}

// What the copy does not tell is null.
Json verdict_json(const storage::SnapshotReport& report, const membership::StoredOwner& owner) {
  const auto known = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  const auto& list = report.list;
  Json faults = Json::array();
  for (const auto& [file, fault] : report.faults)
    faults.push_back({{"file", file}, {"fault", fault}});
  return {{"ok", report.faults.empty()},
          {"name", list ? Json(list->id.name) : Json()},
          {"id", list ? Json(list->id.token) : Json()},
          {"made_at_ms", list ? Json(list->made.millis) : Json()},
          {"cluster_name", known(owner.cluster_name)},
          {"node", known(owner.node.is_nil() ? "" : to_text(owner.node))},
          {"node_name", known(owner.name)},
          {"address", known(owner.address)},
          {"faults", std::move(faults)}};
}

std::string verdict_text(const storage::SnapshotReport& report,
                         const membership::StoredOwner& owner) {
  std::string text = report.faults.empty() ? "ok: " : "not usable: ";
  text += report.list ? fmt::format("the snapshot {} (id {}, made at {})", report.list->id.name,
                                    report.list->id.token, rfc3339_text(report.list->made))
                      : "a snapshot of unknown name";
  if (owner.address.empty()) return text + " of an unknown machine";
  return fmt::format("{} of {}{} in the cluster {}", text,
                     owner.name.empty() ? "" : owner.name + " at ", owner.address,
                     owner.cluster_name);
}

ExitCode verify_snapshot(const CommandLine& line, const SnapshotVerifyArgs& args) {
  if (args.directory.empty()) return fail(line, invalid("DIR is empty"));
  const storage::DataFiles copy({}, args.directory);
  const auto seats = [](const auto& named) {
    return membership::stored_owner(named).further_seats;
  };
  const auto report =
      check_snapshot(copy, seats, storage::CheckDepth::Contents, migration::read_any_format);
  if (!report) {
    const std::string nested = find_nested_snapshot(copy);
    return fail(line, invalid(report.error().message +
                              (nested.empty() ? "" : "; a snapshot lies in " + nested)));
  }
  const membership::StoredOwner owner = membership::stored_owner(report->named);
  for (const auto& [file, fault] : report->faults)
    print_note(fmt::format("parley: {} {}", file, fault));
  print_answer_line(line, verdict_json(*report, owner), verdict_text(*report, owner));
  if (!report->faults.empty()) {
    print_note("parley: copy it again into an empty folder, and keep the original until it passes");
    return kNegative;
  }
  if (!report->list)
    print_note("like those of 0.5.0, it has no list, so it was compared with its own databases");
  return kOk;
}

}  // namespace

void declare_snapshot(Verb& verb) {
  auto& args =
      verb.define("Have each machine copy its data directory by hard links", take_snapshot);
  verb.optional_argument("NAME", args.name, "The name of its folder [the time]");
  verb.footer =
      "Each machine gets the folder snapshots/NAME, to be copied away while it runs.\n"
      "Together they have the users, and every write that a quorum had on disk before\n"
      "the command began. It needs all members, and holds disk space until removed.\n"
      "To restore: stop all nodes, verify each machine's copy, move its data directory\n"
      "aside, put the copy in that place, and start the nodes.";
}

void declare_snapshot_list(Verb& verb) {
  verb.define("List the snapshots of all machines", list_snapshots);
  verb.footer = "It exits with 1 if it has missed a member.";
}

void declare_snapshot_verify(Verb& verb) {
  auto& args = verb.define("Check a copy of a snapshot, and ask no cluster", verify_snapshot);
  verb.argument("DIR", args.directory, "The folder of one machine's snapshot").type = "DIRECTORY";
  verb.footer = "It reads all files, and exits with 1 if one is missing, cut short or damaged.";
}

void declare_snapshot_remove(Verb& verb) {
  auto& args = verb.define("Remove a snapshot from all machines", remove_snapshot);
  verb.argument("NAME", args.name, "The snapshot");
  verb.footer =
      "Run it only when all machines have finished copying the snapshot.\n"
      "It exits with 1 if there was none, or if it has missed a member.";
}

}  // namespace parley::cli
