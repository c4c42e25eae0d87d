#include "replication/version/attempt_context.h"

#include <algorithm>

#include "base/codec.h"
#include "base/items.h"
#include "replication/version/cleared.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kAttemptContextTag = 132;
// The item begins with this byte or with 0. If two copies differ only here, merges keep the
// greater.
constexpr char kNewWriteMark = 1;
// With this many, the item is as long as an item can be.
constexpr std::size_t kMaxAttemptContextDots = 4095;

ByteView attempt_context_of(const Sibling& attempt) {
  return find_item(attempt.items, kAttemptContextTag);
}

bool is_context_after(ByteView item, const Dot& dot) {
  const std::uint64_t name = Cleared::name_of(dot.actor);
  for (ByteReader in(item.substr(1)); in.ok() && in.left() > 0;) {
    const bool is_of_actor = in.number<std::uint64_t>() == name;
    if (in.number<std::uint64_t>() >= dot.counter && is_of_actor) return true;
  }
  return false;
}

}  // namespace

void set_attempt_context(Sibling& attempt, const VersionVector& seen,
                         std::span<const Dot> own_dots) {
  std::vector<Dot> dots(own_dots.begin(), own_dots.end());
  for (const auto& [actor, counter] : seen.entries()) dots.push_back({actor, counter});
  if (dots.empty()) return;
  // A context that does not fit might be a later one.
  const bool fits = dots.size() <= kMaxAttemptContextDots;
  ByteWriter out;
  out.number(static_cast<std::uint8_t>(fits ? 0 : kNewWriteMark));
  for (const Dot& dot : std::span(dots).first(fits ? dots.size() : 0)) {
    out.number(Cleared::name_of(dot.actor));
    out.number(dot.counter);
  }
  attempt.items = with_item(attempt.items, kAttemptContextTag, out.take());
}

void mark_if_new_write(Sibling& attempt, std::span<const LoggedAttempt> logged) {
  if (logged.empty() || is_new_write(attempt)) return;
  Bytes item(attempt_context_of(attempt));
  const auto is_earlier = [&](const LoggedAttempt& one) { return is_context_after(item, one.dot); };
  if (item.empty() || std::ranges::none_of(logged, is_earlier)) return;
  item.front() = kNewWriteMark;
  attempt.items = with_item(attempt.items, kAttemptContextTag, item);
}

bool is_new_write(const Sibling& attempt) {
  return attempt_context_of(attempt).starts_with(kNewWriteMark);
}

Bytes with_context_of(const Sibling& attempt, ByteView items) {
  return with_item(items, kAttemptContextTag, attempt_context_of(attempt));
}

Bytes without_attempt_context(ByteView items) { return with_item(items, kAttemptContextTag, {}); }

}  // namespace parley::replication
