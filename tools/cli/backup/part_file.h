// One file of a part of a backup, written and read a line at a time.
#pragma once

#include <cstdio>
#include <filesystem>
#include <memory>

#include "api/rows/gzip.h"
#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using OpenFile = std::unique_ptr<std::FILE, CloseFile>;

// A file with no more bytes in its lines costs less to check or to write anew than to keep track
// of.
inline constexpr std::uint64_t kSmallFileBytes = 64_KiB;

// This file among the drafts has a line for each file that the unfinished backup has added.
inline constexpr const char* kAddedFilesName = "added";

// Where the files of one part are.
struct PartPaths {
  std::filesystem::path directory, drafts;
  std::string keyspace;
  std::size_t number = 0;

  std::string name(const SavedFile& file) const { return part_name(keyspace, number, file); }
  std::filesystem::path of(const SavedFile& file) const { return directory / name(file); }
};

class PartWriter {
 public:
  // The lines go to a draft, which is removed unless it is kept. Each kind has one at a time.
  PartWriter(PartPaths paths, FileKind kind);
  ~PartWriter();

  Status add(ByteView line);  // with its line end
  SavedFile& saved() { return saved_; }
  // Unless there were no lines: syncs the file, names it, and appends it to `files`. The caller
  // syncs the directory.
  Status keep(SavedFiles& files);

 private:
  Error failure() const;
  Status write(ByteView bytes);
  bool note_as_added() const;

  const PartPaths paths_;
  const std::filesystem::path draft_;
  OpenFile file_;
  std::unique_ptr<api::GzipWriter> gzip_;
  SavedFile saved_;
};

// All errors are InvalidArgument, and name the file.
class PartReader {
 public:
  PartReader(const PartPaths& paths, const SavedFile& saved);

  // With its line end, and valid until the next call. Empty: there is no more, or it has failed.
  ByteView next_line();
  // Reads the rest, and says whether all lines were as they were saved.
  Status finish();
  // Fails because the last line makes no sense.
  void reject_line() { fail("is damaged in line " + std::to_string(lines_)); }

 private:
  void fail(const std::string& why);
  // Both give nothing at the end, and after a failure.
  Bytes read_file();
  Bytes read_text();

  const std::filesystem::path path_;
  const SavedFile saved_;
  OpenFile file_;
  std::unique_ptr<api::GzipReader> gzip_;
  Bytes buffer_;
  std::size_t at_ = 0;
  std::uint64_t lines_ = 0, checksum_ = 0;
  Status status_ = Done{};
};

}  // namespace parley::cli::backup
