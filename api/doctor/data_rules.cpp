// Findings about lost records, stray files, large folders and crashes. node/data_conditions.h
// has their facts.
#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "api/doctor/rules.h"
#include "base/amount_text.h"
#include "base/command_text.h"
#include "base/text.h"

namespace parley::api::doctor {
namespace {

// A node counts that as one salvage.
bool has_replaced_disk(const Member& member) {
  return std::ranges::count(member.conditions, "disk_replaced", &client::NodeCondition::id) > 0;
}

// Empty: it has lost nothing.
std::string losses_text(const Member& member) {
  std::vector<std::string> parts;
  for (const auto& [id, kind, count] : member.conditions) {
    if (id != "records_lost") continue;
    const bool is_replaced = kind == "salvage" && has_replaced_disk(member);
    if (is_replaced) parts.emplace_back("records by starting on an empty disk or an old copy");
    if (is_replaced && count == 1) continue;
    parts.push_back(kind == "salvage" ? "records of damaged or missing files"
                                      : counted(count, "damaged " + kind));
  }
  return some_of(parts);
}

// Which keys were lost is unknown, so the losses of any machines may be of the same ones. Of owners
// that rebuilt together, only the first to finish may have seen the others without their data.
std::vector<std::string> keyspaces_without_whole_copy(const Cluster& cluster) {
  std::map<std::string, std::set<const Machine*>> hit;  // by centre
  std::set<std::string> known;
  for (const Member& member : cluster.members()) {
    for (const client::NodeCondition& one : member.conditions) {
      if (one.id == "copies_lost") known.insert(one.detail);
      if (one.id == "records_lost" && one.detail != "hint")
        hit[cluster.has_dcs() ? member.dc : ""].insert(&cluster.machine_of(member));
    }
  }
  std::vector<std::string> names;
  for (const client::KeyspaceInfo& keyspace : cluster.facts.live_keyspaces) {
    const ring::Factors copies = cluster.placement().copies_of(keyspace);
    bool has_whole = copies.empty();
    for (const ring::DcId dc : copies.dcs())
      has_whole |= copies.of(dc) > hit[cluster.placement().centres()[dc].name].size();
    if (!has_whole || known.contains(keyspace.name)) names.push_back(keyspace.name);
  }
  return names;
}

std::string stray_runs_cure(const std::string& folder, const std::vector<std::string>& keyspaces) {
  std::string commands;
  for (const std::string& name : keyspaces) {
    const std::string file = "stray-" + name + ".jsonl", keyspace = "--keyspace=" + name;
    commands += commands.empty() ? "" : ", then ";
    commands += command_text("export", {file}, {"--data-dir", folder, keyspace}) + " and " +
                command_text("import", {file}, {keyspace});
  }
  const std::string rescue = keyspaces.empty()
                                 ? "They have no keys of a present keyspace."
                                 : "If keys are missing, run on its machine " + commands +
                                       ". The import names and skips keys that have another value, "
                                       "and it brings back keys that were deleted since.";
  return fmt::format("{} To end this finding, run `mv {} {}` there.", rescue, shell_quoted(folder),
                     shell_quoted(folder + ".done"));
}

std::string crash_text(int code) {
  constexpr int kSignalled = 128, kKilled = kSignalled + 9;
  if (code == kKilled) return "signal 9, as when memory runs out or it hangs";
  return code > kSignalled ? fmt::format("signal {}", code - kSignalled)
                           : fmt::format("exit code {}", code);
}

std::string snapshot_cure(const std::string& name) {
  return "If you need " + name + ", copy it away on all machines first. Then run " +
         command_text("snapshot remove", {name}, {}) + ".";
}

Case many_snapshots(const std::string& machine, const client::NodeCondition& held) {
  std::string number, largest;
  std::istringstream(held.detail) >> number >> largest;
  return {machine,
          fmt::format("{} snapshots together hold {} on the disk of {}, and {} holds the most",
                      number, bytes_text(held.count), machine, largest),
          snapshot_cure(largest) + " `parley snapshot list` shows the others.",
          static_cast<std::int64_t>(held.count)};
}

}  // namespace

Found records_lost(const Cluster& cluster) {
  Cases cases;
  bool has_damage = false;
  for (const Member& member : cluster.members()) {
    const std::string losses = losses_text(member);
    has_damage = has_damage || losses.find("damaged") != std::string::npos;
    if (!losses.empty())
      cases.push_back({cluster.label(member), cluster.label(member) + " has lost " + losses, ""});
  }
  if (cases.empty()) return {};
  Found found = of_nodes(std::move(cases));
  found.keyspaces = keyspaces_without_whole_copy(cluster);
  found.spares_requests = found.keyspaces.empty();
  if (found.spares_requests) {
    found.cure =
        "Check the disk. Other replicas give back all but the writes that had reached none of "
        "them.";
  } else {
    found.summary += ", and keys of " + some_of(found.keyspaces) + " may have no other copy";
    found.cure = !has_damage ? "Restore the missing keys from a backup."
                             : "Check the disk. If you still have missing runs, put them back into "
                               "its folder runs, and "
                               "ask the doctor again. Otherwise restore the keys from a backup.";
  }
  found.cure += " Then run `parley doctor --clear records_lost`.";
  return found;
}

Found stray_runs(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    for (const auto& [id, detail, count] : member->conditions) {
      if (id != "stray_runs") continue;
      const std::size_t end = detail.find('\n');
      const std::string name = cluster.label(*member), folder = detail.substr(end + 1);
      if (folder.ends_with("/runs")) {
        cases.push_back({name,
                         fmt::format("{} cannot move {} that its database does not name out of {}",
                                     name, counted(count, "run"), shell_quoted(folder)),
                         "Make room on its disk, and keep its data directory writable and on one "
                         "file system. Then ask the doctor again."});
        continue;
      }
      cases.push_back({name,
                       fmt::format("{} has moved {} that its database does not name to {}, and "
                                   "serves no keys from there",
                                   name, counted(count, "run"), shell_quoted(folder)),
                       stray_runs_cure(folder, split_list(detail.substr(0, end)))});
    }
  }
  return of_nodes(std::move(cases));
}

Found folder_large(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    for (const auto& [id, detail, count] : member->conditions) {
      if (id == "snapshots_held")
        cases.push_back(many_snapshots(cluster.machine_label(*member), {id, detail, count}));
      if (id != "folder_large") continue;
      const std::size_t end = detail.find('\n');
      const std::string snapshot = detail.substr(0, end), path = detail.substr(end + 1);
      const std::string name = cluster.machine_label(*member);
      cases.push_back(
          {name,
           fmt::format("{} holds {} on the disk of {}",
                       snapshot.empty() ? shell_quoted(path) : "the snapshot " + snapshot,
                       bytes_text(count), name),
           snapshot.empty()
               ? fmt::format("The node does not use it. Export what you still need of it, and then "
                             "run `rm -r {}` on that machine.",
                             shell_quoted(path))
               : snapshot_cure(snapshot),
           static_cast<std::int64_t>(count)});
    }
  }
  return of_nodes(std::move(cases));
}

Found node_crashing(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    for (const auto& [id, detail, count] : member->conditions) {
      if (id != "node_crashing") continue;
      int number = 0, code = 0;
      std::istringstream(detail) >> number >> code;
      const std::string name = cluster.machine_label(*member);
      cases.push_back(
          {name,
           fmt::format("node {} of {} has crashed {} times, last with {}", number, name, count,
                       crash_text(code)),
           fmt::format("Find the cause in that machine's log, before machine.node_ended "
                       "process={}. If memory ran out, add some or lower storage.memory_bytes. "
                       "This finding ends 10 minutes after the last crash.",
                       number),
           static_cast<std::int64_t>(count)});
    }
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
