// ReaderProgress: whether Cap'n Proto has dispatched the calls that a door has left to it, and
// whether the next call should wait for that. Pure.
//
// Calls begin in the order in which they came. So while the library is behind, the door must leave
// it even the calls that it could keep. These keep the library behind in turn, and a busy
// connection would never return to the door. Therefore a pipeline waits for the library. It stops
// waiting if other connections keep KJ so busy that there is no telling when the library is done.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/units.h"

namespace parley::runtime {

struct KjActivity {
  bool is_idle = true;       // no event is ready
  std::uint64_t pauses = 0;  // how often it has run out of events
};

class ReaderProgress {
 public:
  // Fewer waiting messages are no pipeline, and gain too little by a wait.
  static constexpr std::uint64_t kPipelineLeast = 8;
  static constexpr Duration kWaitMost = 20ms;

  void left_call() { is_behind_ = true; }
  void took_bytes(KjActivity kj, Instant now) {
    // Only a pause of KJ allows a new wait. Otherwise each call would wait for kWaitMost.
    if (kj.pauses != pauses_) took_at_ = now;
    pauses_ = kj.pauses;
  }

  bool is_behind() const { return is_behind_; }
  // The library has dispatched all that it took once KJ has had nothing left to do.
  void look(std::size_t bytes_not_taken, KjActivity kj) {
    if (bytes_not_taken == 0 && (kj.is_idle || kj.pauses != pauses_)) is_behind_ = false;
  }
  bool may_wait(Instant now) const { return now - took_at_ < kWaitMost; }
  bool is_worth_waiting(std::uint64_t messages, Instant now) const {
    return messages >= kPipelineLeast && may_wait(now);
  }

 private:
  bool is_behind_ = false;
  std::uint64_t pauses_ = 0;  // when it took bytes last
  Instant took_at_{};
};

}  // namespace parley::runtime
