// The rows of a part as a file and its patches, so that a few changes need not write all rows anew.
//
// The rule. A patch lists the rows of the part in order. Each line is a row, or `[FIRST,COUNT]`,
// which stands for rows of the part as it was before, counted from 0. These ranges only go forward.
// Slots and intervals know how many rows they have, so writing a patch needs no older file. But a
// file stays only while it is over twice as large as all newer ones together; otherwise they are
// merged into the new one. So the files are few, and each row is rewritten only a few times.
#pragma once

#include <functional>
#include <span>

#include "api/rows/rows.h"
#include "tools/cli/backup/part_file.h"

namespace parley::cli::backup {

// How many of the oldest files stay if about `new_bytes` are added. None does once a third of all
// lines are no longer among the `live_lines`.
std::size_t files_to_keep(const SavedFiles& files, std::uint64_t live_lines,
                          std::uint64_t new_bytes);
// Of a line in these files, on average.
std::uint64_t line_bytes(const SavedFiles& files);

// Reads some neighbouring files of a part as if they were one. Errors as of PartReader.
class PatchReader {
 public:
  // One row, or else a range of rows from before these files.
  struct Piece {
    ByteView row = {};  // valid until the next call
    std::uint64_t first = 0;
    std::uint64_t count = 0;  // 0: there is no more, or it has failed
  };
  PatchReader(const PartPaths& paths, std::span<const SavedFile> files);

  Piece next(std::uint64_t max_rows = UINT64_MAX);
  // False: that row is not ahead.
  bool skip_to(std::uint64_t row);
  // Reads the rest, and says whether all files were sound.
  Status finish();
  // The same, and gives `take` each row that these files hold until it fails.
  Status read_rows(const std::function<Status(api::Row)>& take);

 private:
  Piece next_in_file(std::uint64_t max_rows);
  bool begin_range(ByteView line);

  std::unique_ptr<PartReader> newest_;  // null: there are no files, so all rows are from before
  std::unique_ptr<PatchReader> older_;
  std::uint64_t position_ = 0, left_in_range_ = 0;
};

// Edits the rows of a part from the first to the last. InvalidArgument: a file that is merged is
// damaged. Internal: the new one cannot be written.
class PatchWriter {
 public:
  // `kind` is that of the oldest file, and the oldest `kept` are not merged.
  PatchWriter(const PartPaths& paths, FileKind kind, SavedFiles earlier, std::size_t kept);

  Status keep(std::uint64_t rows);
  void drop(std::uint64_t rows);
  Status add(ByteView row);
  // Comes when each earlier row is kept or dropped.
  Status finish(SavedFiles& files);

 private:
  Status write_range();

  const SavedFiles earlier_;
  const std::size_t kept_;
  PatchReader in_;
  PartWriter out_;
  std::uint64_t position_ = 0;  // in the earlier rows
  PatchReader::Piece range_;    // not written yet, since it may grow
  bool has_changed_ = false, has_read_ = false;
};

}  // namespace parley::cli::backup
