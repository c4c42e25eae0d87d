#include "tools/cli/backup/verify.h"

#include <fmt/format.h>

#include "tools/cli/backup/fences.h"
#include "tools/cli/backup/part_file.h"
#include "tools/cli/print/progress_line.h"

namespace parley::cli::backup {

std::uint64_t FileCheck::check(const Manifest& manifest) {
  ProgressLine progress(true, "verifying: ");
  const auto total = static_cast<double>(manifest.keys());
  std::uint64_t keys = 0, lost = 0;
  const auto count = [&](const api::Row&) {
    ++keys;
    progress.show(keys, static_cast<double>(keys) / total);
    return Done{};
  };
  for (const SavedKeyspace& keyspace : manifest.keyspaces) {
    for (std::size_t i = 0; i < kParts; ++i) {
      const Part& part = keyspace.parts[i];
      const std::string name = part_name(keyspace.name, i, part);
      if (!read_.insert(name).second) {
        keys += part.keys();
      } else if (const Status sound = PartReader(directory_.path() / name, part).read_rows(count);
                 !sound) {
        progress.clear();
        print_note(fmt::format("parley: {} (keyspace {}, keys: {})", sound.error().message,
                               keyspace.name, part.keys()));
        damaged_.insert(name);
      }
      if (damaged_.contains(name)) lost += part.keys();
      const std::string file = fences_name(keyspace.name, i, part);
      if (!part.fences || !read_.insert(file).second) continue;
      if (const auto fences = read_fences(directory_.path() / file, part); !fences) {
        progress.clear();
        print_note(fmt::format("parley: {} (keyspace {}, fences: {})", fences.error().message,
                               keyspace.name, part.fences->count));
        damaged_.insert(file);
        lost_fences_ += part.fences->count;
      }
    }
  }
  progress.clear();
  return lost;
}

void FileCheck::check_manifests() {
  for (const auto& [name, why] : directory_.damage()) {
    print_note("parley: " + why);
    damaged_.insert(name);
  }
}

ExitCode FileCheck::fail_with(const CommandLine& line, const std::string& advice) const {
  return fail(
      line,
      invalid(fmt::format("the backup is damaged in {} of its files: {}", damaged_.size(), advice)),
      true, {{"damaged", damaged_}});
}

std::vector<std::string> unread_names(const Manifest& manifest) {
  std::vector<std::string> out;
  out.reserve(manifest.unread.size());
  for (const auto& [name, copied_at] : manifest.unread) out.push_back(name);
  return out;
}

std::vector<std::string> unread_notes(const Manifest& manifest) {
  std::vector<std::string> out;
  out.reserve(manifest.unread.size());
  for (const auto& [name, copied_at] : manifest.unread) {
    out.push_back(fmt::format(
        "the keyspace {} could not be read, so generation {} {}", name, manifest.generation,
        copied_at.empty() ? "lacks it" : "has its older copy of " + copied_at));
  }
  return out;
}

std::string summary_text(const Manifest& manifest) {
  const std::size_t keyspaces = manifest.keyspaces.size();
  const std::uint64_t keys = manifest.keys();
  return fmt::format("{} key{} of {} keyspace{} ({})", keys, keys == 1 ? "" : "s", keyspaces,
                     keyspaces == 1 ? "" : "s", bytes_text(manifest.bytes()));
}

Json summary_json(const Manifest& manifest) {
  Json names = Json::array();
  for (const SavedKeyspace& keyspace : manifest.keyspaces) names.push_back(keyspace.name);
  return {{"cluster_id", manifest.cluster_id}, {"began_at", manifest.began_at},
          {"keyspaces", std::move(names)},     {"keys", manifest.keys()},
          {"bytes", manifest.bytes()},         {"generation", manifest.generation},
          {"unread", unread_names(manifest)}};
}

}  // namespace parley::cli::backup
