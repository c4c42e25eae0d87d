// Shedding: which requests are turned away when more come than a node can read in time. A decider.
//
// Such requests wait in their connections, where no limit on the requests under way sees them. That
// is harmless for a burst. But if it lasts, each client waits until its time is over, and then does
// not know what became of its write. So once a request has waited for half of its time, the node
// *sheds* for some seconds: it refuses requests after a short wait, and takes fewer at a time, so
// that the rest are answered quickly. It goes on as long as the refused are so many that they would
// bring the long waits back, but not for ever: a client that ignores its time to wait looks like
// many. (After Maurer, "Fail at Scale", ACM Queue 2015.)
//
// An eighth of the time is enough to begin if there is a second sign of overload: the node is
// swamped, or it has shed in the last seconds. If a swamped node is also full, it begins after 1/32
// of the time. It refuses requests anyway, so a longer wait would only delay the refusals.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/units.h"

namespace parley::api {

class Shedding {
 public:
  static constexpr Duration kLasts = 5s, kLastsMost = 30s;
  // While it sheds, a call is refused if both the node and its connection have reached these
  // numbers of calls under way. So a client that asks little is served. With a higher limit for the
  // node, refusals wait longer for their turn. With a lower one, it serves fewer calls.
  static constexpr std::size_t kNodeCallsMost = 512, kConnectionCallsMost = 16;
  // A node is *swamped* by so many calls under way and waiting messages together.
  static constexpr std::size_t kSwamped = 16384;
  // What the refused are told to wait. It differs, so that they do not come back together.
  static constexpr Duration kPauseLeast = 1s, kPauseMost = 2500ms;

  struct Request {
    Duration waited, timeout;
    std::size_t node_calls = 0, connection_calls = 0;  // under way
    Duration lag{};                                    // of the loop
    std::size_t backlog = 0;                           // messages that wait in all connections
    bool is_full = false;  // the node has as many requests under way as it may
  };

  // False: refuses() would serve it. That needs no clock.
  bool may_refuse(Duration waited) const { return sheds_ || waited >= kWaitedLeast; }

  // The time to wait if it is refused; nullopt: it is served.
  std::optional<Duration> refuses(const Request& request, Instant now) {
    // That the process has stood still says nothing of the load.
    if (request.lag >= kStall) stalled_ = now;
    const Duration waited = since_stall(request.waited, now);
    sheds_ = until_ && now < *until_;
    if (!sheds_) {
      const bool has_shed = until_ && now < *until_ + kLasts;
      const bool is_swamped = request.node_calls + request.backlog >= kSwamped;
      const int parts = is_swamped && request.is_full ? 1 : has_shed || is_swamped ? 4 : 16;
      if (waited < allowed(request, parts)) return std::nullopt;
      until_ = now + kLasts;
      sheds_ = true;
      begun_ = now;
      counted_ = {now};
    }
    if (now - counted_.since >= kCounted) go_on_if_needed(now);
    ++counted_.asked;
    const bool crowds =
        request.node_calls >= kNodeCallsMost && request.connection_calls >= kConnectionCallsMost;
    if (!crowds && waited < allowed(request, 1)) return std::nullopt;
    ++counted_.refused;
    step_ = (step_ + kStride) % kSteps;
    return kPauseLeast + (kPauseMost - kPauseLeast) * step_ / kSteps;
  }

  // What a wait takes off a request's timeout. Short waits take nothing.
  Duration spent(Duration waited, Instant now) const {
    const Duration counted = since_stall(waited, now);
    return counted < kWaitedLeast ? Duration{0} : counted;
  }

 private:
  // Whatever the timeout: one hasty client does not decide for all.
  static constexpr Duration kWaitedLeast = 50ms;
  static constexpr Duration kStall = 400ms, kCounted = 1s;
  static constexpr std::size_t kManyRefused = 1024;
  // Without a common divisor, so all steps come, and each far from the one before.
  static constexpr std::int64_t kSteps = 1024, kStride = 633;

  // The part of a wait that came after the last stall of which refuses() was told.
  Duration since_stall(Duration waited, Instant now) const {
    return stalled_ ? std::min(waited, now - *stalled_) : waited;
  }

  // One part is 1/32 of the timeout.
  static Duration allowed(const Request& request, int parts) {
    return std::max(request.timeout / 32, kWaitedLeast) * parts;
  }

  // The refused come back after 1.75 s on average. If they are an eighth of those who ask, as many
  // wait outside as the node serves in 250 ms. With the usual timeout, that wait would make it
  // begin anew as soon as it had ended.
  void go_on_if_needed(Instant now) {
    if (counted_.refused >= kManyRefused && 8 * counted_.refused >= counted_.asked) {
      until_ = std::clamp(counted_.since + kCounted + kPauseMost, *until_, begun_ + kLastsMost);
    }
    counted_ = {now};
  }

  struct Counted {
    Instant since{};
    std::size_t asked = 0, refused = 0;
  } counted_;
  Instant begun_{};
  std::optional<Instant> until_, stalled_;
  bool sheds_ = false;  // when it was asked last
  std::int64_t step_ = 0;
};

}  // namespace parley::api
