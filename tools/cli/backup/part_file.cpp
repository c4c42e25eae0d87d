#include "tools/cli/backup/part_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "api/rows/json_rows.h"
#include "base/hash.h"
#include "base/replace_file.h"

namespace parley::cli::backup {
namespace {

constexpr std::size_t kReadBytes = 64_KiB, kMaxRowBytes = 256_MiB;

}  // namespace

PartWriter::~PartWriter() {
  if (file_) unlink(draft_.c_str());
}

Error PartWriter::failure() const {
  const std::string why = std::strerror(errno);
  return {ErrorCode::Internal, "cannot write " + draft_.string() + ": " + why};
}

Status PartWriter::add(std::size_t slot, ByteView line) {
  if (!file_) {
    unlink(draft_.c_str());
    file_.reset(std::fopen(draft_.c_str(), "wbxe"));
  }
  if (!file_) return failure();
  ++part_.slots[slot].keys;
  part_.bytes += line.size();
  part_.checksum = hash64(line, part_.checksum);
  return write(gzip_.add(line));
}

Status PartWriter::write(ByteView compressed) {
  part_.gzip_bytes += compressed.size();
  if (std::fwrite(compressed.data(), 1, compressed.size(), file_.get()) == compressed.size())
    return Done{};
  return failure();
}

Status PartWriter::end() { return file_ ? write(gzip_.end()) : Done{}; }

Status PartWriter::keep(const std::filesystem::path& path) {
  if (!file_) return Done{};
  if (std::fflush(file_.get()) != 0 || !sync_and_rename(fileno(file_.get()), draft_, path))
    return failure();
  file_.reset();
  return Done{};
}

PartReader::PartReader(std::filesystem::path path, const Part& part)
    : path_(std::move(path)), part_(part) {
  if (part.bytes == 0) return;
  // A compressed file may have been written anew by another zlib, so its size proves nothing.
  if (part.gzip_bytes != 0) gzip_ = std::make_unique<api::GzipReader>();
  std::error_code error;
  const std::uint64_t size = std::filesystem::file_size(path_, error);
  if (error == std::errc::no_such_file_or_directory) {
    fail("is missing");
  } else if (error) {
    fail("cannot be read: " + error.message());
  } else if (!gzip_ && size != part.bytes) {
    fail(fmt::format("is {}: it has {} bytes, not {}", size < part.bytes ? "cut short" : "too long",
                     size, part.bytes));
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
  if (checksum_ != part_.checksum || lines_ != part_.keys())
    fail("is damaged: its checksum is wrong");
  return status_;
}

Status PartReader::read_rows(const std::function<Status(api::Row)>& take) {
  const auto rows = api::read_json_rows("", {});
  if (!rows) return rows.error();
  for (ByteView line = next_line(); !line.empty(); line = next_line()) {
    (*rows)->add(line);
    while (auto row = (*rows)->next()) {
      if (!row->wrong.empty()) {
        fail("is damaged in line " + std::to_string(row->line));
      } else if (Status taken = take(std::move(*row)); !taken) {
        return taken;
      }
    }
  }
  return finish();
}

}  // namespace parley::cli::backup
