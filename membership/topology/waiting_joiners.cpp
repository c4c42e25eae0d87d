#include "membership/topology/waiting_joiners.h"

#include <algorithm>

namespace parley::membership {

namespace {

// An attempt is three calls of a second each at most.
constexpr Duration kAttemptMost = 3s;
// Anybody may ask to join.
constexpr std::size_t kJoinersMost = 256;
constexpr std::size_t kWaitTextMost = 512;

bool is_control(char letter) {
  return static_cast<unsigned char>(letter) < ' ' || letter == '\x7f';
}

}  // namespace

WaitingJoiners::WaitingJoiners(Duration retry) : kept_for_(kAttemptMost + 3 * retry) {}

void WaitingJoiners::heard(Instant now, const JoinAsk& ask, const NodeId& claims) {
  std::erase_if(joiners_, [&](const auto& joiner) { return is_late(now, joiner.second); });
  const auto at = parse_endpoint(ask.at);
  const std::string& text = ask.waits_for;
  const bool is_told = at && !text.empty() && std::none_of(text.begin(), text.end(), is_control);
  if (!is_told || (joiners_.size() >= kJoinersMost && joiners_.count(*at) == 0)) return;
  Heard& last = joiners_[*at];
  Heard next{now, ask.node, text.substr(0, kWaitTextMost), ask.name.value_or(""), claims, now};
  if (claims.is_nil() && last.name == next.name && now - last.claimed_at <= kept_for_) {
    next.claims = last.claims;
    next.claimed_at = last.claimed_at;
  }
  last = std::move(next);
}

std::vector<WaitingJoiner> WaitingJoiners::list(Instant now) const {
  std::vector<WaitingJoiner> out;
  for (const auto& [at, heard] : joiners_) {
    if (!is_late(now, heard))
      out.push_back({heard.node, at, heard.waits_for, heard.name, heard.claims});
  }
  return out;
}

}  // namespace parley::membership
