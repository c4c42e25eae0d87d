// SQLite writes each frame of its log in two calls, a header and a page, and a call costs more than
// the copying of its bytes. LogFrames gathers the frames of a transaction for one call.
//
// Only what is sure to be followed by more of its transaction is held back: a new header, and the
// page of a frame that is no commit. So a commit is in the file when SQLite takes it to be. A
// decider. The layout is that of section 4.1 of SQLite's file format.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::storage {

class LogFrames {
 public:
  static constexpr std::size_t kBytesMost =
      120_KiB;  // SQLite's files take less than 128 KiB a call

  explicit LogFrames(std::size_t page_bytes) : page_bytes_(page_bytes) {}

  // False: what is held has to be written first.
  bool continues(std::int64_t offset) const {
    return bytes_.empty() || offset == offset_ + static_cast<std::int64_t>(bytes_.size());
  }
  // A header that SQLite has just read is written again by itself, to mend its checksum.
  void note_read(std::int64_t offset) { read_at_ = offset; }
  // Of a write that continues. True: it is held back. False: all that is held is to be written now.
  bool hold(std::int64_t offset, ByteView data) {
    const bool is_header =
        data.size() == kHeaderBytes && offset >= kFirstFrame && offset != read_at_ &&
        static_cast<std::size_t>(offset - kFirstFrame) % (kHeaderBytes + page_bytes_) == 0;
    const bool is_inner_page = ends_in_inner_header_ && data.size() == page_bytes_;
    read_at_ = -1;
    if (bytes_.empty()) offset_ = offset;
    bytes_.append(data);
    // A commit's header has the size of the database, where others have 0.
    ends_in_inner_header_ = is_header && data.substr(4, 4) == ByteView("\0\0\0\0", 4);
    return is_header || (is_inner_page && bytes_.size() + kHeaderBytes + page_bytes_ <= kBytesMost);
  }

  std::int64_t offset() const { return offset_; }
  ByteView bytes() const { return bytes_; }
  void clear() {
    bytes_.clear();
    ends_in_inner_header_ = false;
  }

 private:
  static constexpr std::int64_t kFirstFrame = 32;
  static constexpr std::size_t kHeaderBytes = 24;

  const std::size_t page_bytes_;
  std::int64_t offset_ = 0, read_at_ = -1;
  Bytes bytes_;
  bool ends_in_inner_header_ = false;
};

}  // namespace parley::storage
