// How much company a batch waits for, and how long.
//
// Those whom the last batches answered come again, together with those that queued meanwhile. So
// the company to expect is the most requesters that were active lately. The last batch alone would
// be no measure: batches would shrink without end. A lone requester is never made to wait.
//
// Requesters come again later when the processors are busy. A fixed wait would then end before they
// are back, and make more and smaller batches just when there is no time for them. Busy processors
// show in the lag of the answers: the time until the loop takes them up. So the wait grows with
// that lag. It costs little then, since requesters would otherwise wait for a processor.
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
  // A stall says little about the next turn. So one lag adds at most half of `most` to the wait.
  void answered_after(Duration lag) { lag_ += (std::min(lag, most_ / 4) - lag_) / 8; }

  // Seven eighths of many are enough. Half of few: two or three never wait for each other.
  std::size_t company() const { return active_ < kMany ? active_ / 2 : active_ - active_ / 8; }
  Duration wait_most() const {
    if (in_flight_ <= 1) return Duration{0};
    return std::min(most_, std::max(kWaitWhenIdle, kLags * lag_));
  }

 private:
  static constexpr std::size_t kMany = 8;
  static constexpr Duration kWaitWhenIdle = 2ms;
  // A requester meets such a lag at each of several loops and threads before it is back.
  static constexpr int kLags = 16;

  Duration most_;
  Duration lag_{0};            // a moving mean
  std::size_t in_flight_ = 0;  // requesters seen around the last batch
  std::size_t active_ = 0;     // the most of these lately: falls by a sixteenth a batch
};

}  // namespace parley::storage
