// ReadBuffer: what a KjStream has received. The front is its reader's, then may come a gap of what
// was dropped, and the rest was not looked at.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::runtime {

class ReadBuffer {
 public:
  static constexpr std::size_t kKeptBytes = 64_KiB;

  // The memory that it takes; 0 while that is no more than an idle one may keep.
  std::size_t extra_bytes() const { return bytes_.capacity() > kKeptBytes ? bytes_.capacity() : 0; }
  // Frees spare room, and returns the memory that it takes then.
  std::size_t trim() {
    bytes_.shrink_to_fit();
    return bytes_.size();
  }
  // Where new bytes go.
  Bytes& tail() { return bytes_; }
  ByteView unseen() const { return ByteView(bytes_).substr(seen_); }
  // The next unseen bytes are the reader's, or nobody's.
  void give(std::size_t size) {
    if (given_ < seen_) std::memmove(bytes_.data() + given_, bytes_.data() + seen_, size);
    given_ += size;
    seen_ += size;
  }
  void drop(std::size_t size) {
    seen_ += size;
    tidy();
  }

  // What the reader may take.
  std::size_t size() const { return given_ - begin_; }
  std::size_t take(void* to, std::size_t most) {
    const std::size_t n = std::min(most, size());
    if (n == 0) return 0;
    std::memcpy(to, bytes_.data() + begin_, n);
    begin_ += n;
    tidy();
    return n;
  }
  void clear() {
    begin_ = given_ = seen_ = 0;
    if (bytes_.capacity() > kKeptBytes) {
      Bytes().swap(bytes_);  // an idle connection keeps no large buffer
    } else {
      bytes_.clear();
    }
  }

 private:
  // What is taken or dropped goes without moving the rest, but for once in a while.
  void tidy() {
    if (begin_ == given_) begin_ = given_ = seen_;
    if (begin_ == bytes_.size()) return clear();
    const std::size_t gap = seen_ - given_;
    if (begin_ + gap <= 64_KiB || begin_ + gap <= bytes_.size() / 2) return;
    const std::size_t gone = begin_ / 8 * 8;  // messages stay aligned
    bytes_.erase(given_, gap).erase(0, gone);
    if (bytes_.size() < bytes_.capacity() / 4) bytes_.shrink_to_fit();
    begin_ -= gone;
    seen_ = given_ -= gone;
  }

  Bytes bytes_;
  std::size_t begin_ = 0, given_ = 0, seen_ = 0;
};

}  // namespace parley::runtime
