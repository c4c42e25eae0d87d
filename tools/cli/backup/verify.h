// Checks the files of a backup, and says what it holds.
#pragma once

#include <span>
#include <string>

#include "tools/cli/backup/directory.h"
#include "tools/cli/print/output.h"

namespace parley::cli::backup {

// Reads every row, and names each damaged file on standard error. It checks no file twice.
class FileCheck {
 public:
  explicit FileCheck(const Directory& directory) : directory_(directory) {}

  // Returns how many of its keys are in damaged files.
  std::uint64_t check(const Manifest& manifest);
  // In the damaged files that were found so far.
  std::uint64_t lost_fences() const { return lost_fences_; }
  // Also checks the files of sums, which no restore needs.
  void check_manifests();
  // Those behind the last damaged one. Rows of older ones may have been replaced or deleted.
  std::span<const SavedFile> usable(const PartPaths& paths, const SavedFiles& files) const;
  const std::set<std::string>& damaged() const { return damaged_; }
  ExitCode fail_with(const CommandLine& line, const std::string& advice) const;

 private:
  std::uint64_t lost_rows(const PartPaths& paths, const SavedFiles& files,
                          std::uint64_t rows) const;
  void report(const PartPaths& paths, const SavedFile& file, const std::string& why);

  const Directory& directory_;
  std::set<std::string> read_, damaged_;
  std::uint64_t lost_fences_ = 0;
};

// Of the keyspaces that could not be read.
std::vector<std::string> unread_names(const Manifest& manifest);
std::vector<std::string> unread_notes(const Manifest& manifest);

// "1200 keys of 2 keyspaces (1.2 MiB)"
std::string summary_text(const Manifest& manifest);
Json summary_json(const Manifest& manifest);

}  // namespace parley::cli::backup
