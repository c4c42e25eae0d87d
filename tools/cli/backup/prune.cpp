#include "tools/cli/backup/prune.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/command_text.h"
#include "tools/cli/backup/file_stamp.h"
#include "tools/cli/backup/restore_mark.h"

namespace parley::cli::backup {
namespace {

// A damaged generation replaces no other.
Status check_newest(const Directory& directory, const PruneOrder& order) {
  const Manifest& newest = directory.finished();
  for (const SavedKeyspace& keyspace : newest.keyspaces) {
    if (order.follows_backup && !newest.unread.contains(keyspace.name)) continue;
    for (std::size_t i = 0; i < kParts; ++i) {
      for (SavedFiles files : {keyspace.parts[i].rows, keyspace.parts[i].fences}) {
        const Status sound =
            check_shared(directory.paths(keyspace.name, i), files, Checks::ByStamp);
        if (!sound)
          return invalid(sound.error().message +
                         ", so the newest generation replaces no other: make a backup first");
      }
    }
  }
  return Done{};
}

Error nothing_removed(const Error& why) {
  return {why.code, "nothing was removed: " + why.message};
}

// A generation that is held back outlasts those with which it shares files. So these have to stay
// while its own file is missing, and strays show that it has not been removed.
bool lacks_held_generation(const Directory& directory) {
  const auto strays = directory.strays();
  if (strays &&
      std::ranges::all_of(*strays, [](const auto& one) { return one.ends_with(".sums"); }))
    return false;
  Generations all = directory.generations();
  return std::ranges::any_of(directory.finished().losses, [&all](const Loss& loss) {
    return all.try_emplace(loss.generation).second && !held_for(all, loss.generation).empty();
  });
}

Status handle_strays(const Directory& directory, const PruneOrder& order, Warnings& warnings) {
  const auto strays = directory.strays();
  if (!strays) return strays.error();
  if (order.removes_strays || strays->empty()) return directory.remove_unused(*strays);
  warnings.add(
      fmt::format("files that belong to no generation stay ({}, such as {}): put their "
                  "generation-N.json back, or remove them with {}",
                  strays->size(), *strays->begin(),
                  command_text("backup prune", {directory.path().string()}, {"--strays"})));
  return Done{};
}

}  // namespace

Result<GenerationNumbers> prune(Directory& directory, const PruneOrder& order, Warnings& warnings) {
  if (const Status known = directory.check_removable(); !known)
    return nothing_removed(known.error());
  if ((order.follows_backup || !order.keep) && !directory.unreadable().empty()) {
    return nothing_removed(
        invalid("it is unknown which files a damaged generation needs, and parley backup prune "
                "gives it up"));
  }
  const auto marks = read_marks(directory);
  if (!marks) return marks.error();
  GenerationNumbers restoring;
  for (const RestoreMark& mark : *marks) restoring.insert(mark.generation);
  const Generations& all = directory.generations();
  GenerationNumbers removed = generations_to_remove(all, order.keep, restoring);
  if (!order.keep && !order.removes_strays && lacks_held_generation(directory)) {
    warnings.add("old generations stay: the file of one that is held back is missing");
    removed.clear();
  }
  if (const Status sound = removed.empty() ? Done{} : check_newest(directory, order); !sound)
    return nothing_removed(sound.error());
  for (const auto& [number, manifest] : all) {
    if (restoring.contains(number)) {
      warnings.add(fmt::format(
          "{} stays for an unfinished restore: finish that, or give it up by removing {}",
          generation_text(manifest), (directory.path() / "restore-*").string()));
    }
    const std::vector<std::string> held = held_for(all, number);
    if (held.empty()) continue;
    warnings.add(fmt::format(
        "{} has keys of {} that later ones lack, {}", generation_text(manifest), comma_list(held),
        removed.contains(number) ? "but is removed as you asked"
                                 : "and is held back until --keep or prune removes it"));
  }
  removed.insert(directory.unreadable().begin(), directory.unreadable().end());
  if (const Status done = directory.remove(removed); !done) return done.error();
  if (const Status done = handle_strays(directory, order, warnings); !done) return done.error();
  return removed;
}

std::string removed_text(const GenerationNumbers& removed) {
  if (removed.empty()) return "removed no generation";
  std::vector<std::string> numbers;
  numbers.reserve(removed.size());
  for (const std::uint64_t number : removed) numbers.push_back(std::to_string(number));
  return (removed.size() == 1 ? "removed generation " : "removed generations ") +
         comma_list(numbers);
}

}  // namespace parley::cli::backup
