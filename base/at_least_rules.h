// The rules about at-least that nodes, the library and the command line share. Pure.
#pragma once

#include <algorithm>
#include <vector>

#include "base/at_least.h"

namespace parley {

// A session that knows nothing of a key yet sends an empty token, which any state satisfies.
inline bool demands_state(const std::vector<Bytes>& tokens) {
  return !std::ranges::all_of(tokens, &Bytes::empty);
}
inline bool demands_state(const AtLeastPtr& at_least) {
  return at_least && demands_state(at_least->tokens);
}

// A put at `any` whose read has failed would not replace its session's earlier values. So it goes
// on only if it may be marked.
inline bool may_put_blind(const std::vector<Bytes>& tokens, bool allows_degraded) {
  return allows_degraded || !demands_state(tokens);
}

// Whether this refuses a request because the replicas within reach are behind its tokens.
inline bool is_behind_session(const Error& error) {
  return error.message.ends_with(kAllowDegraded);
}

}  // namespace parley
