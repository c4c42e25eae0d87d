// By how much the nodes that serve one key may have been wrong about the time, and when. Pure.
#pragma once

#include <algorithm>
#include <vector>

#include "tests/sim/history/excuses.h"

namespace parley::sim {

struct ClockDoubt {
  // This is enough while no clock is off by over a second.
  static constexpr Duration kMaxUsualSlack = 2500ms;

  Duration slack{};
  std::vector<Period> far_off = {};  // In these periods they may have taken it for any time.
  // More than the usual slack holds only in these periods.
  std::vector<Period> skewed = {Period::since(Instant::min())};

  Duration during(Period when) const {
    const auto overlaps = [&](const Period& one) { return one.overlaps(when); };
    if (std::ranges::any_of(far_off, overlaps)) return 24h;
    return std::ranges::any_of(skewed, overlaps) ? slack : std::min(slack, kMaxUsualSlack);
  }

  // Whether the ten minutes of a caller's op-id may have passed in this period, by the clocks.
  bool may_outlast_op_id(Period when) const {
    return when.until - when.from + during(when) >= 10min;
  }

  // Returns the violation that `find` returns for this doubt. If there is none, but there would be
  // one with less doubt, that counts as the use of an excuse.
  template <typename Find>
  auto judge(const Excuses& excuses, const Find& find) const {
    auto violation = find(ClockDoubt{});
    if (!violation) return violation;
    violation = find(ClockDoubt{slack, {}, skewed});
    if (excuses.use_if("clock_slack", !violation)) return violation;
    violation = find(*this);
    excuses.use_if("far_off_clocks", !violation);
    return violation;
  }
};

}  // namespace parley::sim
