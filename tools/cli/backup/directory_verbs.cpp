// `parley backup verify`, `list` and `prune`, which ask no cluster.
#include <fmt/format.h>

#include <algorithm>

#include "tools/cli/backup/prune.h"
#include "tools/cli/backup/restore_mark.h"
#include "tools/cli/backup/verify.h"

namespace parley::cli::backup {
namespace {

// Those that the arguments mean, oldest first. There is at least one.
Result<std::vector<Manifest>> chosen_generations(const Directory& directory,
                                                 const BackupArgs& args) {
  const Generations& all = directory.generations();
  std::vector<Manifest> out;
  for (const auto& [number, whole] : all) {
    if (number != args.generation.value_or(number)) continue;
    if (auto one = select_generation(all, number, args.keyspace)) out.push_back(std::move(*one));
  }
  if (!out.empty()) return out;
  return select_generation(all, args.generation.value_or(all.rbegin()->first), args.keyspace)
      .error();
}

ExitCode verify_backup(const CommandLine& line, const BackupArgs& args) {
  const auto directory = Directory::open(args.directory, Directory::Use::Read);
  const auto chosen = directory ? chosen_generations(**directory, args) : directory.error();
  if (!chosen) return fail(line, chosen.error());
  FileCheck files(**directory);
  if (!args.generation) files.check_manifests();
  for (const Manifest& one : *chosen) {
    if (const std::uint64_t lost = files.check(one); lost > 0)
      print_note(
          fmt::format("parley: {} has {} keys in damaged files", generation_text(one), lost));
  }
  if (!files.damaged().empty()) {
    return files.fail_with(line,
                           "parley backup adds an intact generation, and parley restore "
                           "--skip-damaged takes what is left of one");
  }
  const Manifest& newest = chosen->back();
  const bool has_unfinished = (*directory)->has_unfinished();
  Warnings warnings;
  warnings.add_all(unread_notes(newest));
  if (has_unfinished) warnings.add("a later backup is unfinished: run parley backup again");
  Json json = warnings.added_to(summary_json(newest));
  json["has_unfinished"] = has_unfinished;
  return print_answer_line(line, json,
                           "ok: " + summary_text(newest) + " from the cluster " +
                               newest.cluster_name + ", begun at " + newest.began_at);
}

ExitCode list_backup(const CommandLine& line, const BackupArgs& args) {
  const auto directory = Directory::open(args.directory, Directory::Use::List);
  const auto chosen = directory ? chosen_generations(**directory, args) : directory.error();
  const auto marks = chosen ? read_marks(**directory) : chosen.error();
  if (!marks) return fail(line, marks.error());
  Rows rows = {{"Generation", "Begun", "Keyspaces", "Keys", "Size", "Added", "Notes"}};
  Json list = Json::array();
  std::set<std::string> counted;
  for (const Manifest& one : *chosen) {
    std::uint64_t added = 0;
    for (const auto& [name, size] : one.files()) added += counted.insert(name).second ? size : 0;
    const auto held = held_for((*directory)->generations(), one.generation);
    const bool is_restoring =
        std::ranges::count(*marks, one.generation, &RestoreMark::generation) > 0;
    std::vector<std::string> notes;
    if (!held.empty()) notes.push_back("held back for " + comma_list(held));
    if (!one.dc.empty()) notes.push_back(one.level + " from " + one.dc);
    if (one.users) notes.emplace_back("with users");
    if (is_restoring) notes.emplace_back("unfinished restore");
    if (!one.unread.empty()) notes.push_back("could not read " + comma_list(unread_names(one)));
    rows.push_back({std::to_string(one.generation), one.began_at,
                    std::to_string(one.keyspaces.size()), std::to_string(one.keys()),
                    bytes_text(one.bytes()), bytes_text(added), comma_list(notes)});
    Json json = summary_json(one);
    json["added_bytes"] = added;
    json["held_for"] = held;
    json["has_unfinished_restore"] = is_restoring;
    list.push_back(std::move(json));
  }
  Warnings warnings;
  for (const auto& [name, why] : (*directory)->damage()) warnings.add(why);
  const Json json = {{"generations", list}, {"has_unfinished", (*directory)->has_unfinished()}};
  return print_answer(line, warnings.added_to(json), rows);
}

ExitCode prune_backup(const CommandLine& line, const BackupArgs& args) {
  const auto directory = Directory::open(args.directory, Directory::Use::Prune);
  if (!directory) return fail(line, directory.error());
  Warnings warnings;
  PruneOrder order{.keep = args.keep, .removes_strays = args.removes_strays};
  // Warnings offer --strays, so by itself it must give up no generation that a backup would keep.
  if (!order.keep && !order.removes_strays)
    order.keep = remembered_keep((*directory)->generations());
  const auto removed = prune(**directory, order, warnings);
  if (!removed) return fail(line, removed.error());
  if (!args.keep && order.keep > kDefaultKeep)
    print_note(fmt::format(
        "the newest {} generations stay, as in the last backup: --keep lowers that", *order.keep));
  return print_answer_line(line, warnings.added_to({{"removed", *removed}}),
                           removed_text(*removed));
}

// `parley backup list` goes on making a backup where there is one in a directory of that name.
TypedWords verb_as_directory(const Verb&, const TypedWords& words) {
  std::error_code error;
  if (!words.texts.empty() ||
      !std::filesystem::exists(words.verbs.back() + "/manifest.json", error))
    return words;
  TypedWords out = words;
  out.texts = {words.verbs.back()};
  out.verbs.pop_back();
  return out;
}

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

void declare_backup_verify(Verb& verb) {
  auto& args = verb.define("Check a backup, and ask no cluster", backup::verify_backup);
  args.declare_directory(verb);
  args.declare_generation(verb, "Check only this generation [all]");
}

void declare_backup_list(Verb& verb) {
  auto& args = verb.define("List the generations of a backup", backup::list_backup);
  args.declare_directory(verb).is_required = false;  // for the rewrite; the check asks for it
  verb.rewrite = backup::verb_as_directory;
}

void declare_backup_prune(Verb& verb) {
  auto& args = verb.define("Remove old generations, also those held back", backup::prune_backup);
  args.declare_directory(verb).is_required = false;  // as above
  args.declare_keep(verb);
  verb.flag(
      "--strays", args.removes_strays,
      "Remove the files of keys that belong to no generation; those held back stay without --keep");
  verb.rewrite = backup::verb_as_directory;
}

}  // namespace parley::cli
