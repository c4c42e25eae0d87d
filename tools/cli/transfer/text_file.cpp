#include "tools/cli/transfer/text_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace parley::cli {
namespace {

constexpr std::size_t kPieceBytes = 65536;

}  // namespace

Result<std::unique_ptr<TextFile>> TextFile::open(const std::string& name,
                                                 const api::ImportOptions& options) {
  std::FILE* file = name == "-" ? stdin : std::fopen(name.c_str(), "rb");
  if (file == nullptr) {
    return Error{ErrorCode::InvalidArgument, "cannot read " + name + ": " + std::strerror(errno)};
  }
  std::unique_ptr<TextFile> opened(new TextFile(name, file, options));
  if (const Status sound = opened->check_gzip(); !sound)
    return invalid(name + ": " + sound.error().message);
  return opened;
}

TextFile::TextFile(std::string name, std::FILE* file, const api::ImportOptions& options)
    : name_(std::move(name)), file_(file), decoder_(options) {
  struct stat about {};
  if (fstat(fileno(file), &about) == 0 && S_ISREG(about.st_mode)) {
    size_ = static_cast<std::uint64_t>(about.st_size);
  }
}

TextFile::~TextFile() {
  if (file_ != stdin) std::fclose(file_);
}

Result<Bytes> TextFile::read_some() {
  Bytes piece(kPieceBytes, '\0');
  errno = 0;
  piece.resize(std::fread(piece.data(), 1, piece.size(), file_));
  if (std::ferror(file_) != 0) {
    return Error{ErrorCode::InvalidArgument, "cannot read " + name_ + ": " + std::strerror(errno)};
  }
  ended_ = piece.size() < kPieceBytes;
  read_ += piece.size();
  return piece;
}

double TextFile::share() const {
  return size_ == 0 ? -1 : static_cast<double>(read_) / static_cast<double>(size_);
}

// The checksum of gzip comes last, when damaged rows would have been written already. So a file is
// unpacked once beforehand. A pipe does not allow that.
Status TextFile::check_gzip() {
  if (size_ == 0) return Done{};
  api::GzipReader gzip;
  Bytes piece(kPieceBytes, '\0');
  const off_t first = ftello(file_);
  for (off_t at = first;;) {
    const ssize_t got = pread(fileno(file_), piece.data(), piece.size(), at);
    if (got < 0) return invalid(std::strerror(errno));
    if (at == first && !api::is_gzip(piece)) return Done{};
    at += got;
    gzip.add({piece.data(), static_cast<std::size_t>(got)});
    if (got == 0) gzip.end();
    auto text = gzip.next();
    while (text && !text->empty()) text = gzip.next();
    if (!text) return text.error();
    if (got == 0) return Done{};
  }
}

Result<Bytes> TextFile::read(std::size_t least) {
  Bytes out;
  while (out.size() < least) {
    const auto text = decoder_.next();
    if (!text) return invalid(name_ + ": " + text.error().message);
    out += *text;
    if (!text->empty()) continue;
    if (ended_) break;
    auto piece = read_some();
    if (!piece) return piece;
    decoder_.add(*piece, ended_);
  }
  return out;
}

}  // namespace parley::cli
