#include "tests/sim/history/spread.h"

#include <algorithm>

#include "tests/sim/history/levels.h"

namespace parley::sim {
namespace {

template <typename Visit>
void for_each_subset(const DcCounts& copies, Visit visit) {
  for (std::size_t a = 0; a <= copies[0]; ++a) {
    for (std::size_t b = 0; b <= copies[1]; ++b) {
      for (std::size_t c = 0; c <= copies[2]; ++c) visit(DcCounts{a, b, c});
    }
  }
}

}  // namespace

std::size_t dc_named(const std::string& name) {
  return name == kDcNames[2] ? 2 : name == kDcNames[1] ? 1 : 0;
}

bool is_local_level(const std::string& level) {
  return level == "local_quorum" || level.size() == 1;
}

Scopes Spread::held_by(const DcCounts& have) const {
  Scopes held = 0;
  std::ptrdiff_t held_homes = 0;
  bool has_each = total() > 0;
  for (std::size_t dc = 0; dc < kMaxDcs; ++dc) {
    if (2 * have[dc] > copies[dc]) {
      held |= only(local_scope(dc));
      if (homes[dc]) ++held_homes;
    } else if (copies[dc] > 0) {
      has_each = false;
    }
  }
  if (2 * held_homes > std::ranges::count(homes, true)) held |= only(kQuorumScope);
  return has_each ? kAllScopes : held;
}

bool Spread::is_met(const std::string& level, std::size_t at, const DcCounts& have) const {
  if (level.empty() || level == "quorum") return has_scope(held_by(have), kQuorumScope);
  if (level == "each_quorum") return held_by(have) == kAllScopes;
  if (is_local_level(level)) return have[at] >= replicas_asked(level, copies[at]);
  return Spread{have}.total() >= replicas_asked(level, total());
}

std::size_t Spread::required(const std::string& level, std::size_t at) const {
  std::size_t min = total() + 1;
  for_each_subset(copies, [&](const DcCounts& have) {
    if (is_met(level, at, have)) min = std::min(min, Spread{have}.total());
  });
  return min;
}

Scopes Spread::covered_by(const std::string& level, std::size_t at) const {
  Scopes covered = kAllScopes;
  for_each_subset(copies, [&](const DcCounts& have) {
    if (is_met(level, at, have)) covered &= held_by(have);
  });
  return covered;
}

void Spreads::add(const Spread& spread) {
  if (all_.insert(spread).second) covered_.clear();
}

Scopes Spreads::covered_by(const std::string& level, std::size_t at) const {
  const auto [known, is_new] = covered_.try_emplace({level, at}, kAllScopes);
  if (!is_new) return known->second;
  for (const Spread& one : all_) known->second &= one.covered_by(level, at);
  return known->second;
}

std::size_t Spreads::min_in_dc() const {
  std::size_t min = kMaxReplicas;
  for (const Spread& one : all_) {
    for (const std::size_t copies : one.copies) {
      if (copies > 0) min = std::min(min, copies);
    }
  }
  return min;
}

}  // namespace parley::sim
