#include "tools/cli/backup/prune.h"

#include <fmt/format.h>

#include "tools/cli/backup/restore_mark.h"

namespace parley::cli::backup {

Result<GenerationNumbers> prune(Directory& directory, std::optional<std::uint32_t> keep,
                                Warnings& warnings) {
  const auto marks = read_marks(directory);
  if (!marks) return marks.error();
  GenerationNumbers restoring;
  for (const RestoreMark& mark : *marks) restoring.insert(mark.generation);
  const Generations& all = directory.generations();
  GenerationNumbers removed = generations_to_remove(all, keep, restoring);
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
