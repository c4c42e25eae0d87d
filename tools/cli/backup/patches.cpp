#include "tools/cli/backup/patches.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "api/rows/json_rows.h"

namespace parley::cli::backup {

std::size_t files_to_keep(const SavedFiles& files, std::uint64_t live_lines,
                          std::uint64_t new_bytes) {
  std::size_t kept = files.size();
  std::uint64_t newer = new_bytes, lines = 0;
  for (std::size_t i = files.size(); i-- > 0;) {
    if (files[i].bytes <= std::max(2 * newer, kSmallFileBytes)) kept = i;
    newer += files[i].bytes;
    lines += files[i].lines;
  }
  return 2 * lines >= 3 * live_lines ? 0 : kept;
}

std::uint64_t line_bytes(const SavedFiles& files) {
  std::uint64_t bytes = 0, lines = 0;
  for (const SavedFile& file : files) {
    bytes += file.bytes;
    lines += file.lines;
  }
  return bytes / std::max<std::uint64_t>(lines, 1);
}

PatchReader::PatchReader(const PartPaths& paths, std::span<const SavedFile> files) {
  if (files.empty()) return;
  newest_ = std::make_unique<PartReader>(paths, files.back());
  if (files.back().kind == FileKind::Patch)
    older_ = std::make_unique<PatchReader>(paths, files.first(files.size() - 1));
}

PatchReader::Piece PatchReader::next(std::uint64_t max_rows) {
  const Piece piece = newest_ ? next_in_file(max_rows)
                              : Piece{{}, position_, std::min(max_rows, UINT64_MAX - position_)};
  position_ += piece.count;
  return piece;
}

PatchReader::Piece PatchReader::next_in_file(std::uint64_t max_rows) {
  if (left_in_range_ == 0) {
    const ByteView line = newest_->next_line();
    if (line.empty()) return {};
    if (line.front() != '[') return {line, 0, 1};
    if (!begin_range(line)) left_in_range_ = 0;
  }
  const Piece piece =
      left_in_range_ > 0 ? older_->next(std::min(max_rows, left_in_range_)) : Piece{};
  if (piece.count == 0) newest_->reject_line();
  left_in_range_ -= piece.count;
  return piece;
}

// The line's end stops both numbers.
bool PatchReader::begin_range(ByteView line) {
  const char* end = line.data() + line.size();
  std::uint64_t first = 0;
  const char* comma = std::from_chars(line.data() + 1, end, first).ptr;
  return *comma == ',' && *std::from_chars(comma + 1, end, left_in_range_).ptr == ']' && older_ &&
         older_->skip_to(first);
}

bool PatchReader::skip_to(std::uint64_t row) {
  while (position_ < row) {
    if (next(row - position_).count == 0) return false;
  }
  return position_ == row;
}

// The older files come first, since their damage makes the ranges of a sound patch fail too.
Status PatchReader::finish() {
  if (Status sound = older_ ? older_->finish() : Done{}; !sound) return sound;
  return newest_ ? newest_->finish() : Done{};
}

Status PatchReader::read_rows(const std::function<Status(api::Row)>& take) {
  const auto rows = api::read_json_rows("", {});
  if (!rows) return rows.error();
  for (bool has_ended = false; !has_ended;) {
    const Piece piece = next();
    has_ended = piece.count == 0;
    if (has_ended) (*rows)->end();
    (*rows)->add(piece.row);
    while (auto row = (*rows)->next()) {
      if (!row->wrong.empty()) {
        newest_->reject_line();
        return finish();
      }
      if (Status taken = take(std::move(*row)); !taken) return taken;
    }
  }
  return finish();
}

PatchWriter::PatchWriter(const PartPaths& paths, FileKind kind, SavedFiles earlier,
                         std::size_t kept)
    : earlier_(std::move(earlier)),
      kept_(kept),
      in_(paths, std::span(earlier_).subspan(kept)),
      out_(paths, kind) {}

Status PatchWriter::keep(std::uint64_t rows) {
  for (const std::uint64_t end = position_ + rows; position_ < end;) {
    has_read_ = true;
    const auto piece = in_.skip_to(position_) ? in_.next(end - position_) : PatchReader::Piece{};
    if (piece.count == 0) {
      const Status sound = in_.finish();
      return sound ? invalid("the files have fewer rows than their manifest: say --full")
                   : sound.error();
    }
    position_ += piece.count;
    if (piece.row.empty() && piece.first == range_.first + range_.count) {
      range_.count += piece.count;
      continue;
    }
    if (Status written = write_range(); !written) return written;
    if (piece.row.empty()) {
      range_ = piece;
    } else if (Status added = out_.add(piece.row); !added) {
      return added;
    }
  }
  return Done{};
}

void PatchWriter::drop(std::uint64_t rows) {
  position_ += rows;
  has_changed_ = has_changed_ || rows > 0;
}

Status PatchWriter::add(ByteView row) {
  has_changed_ = true;
  if (Status written = write_range(); !written) return written;
  return out_.add(row);
}

Status PatchWriter::write_range() {
  if (range_.count == 0) return Done{};
  const auto range = std::exchange(range_, {});
  out_.saved().kind = FileKind::Patch;
  return out_.add(fmt::format("[{},{}]\n", range.first, range.count));
}

Status PatchWriter::finish(SavedFiles& files) {
  files = earlier_;
  if (!has_changed_ && kept_ == earlier_.size()) return Done{};
  Status done = write_range();
  if (done && has_read_) done = in_.finish();
  if (!done) return done;
  files.resize(out_.saved().kind == FileKind::Patch ? kept_ : 0);
  return out_.keep(files);
}

}  // namespace parley::cli::backup
