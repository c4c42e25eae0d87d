// The file of one part of a backup, written and read a line at a time.
#pragma once

#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>

#include "api/rows/gzip.h"
#include "api/rows/rows.h"
#include "tools/cli/backup/manifest.h"

namespace parley::cli::backup {

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using OpenFile = std::unique_ptr<std::FILE, CloseFile>;

class PartWriter {
 public:
  // The lines go to `draft`, which is removed unless it is kept.
  explicit PartWriter(std::filesystem::path draft) : draft_(std::move(draft)) {}
  ~PartWriter();

  // With its line end. `slot` counts within the part, and never goes down.
  Status add(std::size_t slot, ByteView line);
  Part& part() { return part_; }
  // Comes after the last line, and completes part().
  Status end();
  // Syncs the file, and gives it this name. The caller syncs the directory.
  Status keep(const std::filesystem::path& path);

 private:
  Error failure() const;
  Status write(ByteView compressed);

  const std::filesystem::path draft_;
  OpenFile file_;
  api::GzipWriter gzip_{api::GzipWriter::Level::Fastest};
  Part part_;
};

// All errors are InvalidArgument, and name the file.
class PartReader {
 public:
  PartReader(std::filesystem::path path, const Part& part);

  // With its line end, and valid until the next call. Empty: there is no more, or it has failed.
  ByteView next_line();
  // Reads the rest, and says whether all lines were those of the part.
  Status finish();
  // The same, and gives `take` each row until it fails.
  Status read_rows(const std::function<Status(api::Row)>& take);

 private:
  void fail(const std::string& why);
  // Both give nothing at the end, and after a failure.
  Bytes read_file();
  Bytes read_text();

  const std::filesystem::path path_;
  const Part& part_;
  OpenFile file_;
  std::unique_ptr<api::GzipReader> gzip_;
  Bytes buffer_;
  std::size_t at_ = 0;
  std::uint64_t lines_ = 0, checksum_ = 0;
  Status status_ = Done{};
};

}  // namespace parley::cli::backup
