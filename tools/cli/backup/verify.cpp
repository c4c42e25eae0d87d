#include "tools/cli/backup/verify.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/cli/backup/file_stamp.h"
#include "tools/cli/backup/patches.h"
#include "tools/cli/print/progress_line.h"

namespace parley::cli::backup {

std::uint64_t FileCheck::check(const Manifest& manifest) {
  ProgressLine progress(true, "verifying: ");
  const std::uint64_t total = manifest.keys();
  std::uint64_t keys = 0, part_end = 0, lost = 0;
  const auto count = [&](const api::Row&) {
    if (keys == part_end) return Done{};
    ++keys;
    progress.show(keys, static_cast<double>(keys) / static_cast<double>(total));
    return Done{};
  };
  const auto check_files = [&](const PartPaths& paths, const SavedFiles& files, const char* noun,
                               std::uint64_t rows) {
    for (const SavedFile& file : files) {
      if (!read_.insert(paths.name(file)).second) continue;
      const Status sound = PatchReader(paths, {&file, 1}).read_rows(count);
      if (sound) continue;
      progress.clear();
      report(paths, file,
             fmt::format("{} (keyspace {}, {}: {})", sound.error().message, paths.keyspace, noun,
                         rows));
    }
    return lost_rows(paths, files, rows);
  };
  for (const SavedKeyspace& keyspace : manifest.keyspaces) {
    for (std::size_t i = 0; i < kParts; ++i) {
      const Part& part = keyspace.parts[i];
      const PartPaths paths = directory_.paths(keyspace.name, i);
      part_end += part.keys();
      lost += check_files(paths, part.rows, "keys", part.keys());
      keys = part_end;
      lost_fences_ += check_files(paths, part.fences, "fences", part.fence_count());
    }
  }
  progress.clear();
  return lost;
}

void FileCheck::report(const PartPaths& paths, const SavedFile& file, const std::string& why) {
  const bool is_flagged = invalidate_stamp(paths, file);
  print_note("parley: " + why + (is_flagged ? "" : "; give the next backup --full"));
  damaged_.insert(paths.name(file));
}

std::span<const SavedFile> FileCheck::usable(const PartPaths& paths,
                                             const SavedFiles& files) const {
  const auto is_damaged = [&](const SavedFile& file) {
    return damaged_.contains(paths.name(file));
  };
  return {std::find_if(files.rbegin(), files.rend(), is_damaged).base(), files.end()};
}

std::uint64_t FileCheck::lost_rows(const PartPaths& paths, const SavedFiles& files,
                                   std::uint64_t rows) const {
  const auto sound = usable(paths, files);
  if (sound.size() == files.size()) return 0;
  PatchReader in(paths, sound);
  for (auto piece = in.next(); piece.count > 0; piece = in.next()) {
    if (!piece.row.empty()) --rows;
  }
  return rows;
}

void FileCheck::check_manifests() {
  for (const SavedKeyspace& keyspace : directory_.finished().keyspaces) {
    for (std::size_t i = 0; i < kParts; ++i) {
      const PartPaths paths = directory_.paths(keyspace.name, i);
      for (const SavedFile& file : keyspace.parts[i].sums) {
        if (const Status sound = PartReader(paths, file).finish(); !sound)
          report(paths, file, sound.error().message + " (it holds no keys)");
      }
    }
  }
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
  const std::size_t users = manifest.users ? manifest.users->size() : 0;
  const std::string with_users =
      manifest.users ? fmt::format(" and {} user{}", users, users == 1 ? "" : "s") : "";
  return fmt::format("{} key{} of {} keyspace{} ({}){}", keys, keys == 1 ? "" : "s", keyspaces,
                     keyspaces == 1 ? "" : "s", bytes_text(manifest.bytes()), with_users);
}

Json summary_json(const Manifest& manifest) {
  Json names = Json::array();
  for (const SavedKeyspace& keyspace : manifest.keyspaces) names.push_back(keyspace.name);
  Json json = {{"cluster_id", manifest.cluster_id}, {"began_at", manifest.began_at},
               {"keyspaces", std::move(names)},     {"keys", manifest.keys()},
               {"bytes", manifest.bytes()},         {"generation", manifest.generation},
               {"unread", unread_names(manifest)}};
  if (manifest.users) json["users"] = manifest.users->size();
  if (!manifest.dc.empty()) json.update({{"level", manifest.level}, {"dc", manifest.dc}});
  return json;
}

}  // namespace parley::cli::backup
