#include "replication/version/write_context.h"

#include <algorithm>

#include "replication/version/context_token.h"
#include "replication/version/sent_write.h"

namespace parley::replication {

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
  return {hides ? seen : context, std::max(before.stamp, set.stamp())};
}

VersionVector context_of_read(const VersionSet& set) {
  constexpr std::size_t kMost = kContextEntriesMost - 1;
  if (set.context().entries().size() <= kMost) return set.context();
  VersionVector context;
  for (const Sibling& sibling : set.siblings()) {
    context.add(sibling.dot);
    if (context.entries().size() == kMost) break;
  }
  return context;
}

}  // namespace parley::replication
