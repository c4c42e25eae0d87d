#include "tools/cli/tuning/level_choice.h"

#include <cmath>
#include <limits>
#include <tuple>

#include "tools/cli/tuning/figures.h"

namespace parley::cli {
namespace {

using replication::Trials;

// So many trials cannot tell a share above this from all: then only what holds by design will do.
constexpr double kTrialsTell = 0.9999;

double mixed_p99(const Trials& reads, const Trials& writes) {
  std::vector<double> both = reads.values();
  both.insert(both.end(), writes.values().begin(), writes.values().end());
  return Trials(std::move(both)).quantile(0.99);
}

bool meets(const Choice& choice, const Need& need) {
  if (!std::isfinite(choice.p99_ms)) return false;
  if (choice.survives() < static_cast<std::size_t>(need.survive)) return false;
  if (need.own_writes && !choice.by_design() && !choice.second_reads) return false;
  return choice.by_design() || (need.share <= kTrialsTell && choice.fresh >= need.share);
}

// Least time first, then fewest replies to wait for, then fewest copies. Times in one step of 10 %
// are the same: trials tell no more.
void sort_by_cost(std::vector<Choice>& choices) {
  double least = std::numeric_limits<double>::infinity();
  for (const Choice& one : choices) least = std::min(least, one.p99_ms);
  const auto cost = [least](const Choice& one) {
    const double times = least > 0 ? one.p99_ms / least : 1;
    const double replies = static_cast<double>(one.read + one.write) + one.second_reads.value_or(0);
    return std::tuple(std::floor(std::log(times) / std::log(1.1)), replies, one.n, one.p99_ms);
  };
  std::sort(choices.begin(), choices.end(),
            [&](const Choice& a, const Choice& b) { return cost(a) < cost(b); });
}

}  // namespace

bool Choice::has_number_above(std::size_t factor) const {
  const auto is_above = [&](std::size_t level) {
    return level > factor && name_of(level) == std::to_string(level);
  };
  return is_above(read) || is_above(write);
}

// A read in a session is refused unless it reaches a replica that has the session's write.
std::size_t Choice::survives() const {
  const std::size_t spare = n - std::max(read, write);
  return second_reads ? std::min(spare, write - 1) : spare;
}

std::vector<Choice> choices_of(const replication::Staleness& predicted, const Need& need,
                               bool is_local) {
  std::vector<Choice> out;
  for (std::size_t r = 1; r <= predicted.n(); ++r) {
    for (std::size_t w = 1; w <= predicted.n(); ++w) {
      const Trials& fresh = predicted.fresh_after(r, w);
      Choice choice{predicted.n(), r, w, fresh.share_within(millis(need.within)), 0, is_local};
      const bool has_session = need.own_writes && r == 1 && !choice.by_design();
      if (has_session) choice.second_reads = 1 - fresh.share_within(0);
      choice.p99_ms = mixed_p99(has_session ? predicted.session_read_ms(w) : predicted.read_ms(r),
                                predicted.write_ms(w));
      out.push_back(choice);
    }
  }
  return out;
}

std::vector<Choice> rank(std::vector<Choice> choices, const Need& need) {
  std::erase_if(choices, [&](const Choice& one) { return !meets(one, need); });
  sort_by_cost(choices);
  return choices;
}

}  // namespace parley::cli
