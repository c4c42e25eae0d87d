// Arrivals: since when the bytes of a stream have been here that nobody has looked at yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/units.h"
#include "runtime/loop.h"

namespace parley::runtime {

class Arrivals {
 public:
  // Pieces that are told apart. The newest of them then counts as having been read with the next
  // piece, and that as having arrived with it.
  static constexpr std::size_t kMost = 64;

  // So many wait now. Those of them that were not known have just come. `arrived` is what
  // their Connection says.
  void note(std::size_t waiting, Instant now, Instant arrived = Instant::max()) {
    const std::uint64_t end = taken_ + waiting;
    if (end == (pieces_.empty() ? taken_ : pieces_.back().end)) return;
    if (pieces_.size() == kMost) {
      arrived = pieces_.back().arrived;
      pieces_.pop_back();
    }
    pieces_.push_back({end, now, arrived});
  }

  // That of the next byte, which was noted before.
  Instant next_arrived() const { return pieces_.front().arrived; }
  // Whether the loop has stood still between that time and the arrival of the next byte.
  bool follows_standstill(Instant then, Loop& loop) const {
    return next_arrived() - then >= kMinStandstill &&
           loop.standstill_since(then) > loop.standstill_since(next_arrived());
  }
  // So many of the next bytes have arrived together.
  std::size_t next_piece_bytes() const {
    return pieces_.empty() ? 0 : pieces_.front().end - taken_;
  }

  // Takes the next `bytes` (noted before, at least one), and says when the last of them came.
  Instant take(std::size_t bytes) {
    taken_ += bytes;
    auto last = pieces_.begin();
    while (last->end < taken_) ++last;
    const Instant came = last->came;
    pieces_.erase(pieces_.begin(), last->end == taken_ ? last + 1 : last);
    return came;
  }

  // All that waits counts as read now. It keeps the time of its arrival.
  void renew(Instant now) {
    for (Piece& piece : pieces_) piece.came = now;
  }
  // All that waits counts as new at the next note().
  void forget() { pieces_.clear(); }

 private:
  struct Piece {
    std::uint64_t end;  // in the stream
    Instant came, arrived;
  };
  std::vector<Piece> pieces_;
  std::uint64_t taken_ = 0;
};

}  // namespace parley::runtime
