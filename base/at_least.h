// What a request in a session carries, so that it is not shown an older state of its key than the
// session has written or read. replication/read/satisfies.h has the rule.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"

namespace parley {

inline constexpr std::size_t kMaxAtLeastTokens = 4;
inline constexpr std::size_t kMaxAtLeastTokenBytes = 64_KiB;

// It ends the refusal of a read that has not found what its tokens demand.
inline constexpr std::string_view kAllowDegraded =
    "allow a marked answer with --or one (or_level in the libraries, ?or=one in HTTP)";

struct AtLeast {
  std::vector<Bytes> tokens;     // These are contexts of the key. An empty one demands nothing.
  bool allows_degraded = false;  // A marked answer will do while an owner is out of reach.
};
using AtLeastPtr = std::shared_ptr<const AtLeast>;  // It is null if there are no tokens.

inline Error at_least_needs_one_key() {
  return invalid(
      "at-least holds contexts of one key, so this request cannot take it: leave it out");
}

// It needs only the sizes, so tokens can be checked before they are copied.
template <typename Tokens>
Status check_at_least(const Tokens& tokens) {
  if (tokens.size() > kMaxAtLeastTokens) {
    return invalid(
        "at-least takes up to " + std::to_string(kMaxAtLeastTokens) +
        " contexts: read the key with these, and keep the context of that answer instead");
  }
  for (const auto& token : tokens) {
    if (token.size() > kMaxAtLeastTokenBytes)
      return Error{ErrorCode::BadContext, "bad context in at-least: malformed (too long)"};
  }
  return Done{};
}

}  // namespace parley
