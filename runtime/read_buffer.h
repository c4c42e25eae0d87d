// ReadBuffer: what a KjStream has received. The front is its reader's; the rest was not looked at.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::runtime {

class ReadBuffer {
 public:
  // Where new bytes go.
  Bytes& tail() { return bytes_; }
  ByteView unseen() const { return ByteView(bytes_).substr(seen_); }
  // The next unseen bytes are the reader's, or nobody's.
  void give(std::size_t size) { seen_ += size; }
  void drop(std::size_t size) {
    // The gap is closed from the side where less has to be moved.
    if (seen_ - begin_ > bytes_.size() - seen_) {
      bytes_.erase(seen_, size);
      return;
    }
    std::memmove(bytes_.data() + begin_ + size, bytes_.data() + begin_, seen_ - begin_);
    begin_ += size;
    seen_ += size;
    tidy();
  }

  // What the reader may take.
  std::size_t size() const { return seen_ - begin_; }
  std::size_t take(void* to, std::size_t most) {
    const std::size_t n = std::min(most, size());
    if (n == 0) return 0;
    std::memcpy(to, bytes_.data() + begin_, n);
    begin_ += n;
    tidy();
    return n;
  }
  void clear() {
    begin_ = seen_ = 0;
    if (bytes_.capacity() > 256_KiB) {
      Bytes().swap(bytes_);  // an idle connection keeps no large buffer
    } else {
      bytes_.clear();
    }
  }

 private:
  // The front is consumed without moving the rest, but for once in a while.
  void tidy() {
    if (begin_ == bytes_.size()) return clear();
    if (begin_ <= 64_KiB || begin_ <= bytes_.size() / 2) return;
    const std::size_t gone = begin_ / 8 * 8;  // messages stay aligned
    bytes_.erase(0, gone);
    begin_ -= gone;
    seen_ -= gone;
  }

  Bytes bytes_;
  std::size_t begin_ = 0, seen_ = 0;
};

}  // namespace parley::runtime
