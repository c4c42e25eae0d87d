#include "tools/cli/tuning/moments_option.h"

#include <algorithm>

#include "base/option.h"
#include "base/split.h"

namespace parley::cli {

void MomentsOption::declare(Verb& verb) {
  verb.option("--at", "TEXT", text,
              "Read this long after a write is acknowledged, such as 0ms,10ms");
}

UsageError MomentsOption::check() {
  constexpr std::size_t kMaxMoments = 32;
  for (const std::string& word : split(text, ",")) {
    const auto moment = parse_duration(word);
    if (!moment) return "--at: " + moment.error().message;
    if (*moment > kMomentMost) return "--at: a minute at most";
    moments.push_back(*moment);
  }
  if (!text.empty() && moments.empty()) return "--at names no time";
  std::sort(moments.begin(), moments.end());
  moments.erase(std::unique(moments.begin(), moments.end()), moments.end());
  if (moments.size() > kMaxMoments) return "--at: 32 times at most";
  return std::nullopt;
}

}  // namespace parley::cli
