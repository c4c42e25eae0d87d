// The directory of a backup. manifest.json is replaced last, and only then are the files of the
// backup before it removed. Until then parley-unfinished/ has a note of each part that is done.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

// Errors Internal. The file gets its name when all of it is on disk.
Status write_whole(const std::filesystem::path& path, ByteView text);
// For manifests and notes. Errors InvalidArgument.
Result<std::string> read_whole(const std::filesystem::path& path);

class Directory {
 public:
  enum class Use : std::uint8_t { Read, Write };
  // Locks it. To be read it needs a finished backup. To be written it may also be new, empty, or
  // hold an unfinished one. Errors InvalidArgument.
  static Result<std::unique_ptr<Directory>> open(const std::string& path, Use use);
  ~Directory();
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  const std::filesystem::path& path() const { return path_; }
  bool has_finished() const { return !finished_.cluster_id.empty(); }
  const Manifest& finished() const { return finished_; }  // empty if there is none
  bool has_unfinished() const;
  std::filesystem::path file_of(const std::string& keyspace, std::size_t number,
                                const Part& part) const;

  Status begin() const;
  std::filesystem::path draft() const;
  std::optional<Part> noted(const SavedKeyspace& keyspace, std::size_t number) const;
  // Removes the file of the part that was noted before, unless the finished backup needs it.
  Status note(const SavedKeyspace& keyspace, std::size_t number, const Part& part) const;
  Status finish(const Manifest& manifest) const;

 private:
  explicit Directory(const std::string& path) : path_(path) {}
  Status lock(Use use);
  Status load(Use use);
  std::filesystem::path note_of(const SavedKeyspace& keyspace, std::size_t number) const;

  const std::filesystem::path path_;
  int descriptor_ = -1;
  Manifest finished_;
};

}  // namespace parley::cli::backup
