#include "runtime/rpc/rpc_deadline.h"

#include <algorithm>

namespace parley::runtime {
namespace {

// Less than this expires next to nothing, and a busy machine brings it about.
constexpr std::int32_t kLateMs = 100;
// For so long by both clocks, and for so many frames, nothing came quicker: a clock has stepped.
constexpr std::int32_t kSteadyMs = 500;
constexpr int kSteadyFrames = 3;
// How equal steady trips are.
constexpr std::int32_t kJitterMs = 20;

std::int32_t difference(std::uint32_t a, std::uint32_t b) {
  return static_cast<std::int32_t>(a - b);
}

}  // namespace

Duration TransitMeter::waited(Instant received, std::uint32_t sent_ms) {
  const std::uint32_t offset = travelling_ms(received) - sent_ms;
  // After a silence longer than a window the last known least is kept for one window more:
  // otherwise the first stale frame after a stop would pass for a quick one.
  if (!least_ || received - window_began_ > kWindow) {
    least_before_ = least_;
    least_ = offset;
    window_began_ = received;
  }
  if (difference(offset, *least_) < 0) least_ = offset;
  const auto waited = [&] {
    const bool before = least_before_ && difference(*least_before_, *least_) < 0;
    return difference(offset, before ? *least_before_ : *least_);
  };
  if (waited() < kLateMs) {
    late_.reset();
  } else {
    note_late(received, sent_ms, offset);
  }
  return std::chrono::milliseconds(waited());
}

void TransitMeter::note_late(Instant received, std::uint32_t sent_ms, std::uint32_t offset) {
  if (!late_ || difference(offset, late_->first) < -kJitterMs) {
    late_ = Late{received, sent_ms, offset, offset, 0};
  }
  if (difference(offset, late_->least) < 0) late_->least = offset;
  const bool is_second_half = difference(sent_ms, late_->sent_ms) >= kSteadyMs / 2;
  if (is_second_half && difference(offset, late_->least) <= kJitterMs) late_->grows = false;
  const bool steady = received - late_->since >= std::chrono::milliseconds(kSteadyMs) &&
                      difference(sent_ms, late_->sent_ms) >= kSteadyMs;
  if (++late_->frames < kSteadyFrames || !steady) return;
  if (late_->grows) return late_.reset();
  least_ = late_->least;
  least_before_.reset();
  window_began_ = received;
  late_.reset();
}

}  // namespace parley::runtime
