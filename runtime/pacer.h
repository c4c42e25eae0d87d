// Pacer: the one pace of a node's background work, such as copies, hints, cleanup and expiry.
//
// A job works in portions. Before each it asks how long to wait, and afterwards it charges what it
// has handled. Its rate is the node's spare one (spare_rate.h), but not below its floor, so that
// it ends on a saturated node too. An urgent job ignores the clients. Its ceiling holds in every
// case. The limits are read whenever they count, so they can change while it runs. Loop only.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "base/metric.h"
#include "runtime/loop.h"
#include "runtime/spare_rate.h"

namespace parley::runtime {

class Pacer {
 public:
  // `load` need not fill in the loop's time.
  Pacer(Loop& loop, MetricRegistry& metrics, std::function<SpareRate::Load()> load);

  // It must not outlive its pacer.
  class Job {
   public:
    struct Limits {
      std::uint64_t min_rate = 0, max_rate = 0;  // records a second; the latter 0: none
      bool is_urgent = false;
    };
    Job(Pacer& pacer, std::function<Limits()> limits)
        : pacer_(pacer), limits_(std::move(limits)), paid_at_(pacer.loop_.now()) {}

    // 0: the next portion may begin. Otherwise ask again after this time.
    Duration wait();
    // The records of the next portion. Few under a limit, since clients may wait behind them.
    std::size_t portion(std::size_t min, std::size_t max);
    void charge(double records);

   private:
    struct Rate {
      double records = 0;
      bool is_spare = false;  // it would be higher if the node had more to spare
    };
    std::optional<Rate> rate();

    Pacer& pacer_;
    const std::function<Limits()> limits_;
    Instant paid_at_;
    double debt_ = 0;  // records that the rate has yet to catch up with
  };

 private:
  std::optional<double> spare_rate();

  Loop& loop_;
  const std::function<SpareRate::Load()> load_;
  SpareRate spare_{loop_.now()};
  Gauge rate_gauge_;
};

}  // namespace parley::runtime
