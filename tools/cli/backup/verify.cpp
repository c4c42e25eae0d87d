#include "tools/cli/backup/verify.h"

#include <fmt/format.h>

#include "base/text.h"
#include "tools/cli/backup/part_file.h"
#include "tools/cli/print/progress_line.h"

namespace parley::cli::backup {

Result<Manifest> select_keyspace(const Directory& directory, const std::string& name) {
  Manifest manifest = directory.finished();
  if (name.empty()) return manifest;
  std::string names;
  for (const SavedKeyspace& one : manifest.keyspaces)
    names += (names.empty() ? "" : ", ") + one.name;
  manifest.only_keyspace = name;
  std::erase_if(manifest.keyspaces, [&name](const auto& one) { return one.name != name; });
  if (!manifest.keyspaces.empty()) return manifest;
  return invalid("the backup has no keyspace '" + key_text(name) + "', but only " + names);
}

ExitCode verify_files(const CommandLine& line, const Directory& directory, const Manifest& manifest,
                      const std::string& advice) {
  ProgressLine progress(true, "verifying: ");
  const auto total = static_cast<double>(manifest.keys());
  std::uint64_t keys = 0;
  std::vector<std::string> damaged;
  for (const SavedKeyspace& keyspace : manifest.keyspaces) {
    for (std::size_t i = 0; i < kParts; ++i) {
      const auto path = directory.file_of(keyspace.name, i, keyspace.parts[i]);
      const Status sound = PartReader(path, keyspace.parts[i]).read_rows([&](const api::Row&) {
        ++keys;
        progress.show(keys, static_cast<double>(keys) / total);
        return Done{};
      });
      if (sound) continue;
      progress.clear();
      std::fprintf(stderr, "parley: %s\n", sound.error().message.c_str());
      damaged.push_back(path.filename());
    }
  }
  progress.clear();
  if (damaged.empty()) return kOk;
  return fail(
      line,
      invalid(fmt::format("the backup is damaged in {} of its files: {}", damaged.size(), advice)),
      true, {{"damaged", damaged}});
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
  return {{"cluster_id", manifest.cluster_id},
          {"began_at", manifest.began_at},
          {"keyspaces", std::move(names)},
          {"keys", manifest.keys()},
          {"bytes", manifest.bytes()}};
}

}  // namespace parley::cli::backup
