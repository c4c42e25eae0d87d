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

// The dots that `set` has not replaced. Mostly they have not reached its replica yet.
std::vector<Dot> not_replaced(std::vector<Dot> dots, const VersionSet& set) {
  std::erase_if(dots, [&set](const Dot& dot) {
    return set.context().covers(dot) && std::ranges::count(set.siblings(), dot, &Sibling::dot) == 0;
  });
  return dots;
}

// A dot that has no room in the token leaves one more sibling.
void trim_own_dots(CausalContext& context) {
  const RetryLog* log = context.vector.retries();
  const std::size_t used =
      context.vector.entries().size() + (log == nullptr ? 0 : 2 * log->attempts.size()) + 1;
  const std::size_t room = kContextEntriesMost - std::min(used, kContextEntriesMost);
  while (context.own_dots.size() > std::min(room, CausalContext::kMaxOwnDots))
    context.own_dots.erase(context.own_dots.begin());
}

}  // namespace

CausalContext context_after_write(const CausalContext& before, const Dot& dot,
                                  const VersionSet& set, bool allows_own_dots) {
  const auto written = std::ranges::find(set.siblings(), dot, &Sibling::dot);
  const bool has_op = written != set.siblings().end() && !written->op.is_nil();
  const auto own = [&](const Sibling& s) {
    return s.dot == dot || (has_op && shown_write(s) == shown_write(*written));
  };
  // A repeat whose context was read anew has replaced nothing, and its caller has not seen that
  // read.
  const VersionVector nothing;
  const VersionVector& seen = before.vector.covers(dot) ? nothing : before.vector;
  VersionVector context = seen;
  bool skips_dots = false;  // The context then covers writes that the writer has not seen.
  const auto cover = [&](const Dot& next) {
    skips_dots = skips_dots || next.counter > context.counter(next.actor) + 1;
    context.add(next);
  };
  for (const Sibling& sibling : set.siblings()) {
    if (own(sibling)) cover(sibling.dot);
  }
  if (written == set.siblings().end()) cover(dot);
  // What a CRDT has replaced lives on in it. If a replica that lacks it got a context that covers
  // those writes, its next update would take their additions for deleted.
  const bool hides = std::ranges::any_of(set.siblings(), [&](const Sibling& s) {
    if (own(s) || seen.covers(s.dot)) return false;
    return context.covers(s.dot) || (skips_dots && is_crdt(s.type()));
  });
  if (hides) context = seen;
  CausalContext after{for_token(std::move(context), set), std::max(before.stamp, set.stamp())};
  if (!allows_own_dots || after.stamp != 0 || (!hides && before.own_dots.empty())) return after;
  after.own_dots = not_replaced(before.own_dots, set);
  for (const Sibling& one : set.siblings()) {
    if (hides && own(one) && std::ranges::count(after.own_dots, one.dot) == 0)
      after.own_dots.push_back(one.dot);
  }
  trim_own_dots(after);
  return after;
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
