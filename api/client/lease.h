// Lease: until when the holder of a lock may rely on it, and when to renew it. Pure.
#pragma once

#include <algorithm>

#include "base/units.h"

namespace parley::client {

class Lease {
 public:
  // `asked` is a time before the request that was granted had been sent.
  Lease(Duration ttl, Instant asked) : ttl_(ttl), asked_(asked), renew_at_(asked + ttl / 3) {}

  // The margin is for clocks that run at different rates, and for nodes counting milliseconds.
  Instant end() const { return asked_ + ttl_ - ttl_ / 100 - 1ms; }
  Duration remaining(Instant now) const { return std::max<Duration>(end() - now, {}); }
  Instant renew_at() const { return renew_at_; }

  // A lease that has ended stays so, because its holder may have seen that.
  void renewed(Instant asked, Instant now) {
    if (now < end() && asked > asked_) *this = Lease(ttl_, asked);
  }
  void renewal_failed(Instant now) {
    renew_at_ = std::max(renew_at_, now + std::min<Duration>(ttl_ / 20, 1s));
  }

 private:
  Duration ttl_;
  Instant asked_, renew_at_;
};

}  // namespace parley::client
