// How much company a batch waits for, and how long.
//
// Requesters that have got their answers send again. So a batch expects as many requests as were
// under way lately, at the peak. The last batch alone would be no measure: batches would shrink
// without end. A lone request is not made to wait, nor is the first one after a pause.
//
// Requesters take longer to send again when the processors are busy. A fixed wait would then end
// too early, and make more and smaller batches just when there is no time for them. Busy processors
// show in the lag of the answers: the time until the loop takes them up. So the wait grows with
// that lag, but only after a batch of many. A few requesters would wait in vain for the peak that
// some bulk work has left.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/units.h"

namespace parley::storage {

class Gathering {
 public:
  // No batch waits longer than `most`; 0: none waits.
  explicit Gathering(Duration most) : most_(most) {}

  void ran(std::size_t finished, std::size_t waiting) {
    in_flight_ = finished + waiting;
    active_ = std::max(in_flight_, active_ - (active_ + 15) / 16);
  }
  // No request has come for as long as `most`.
  void paused() { in_flight_ = 0; }
  void answered_after(Duration lag) {
    const Duration counted = std::min(lag, most_ / 4);  // one stall must not decide the mean
    lag_ += (counted - lag_) / 8;
  }

  // Seven eighths of a large peak. Half of a small one, so that two or three requesters do not wait
  // for each other.
  std::size_t company() const { return active_ < kMany ? active_ / 2 : active_ - active_ / 8; }
  Duration wait_most() const {
    if (in_flight_ <= 1) return Duration{0};
    const Duration for_lag = in_flight_ < kMany ? Duration{0} : kLags * lag_;
    return std::min(most_, std::max(kShortWait, for_lag));
  }

 private:
  static constexpr std::size_t kMany = 8;
  static constexpr Duration kShortWait = 2ms;
  // A requester meets such a lag at each of several loops and threads before it is back.
  static constexpr int kLags = 16;

  Duration most_;
  Duration lag_{0};            // a moving mean
  std::size_t in_flight_ = 0;  // requests seen around the last batch
  std::size_t active_ = 0;     // the most of these lately: falls by a sixteenth a batch
};

}  // namespace parley::storage
