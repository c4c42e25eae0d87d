#include "api/client/sortable.h"

#include <fmt/format.h>

#include <algorithm>

namespace parley::client {

std::string sortable(WallTime time) {
  using namespace std::chrono;
  using Time = sys_time<milliseconds>;
  const Time first = sys_days(year(0) / 1 / 1), last = sys_days(year(10000) / 1 / 1) - 1ms;
  const Time clamped = std::clamp(Time(milliseconds(time.millis)), first, last);
  const sys_days midnight = floor<days>(clamped);
  const year_month_day date(midnight);
  const hh_mm_ss<milliseconds> rest(clamped - midnight);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     rest.hours().count(), rest.minutes().count(), rest.seconds().count(),
                     rest.subseconds().count());
}

}  // namespace parley::client
