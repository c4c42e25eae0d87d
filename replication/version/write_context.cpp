#include "replication/version/write_context.h"

#include <algorithm>

#include "replication/version/context_token.h"
#include "replication/version/retry_log.h"
#include "replication/version/sent_write.h"

namespace parley::replication {
namespace {

// A token carries the logged attempts of the siblings that it covers, if it has room for them. So
// an origin that has never seen the retry still replaces the other attempts.
VersionVector for_token(VersionVector context, const VersionSet& set) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr) return context;
  RetryLog shown;
  for (const Sibling& sibling : set.siblings()) {
    for (const LoggedAttempt& attempt : log->of(sibling)) {
      if (context.covers(attempt.dot)) shown.merge({{attempt}});
    }
  }
  // Each attempt takes less than two entries, also with the head of the log.
  const bool fits = context.entries().size() + 2 * shown.attempts.size() <= kContextEntriesMost;
  context.set_retries(fits ? std::move(shown) : RetryLog{});
  return context;
}

}  // namespace

CausalContext context_after_write(const CausalContext& before, const Dot& dot,
                                  const VersionSet& set) {
  const VersionVector& seen = before.vector;
  SentWrite sent;
  for (const Sibling& sibling : set.siblings()) {
    if (sibling.dot == dot) sent = sent_write(sibling);
  }
  const auto own = [&](const Sibling& s) {
    return s.dot == dot || (!sent.op.is_nil() && sent_write(s) == sent);
  };
  VersionVector context = seen;
  context.add(dot);
  for (const Sibling& sibling : set.siblings()) {
    if (own(sibling)) context.add(sibling.dot);
  }
  const bool hides = std::any_of(
      set.siblings().begin(), set.siblings().end(),
      [&](const Sibling& s) { return !own(s) && !seen.covers(s.dot) && context.covers(s.dot); });
  if (hides) context = seen;
  return {for_token(std::move(context), set), std::max(before.stamp, set.stamp())};
}

VersionVector context_of_read(const VersionSet& set) {
  constexpr std::size_t kMost = kContextEntriesMost - 1;
  if (set.context().entries().size() <= kMost) return for_token(set.context(), set);
  VersionVector context;
  for (const Sibling& sibling : set.siblings()) {
    context.add(sibling.dot);
    if (context.entries().size() == kMost) break;
  }
  return for_token(std::move(context), set);
}

}  // namespace parley::replication
