// Deadlines over a connection whose ends have different clocks. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "base/send_time.h"
#include "base/units.h"

namespace parley::runtime {

// How long frames of one connection lay in buffers. The offset between the two clocks is unknown,
// but the least (received - sent) of the last one to two minutes is the offset plus a quick trip;
// what a frame took beyond that, it waited somewhere: most of all in the socket buffers of a
// stopped process, whose work of 30 s ago must not be done now.
//
// A clock may also have stood still, as a paused virtual machine's does: then all frames seem to
// come late, by the same. What lay in buffers does not: the later it was sent the shorter it
// waited. In a growing queue, each frame waits longer than the one before.
class TransitMeter {
 public:
  // Takes note of one frame and says how long it waited.
  Duration waited(Instant received, std::uint32_t sent_ms);

 private:
  static constexpr Duration kWindow = 60s;
  // Frames that all came late, and none of them quicker than the first.
  struct Late {
    Instant since{};
    std::uint32_t sent_ms = 0, first = 0, least = 0;  // of the first; its offset; the least of all
    int frames = 0;
    bool grows = true;  // none of the later ones came about as quickly as the quickest
  };
  void note_late(Instant received, std::uint32_t sent_ms, std::uint32_t offset);

  // Offsets wrap: only their differences mean anything.
  std::optional<std::uint32_t> least_, least_before_;
  Instant window_began_{};
  std::optional<Late> late_;
};

// What remains of a deadline; zero or less: expired.
inline Duration remaining_of(std::uint32_t remaining_ms, Duration waited) {
  return std::chrono::milliseconds(remaining_ms) - waited;
}

}  // namespace parley::runtime
