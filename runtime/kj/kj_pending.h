// A read or a write of a KJ stream that has to wait. Its promise owns it, and the stream points to
// it. Either may go first: a dropped promise clears that pointer, and a stream that is destroyed
// fails the promise.
#pragma once

#include <kj/async.h>
#include <kj/debug.h>

#include <cstddef>
#include <span>
#include <utility>

namespace parley::runtime {

class PendingRead {
 public:
  PendingRead(kj::PromiseFulfiller<size_t>& fulfiller, PendingRead*& pointer,
              std::span<char> buffer, std::size_t filled, std::size_t least)
      : fulfiller_(fulfiller), pointer_(&pointer), buffer_(buffer), filled_(filled), least_(least) {
    pointer = this;
  }
  KJ_DISALLOW_COPY(PendingRead);
  ~PendingRead() { leave(); }

  std::span<char> room() const { return buffer_.subspan(filled_); }
  void add(std::size_t bytes) {
    filled_ += bytes;
    if (filled_ >= least_) finish(nullptr);
  }
  // At the end of the stream: what there is, or why it failed.
  void finish(kj::Maybe<kj::Exception> failure) {
    leave();
    KJ_IF_MAYBE (why, failure) {
      fulfiller_.reject(kj::mv(*why));
    } else {
      fulfiller_.fulfill(kj::cp(filled_));
    }
  }
  void abandon() { finish(KJ_EXCEPTION(DISCONNECTED, "stream destroyed while reading")); }

 private:
  void leave() {
    if (pointer_ != nullptr) *std::exchange(pointer_, nullptr) = nullptr;
  }
  kj::PromiseFulfiller<size_t>& fulfiller_;
  PendingRead** pointer_;
  std::span<char> buffer_;
  std::size_t filled_, least_;
};

// It waits until less is unsent; its bytes are in the Connection already.
class PendingWrite {
 public:
  PendingWrite(kj::PromiseFulfiller<void>& fulfiller, PendingWrite*& pointer)
      : fulfiller_(fulfiller), pointer_(&pointer) {
    pointer = this;
  }
  KJ_DISALLOW_COPY(PendingWrite);
  ~PendingWrite() { leave(); }

  void finish(kj::Maybe<kj::Exception> failure) {
    leave();
    KJ_IF_MAYBE (why, failure) {
      fulfiller_.reject(kj::mv(*why));
    } else {
      fulfiller_.fulfill();
    }
  }
  void abandon() { finish(KJ_EXCEPTION(DISCONNECTED, "stream destroyed while writing")); }

 private:
  void leave() {
    if (pointer_ != nullptr) *std::exchange(pointer_, nullptr) = nullptr;
  }
  kj::PromiseFulfiller<void>& fulfiller_;
  PendingWrite** pointer_;
};

}  // namespace parley::runtime
