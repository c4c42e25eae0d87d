// How large the messages of repair to another data centre are, and how many are under way. Pure.
#pragma once

#include <algorithm>
#include <cstddef>

#include "repair/options.h"

namespace parley::repair {

// The window doubles with each round trip until calls take long. So a link or a peer that is slower
// than repair.max_wan_rate gets a short queue, and no timeouts.
class WanWindow {
 public:
  static constexpr std::size_t kMaxCalls = 32;

  std::size_t calls() const { return calls_; }
  // `bytes`: of the sets that the call has moved.
  void answered(Duration took, std::size_t bytes) {
    const std::size_t fitting = std::clamp<std::size_t>(kMaxBytes / (bytes + 1), 1, kMaxCalls);
    calls_ = std::clamp<std::size_t>(took < kSlowCall ? calls_ + 1 : calls_ - 1, 1, fitting);
  }

 private:
  static constexpr Duration kSlowCall = 500ms;
  static constexpr std::size_t kMaxBytes = 32_MiB;

  std::size_t calls_ = 8;
};

// A full window holds a quarter of a second at the highest rate.
inline std::size_t wan_batch_bytes(const RepairOptions& options) {
  return std::clamp<std::size_t>(options.max_wan_rate() / 4 / WanWindow::kMaxCalls, 4_KiB, 1_MiB);
}

// One listing at a time has to keep a window of fetches busy.
inline std::size_t wan_list_keys(const RepairOptions& options) {
  return std::min<std::size_t>(8 * options.list_keys(), wan_batch_bytes(options) / 8);
}

// A call may wait for the rate. A cut ends it earlier, by rpc.silence_timeout.
inline Duration call_timeout(const RepairOptions& options, bool is_remote) {
  return options.call_timeout() * (is_remote ? 4 : 1);
}

}  // namespace parley::repair
