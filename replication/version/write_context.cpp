#include "replication/version/write_context.h"

#include <algorithm>

#include "replication/version/absorbing.h"
#include "replication/version/context_token.h"
#include "replication/version/crdt.h"
#include "replication/version/crdt_state.h"
#include "replication/version/retry_log.h"
#include "replication/version/sent_write.h"

namespace parley::replication {
namespace {

// It leaves room for the own dots of a write's reply.
constexpr std::size_t kMaxCutTokenBytes = kContextTokenBytesMost - 1_KiB;

// A token carries the logged attempts of the siblings that it covers. So an origin that has never
// seen the retry still replaces the other attempts.
VersionVector with_attempts(VersionVector context, const VersionSet& set) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr) return context;
  RetryLog shown;
  for (const Sibling& sibling : set.siblings()) {
    for (const LoggedAttempt& attempt : log->of(sibling)) {
      if (context.covers(attempt.dot)) shown.merge({{attempt}});
    }
  }
  context.set_retries(std::move(shown));
  return context;
}

std::size_t log_bytes(std::size_t attempts) {
  constexpr std::size_t kLogHeadBytes = 8 + 4;
  return attempts == 0 ? 0 : kLogHeadBytes + attempts * RetryLog::kAttemptBytes;
}

// Each node's last epoch comes first, then the one before it, and so on.
std::vector<Actor> latest_first(const VersionVector& context) {
  std::vector<std::pair<std::size_t, Actor>> by_age;
  for (auto at = context.entries().rbegin(); at != context.entries().rend(); ++at) {
    const bool is_same_node = !by_age.empty() && by_age.back().second.storage == at->first.storage;
    by_age.emplace_back(is_same_node ? by_age.back().first + 1 : 0, at->first);
  }
  std::ranges::stable_sort(by_age, {}, [](const auto& one) { return one.first; });
  std::vector<Actor> actors(by_age.size());
  std::ranges::transform(by_age, actors.begin(), [](const auto& one) { return one.second; });
  return actors;
}

// The actors of the siblings may go beyond `wanted_bytes`, up to kMaxCutTokenBytes.
VersionVector cut(const VersionVector& whole, const VersionSet& set, std::size_t wanted_bytes) {
  VersionVector kept;
  RetryLog log;
  const auto keep = [&](const Actor& actor, std::size_t attempts, std::size_t room) {
    const std::size_t entries = kept.entries().size() + (kept.counter(actor) == 0 ? 1 : 0);
    const bool fits = token_bytes(entries) + log_bytes(attempts) <= room;
    if (fits) kept.add({actor, whole.counter(actor)});
    return fits;
  };
  for (const Sibling& sibling : set.siblings()) {
    if (whole.covers(sibling.dot)) keep(sibling.dot.actor, 0, kMaxCutTokenBytes);
  }
  if (whole.retries() != nullptr) {
    for (const LoggedAttempt& one : whole.retries()->attempts) {
      if (keep(one.dot.actor, log.attempts.size() + 1, wanted_bytes)) log.attempts.push_back(one);
    }
  }
  for (const Actor& actor : latest_first(whole)) keep(actor, log.attempts.size(), wanted_bytes);
  kept.set_retries(std::move(log));
  return kept;
}

VersionVector for_token(VersionVector whole, const VersionSet& set, std::size_t plain_bytes) {
  const RetryLog* log = whole.retries();
  const std::size_t bytes =
      token_bytes(whole.entries().size()) + log_bytes(log == nullptr ? 0 : log->attempts.size());
  if (bytes <= plain_bytes) return whole;
  const bool has_crdt = std::ranges::any_of(set.siblings(), has_crdt_part);
  if (has_crdt && bytes <= kMaxCutTokenBytes) return whole;
  return cut(whole, set, has_crdt ? kMaxCutTokenBytes : plain_bytes);
}

// A dot stays even if this origin has replaced it. The next origin may still have that write, and
// would otherwise keep it under a context that covers what has replaced it.
std::vector<Dot> not_covered(std::vector<Dot> dots, const VersionVector& context) {
  std::erase_if(dots, [&context](const Dot& dot) { return context.covers(dot); });
  return dots;
}

// The next write takes over the items of the siblings `own`, and removes what they have put.
ClearedPtr cleared_after_write(const VersionSet& set, const VersionVector& context,
                               const auto& own) {
  Cleared cleared;
  for (const Sibling& one : set.siblings()) {
    if (!has_crdt_part(one) || !own(one)) continue;
    cleared.merge(Cleared(one));
    if (!is_crdt(one.type()) || one.stamp != 0) continue;
    const auto name =
        context.covers(one.dot) ? Cleared::name_of(one.dot.actor) : Cleared::name_of(one.dot);
    cleared.merge(Cleared(name, one.dot.counter));
  }
  return to_pointer(std::move(cleared));
}

// The write `dot` has been replaced. If it has put a CRDT, an update may have joined that.
ClearedPtr cleared_after_repeat(ClearedPtr seen, const Dot& dot, bool may_be_joined) {
  if (!may_be_joined) return seen;
  Cleared cleared(Cleared::name_of(dot), dot.counter);
  if (seen) cleared.merge(*seen);
  return to_pointer(std::move(cleared));
}

}  // namespace

CausalContext context_after_write(const CausalContext& before, const Dot& dot,
                                  const VersionSet& set) {
  const auto written = std::ranges::find(set.siblings(), dot, &Sibling::dot);
  const bool has_crdt = std::ranges::any_of(set.siblings(), has_crdt_part);
  if (has_crdt && written != set.siblings().end() && is_crdt_update(*written))
    return token_of_read(set);
  const bool has_op = written != set.siblings().end() && !written->op.is_nil();
  const auto own = [&](const Sibling& s) {
    return s.dot == dot || (has_op && shown_write(s) == shown_write(*written));
  };
  // A repeat whose context was read anew has replaced nothing, and its caller has not seen that
  // read. If that context was cut, it may lack the dot, but covers what has replaced the write.
  const auto is_read = [&before](const Sibling& s) { return before.vector.covers(s.dot); };
  const bool is_replaced = written == set.siblings().end() || is_dropped_attempt(*written);
  const bool is_read_anew =
      before.vector.covers(dot) || (is_replaced && std::ranges::any_of(set.siblings(), is_read));
  const VersionVector nothing;
  const VersionVector& seen = is_read_anew ? nothing : before.vector;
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
  // A skipped write may have been replaced by an unseen sibling. A replica that got its dot without
  // that sibling would keep what the write had replaced, and yet satisfy a session that has read
  // the write. If the sibling is a CRDT, its next update would also take the additions for deleted.
  const bool hides = std::ranges::any_of(set.siblings(), [&](const Sibling& s) {
    if (own(s) || seen.covers(s.dot)) return false;
    return context.covers(s.dot) || skips_dots;
  });
  if (hides) context = seen;
  CausalContext after{for_token(with_attempts(std::move(context), set), set, kMaxWriteTokenBytes),
                      std::max(before.stamp, set.stamp())};
  if (written == set.siblings().end()) {
    after.cleared = cleared_after_repeat(is_read_anew ? nullptr : before.cleared, dot,
                                         has_crdt && after.stamp == 0);
  } else if (has_crdt) {
    after.cleared = cleared_after_write(set, after.vector, own);
  }
  if (after.stamp != 0 || (!hides && before.own_dots.empty())) return after;
  after.own_dots = not_covered(before.own_dots, after.vector);
  for (const Sibling& one : set.siblings()) {
    if (hides && own(one) && std::ranges::count(after.own_dots, one.dot) == 0)
      after.own_dots.push_back(one.dot);
  }
  // A dot that has no room in the token leaves one more sibling.
  while (after.own_dots.size() > CausalContext::kMaxOwnDots)
    after.own_dots.erase(after.own_dots.begin());
  return after;
}

VersionVector whole_context(const VersionSet& set) { return with_attempts(set.context(), set); }

VersionVector context_of_read(const VersionSet& set) {
  const VersionVector& all = set.context();
  if (all.retries() == nullptr && token_bytes(all.entries().size()) <= kMaxReadTokenBytes)
    return all;
  return for_token(whole_context(set), set, kMaxReadTokenBytes);
}

CausalContext token_of_read(const VersionSet& set, WallTime horizon) {
  CausalContext token{context_of_read(set), set.stamp()};
  token.cleared = cleared_by_replacing(set, horizon);
  return token;
}

}  // namespace parley::replication
