// The directory of a backup. manifest.json describes the newest generation, which is finished when
// that file is replaced. Until then parley-unfinished/ has a note of each part that is done. Each
// generation also has a file generation-N.json, without the sums, at the latest before
// manifest.json is replaced again. A run may end at any moment.
// docs/internals/backup.md#what-is-removed has the rule for removing files.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "tools/cli/backup/generations.h"
#include "tools/cli/backup/part_file.h"

namespace parley::cli::backup {

// Errors Internal. The file gets its name when all of it is on disk.
Status write_whole(const std::filesystem::path& path, ByteView text, bool is_private = false);
// For manifests and notes. Errors InvalidArgument.
Result<std::string> read_whole(const std::filesystem::path& path);

using FileNames = std::set<std::string>;
Result<FileNames> names_in(const std::filesystem::path& path);

class Directory {
 public:
  enum class Use : std::uint8_t { List, Read, Prune, Write };
  // Locks it, except for a list. It needs a finished generation, but to be written it may also be
  // new, empty, or hold an unfinished one. Errors InvalidArgument.
  static Result<std::unique_ptr<Directory>> open(const std::string& path, Use use);
  ~Directory();
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  const std::filesystem::path& path() const { return path_; }
  bool has_finished() const { return !finished_.cluster_id.empty(); }
  const Manifest& finished() const { return finished_; }  // the newest; empty if there is none
  const Generations& generations() const { return generations_; }
  // What is wrong with manifests, by their names, and the generations that are lost by that.
  const std::map<std::string, std::string>& damage() const { return damage_; }
  const GenerationNumbers& unreadable() const { return unreadable_; }
  std::uint64_t next_generation() const;
  bool has_unfinished() const;
  PartPaths paths(const std::string& keyspace, std::size_t number) const;

  Status begin() const;
  std::optional<Part> noted(const SavedKeyspace& keyspace, std::size_t number) const;
  // Removes the files of the part that was noted before, unless they are still needed.
  Status note(const SavedKeyspace& keyspace, std::size_t number, const Part& part) const;
  Status finish(const Manifest& manifest);
  // Gives the newest generation its own file, if that is missing.
  Status copy_manifest();
  // Fails if some generation may be sound, and is not known to be of this backup.
  Status check_removable() const;
  // Removes these generations, which include the unreadable ones, and those of their files that no
  // other one needs. It needs no free space.
  Status remove(const GenerationNumbers& numbers);
  // The files that are named like parts, and that neither a generation nor an unfinished backup
  // accounts for.
  Result<FileNames> strays() const;
  // Removes those of the files that are parts and that no generation needs.
  Status remove_unused(const FileNames& names) const;

 private:
  explicit Directory(const std::string& path) : path_(path) {}
  Status lock(Use use);
  Status load(Use use);
  void load_generations(const std::set<std::string>& names);
  Status take_newest(Manifest newest, Use use);
  FileNames added_files() const;
  FileNames unused_parts(FileNames names) const;
  Status remove_file(const std::string& name) const;
  Status sync() const;
  std::filesystem::path note_of(const SavedKeyspace& keyspace, std::size_t number) const;

  const std::filesystem::path path_;
  int descriptor_ = -1;
  Manifest finished_;
  bool needs_copy_ = false;
  Generations generations_;
  std::map<std::string, std::string> damage_;
  GenerationNumbers unreadable_;
  std::string doubt_;  // the error of an unreadable generation that may be sound
};

}  // namespace parley::cli::backup
