#include "tools/cli/backup/part_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/hash.h"
#include "base/replace_file.h"
#include "tools/cli/backup/file_stamp.h"

namespace parley::cli::backup {
namespace {

constexpr std::size_t kReadBytes = 64_KiB, kMaxRowBytes = 256_MiB;

}  // namespace

PartWriter::PartWriter(PartPaths paths, FileKind kind)
    : paths_(std::move(paths)),
      draft_(paths_.drafts / ("part-" + std::to_string(static_cast<int>(kind)))),
      saved_{kind} {}

PartWriter::~PartWriter() {
  if (file_) unlink(draft_.c_str());
}

Error PartWriter::failure() const {
  const std::string why = std::strerror(errno);
  return {ErrorCode::Internal, "cannot write " + draft_.string() + ": " + why};
}

Status PartWriter::add(ByteView line) {
  if (!file_) {
    unlink(draft_.c_str());
    file_.reset(std::fopen(draft_.c_str(), "wbxe"));
    if (!file_) return failure();
    if (saved_.kind != FileKind::Sums)
      gzip_ = std::make_unique<api::GzipWriter>(api::GzipWriter::Level::Fastest);
  }
  ++saved_.lines;
  saved_.bytes += line.size();
  saved_.checksum = hash64(line, saved_.checksum);
  return gzip_ ? write(gzip_->add(line)) : write(line);
}

Status PartWriter::write(ByteView bytes) {
  if (gzip_) saved_.gzip_bytes += bytes.size();
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size()) return Done{};
  return failure();
}

// The list is not synced: a line that is lost only leaves its file behind. Each name follows a line
// end, so that a torn one spoils no other.
bool PartWriter::note_as_added() const {
  if (access(paths_.of(saved_).c_str(), F_OK) == 0) return true;
  const OpenFile list(std::fopen((paths_.drafts / kAddedFilesName).c_str(), "abe"));
  return list && std::fprintf(list.get(), "\n%s", paths_.name(saved_).c_str()) > 0 &&
         std::fflush(list.get()) == 0;
}

Status PartWriter::keep(SavedFiles& files) {
  if (!file_) return Done{};
  if (Status ended = gzip_ ? write(gzip_->end()) : Done{}; !ended) return ended;
  if (std::fflush(file_.get()) != 0 || !note_as_added() ||
      !sync_and_rename(fileno(file_.get()), draft_, paths_.of(saved_)))
    return failure();
  file_.reset();
  saved_.stamp = stamp_of(paths_, saved_);
  files.push_back(saved_);
  return Done{};
}

PartReader::PartReader(const PartPaths& paths, const SavedFile& saved)
    : path_(paths.of(saved)), saved_(saved) {
  // A compressed file may have been written anew by another zlib, so its size proves nothing.
  if (saved.gzip_bytes != 0) gzip_ = std::make_unique<api::GzipReader>();
  std::error_code error;
  const std::uint64_t size = std::filesystem::file_size(path_, error);
  if (error == std::errc::no_such_file_or_directory) {
    fail("is missing");
  } else if (error) {
    fail("cannot be read: " + error.message());
  } else if (!gzip_ && size != saved.bytes) {
    fail(fmt::format("is {}: it has {} bytes, not {}",
                     size < saved.bytes ? "cut short" : "too long", size, saved.bytes));
  } else {
    file_.reset(std::fopen(path_.c_str(), "rbe"));
    if (!file_) fail(std::string("cannot be read: ") + std::strerror(errno));
  }
}

void PartReader::fail(const std::string& why) {
  if (status_) status_ = invalid(path_.string() + " " + why);
  file_.reset();
}

Bytes PartReader::read_file() {
  Bytes piece(kReadBytes, '\0');
  piece.resize(std::fread(piece.data(), 1, piece.size(), file_.get()));
  if (std::ferror(file_.get()) == 0) return piece;
  fail(std::string("cannot be read: ") + std::strerror(errno));
  return {};
}

Bytes PartReader::read_text() {
  if (!gzip_) return read_file();
  while (file_) {
    const bool has_ended = std::feof(file_.get()) != 0;
    if (has_ended) gzip_->end();
    auto text = gzip_->next();
    if (!text) {
      fail("is damaged or cut short");
    } else if (!text->empty() || has_ended) {
      return std::move(*text);
    } else {
      gzip_->add(read_file());
    }
  }
  return {};
}

ByteView PartReader::next_line() {
  for (std::size_t searched = at_; file_;) {
    if (const std::size_t end = buffer_.find('\n', searched); end != Bytes::npos) {
      const ByteView line = ByteView(buffer_).substr(at_, end + 1 - at_);
      at_ = end + 1;
      ++lines_;
      checksum_ = hash64(line, checksum_);
      return line;
    }
    buffer_.erase(0, std::exchange(at_, 0));
    searched = buffer_.size();
    buffer_ += read_text();
    if (searched > kMaxRowBytes) fail("is damaged: a line is too long");
    if (buffer_.size() == searched) file_.reset();
  }
  return {};
}

Status PartReader::finish() {
  while (file_) next_line();
  if (checksum_ != saved_.checksum || lines_ != saved_.lines)
    fail("is damaged: its checksum is wrong");
  return status_;
}

}  // namespace parley::cli::backup
