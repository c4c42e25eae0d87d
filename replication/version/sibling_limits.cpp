#include "replication/version/sibling_limits.h"

#include <algorithm>
#include <set>

#include "replication/version/absorbing.h"
#include "replication/version/attempt_context.h"
#include "replication/version/cleared.h"
#include "replication/version/deleted.h"
#include "replication/version/expiry.h"
#include "replication/version/recent_writes.h"
#include "replication/version/replaces_all.h"
#include "replication/version/sent_write.h"

namespace parley::replication {
namespace {

// A record below this share of the limits is left as it is, with all its op-ids and versions.
constexpr std::size_t kAbsorbingDivisor = 4;
// Writes that are so far apart have the same order at every origin, whatever their trips took.
constexpr Duration kMinAbsorbedAge = 500ms;

struct VersionCount {
  std::size_t versions = 0, bytes = 0;
  void add(std::size_t value_bytes) {
    ++versions;
    bytes += value_bytes;
  }
};

// Sorts versions into those that count towards the limits, and hidden ones.
class VersionTally {
 public:
  explicit VersionTally(WallTime now) : now_(now) {}

  // Returns whether it counts. The sibling has to outlive this object.
  bool add(const Sibling& one) {
    const bool counts = !is_delete(one) && (!is_live(one, now_) || is_first_of_its_value(one));
    (counts ? counted : hidden).add(one.value.size());
    return counts;
  }

  VersionCount counted, hidden;

 private:
  bool is_first_of_its_value(const Sibling& one) {
    if (is_crdt(one.type())) return shown_.emplace(SentWrite{}, one.type()).second;
    return one.op.is_nil() || shown_.insert(shown_write(one)).second;
  }

  WallTime now_;
  std::set<ShownWrite> shown_;
};

bool is_replaced_by(const MintRequest& request, const Sibling& one) {
  return request.last_writer || is_in_context(request, one.dot);
}

// Whether the items of the new write say all that those of `old` do. It inherits none, since they
// would then outlast a concurrent write that replaces only `old`.
bool keeps_items_of(const Sibling& old, const MintRequest& request) {
  const ExpiryItem item = expiry_item(old);
  const bool lasts_longer = old.tombstone
                                ? item.touched > request.written
                                : request.expires != kNoExpiry && is_live(old, request.expires);
  if (lasts_longer) return false;
  Sibling known;
  known.set_type(old.type());
  const WallTime until = replaces_until(old);
  if (until != WallTime{}) set_replaces_until(known, until);
  if (is_absorbing(old)) set_absorbing(known);
  if (without_attempt_context(without_cleared_item(items_after_expiry(old))) != known.items)
    return false;
  if (has_cleared_item(old) && !(request.cleared && request.cleared->covers(Cleared(old))))
    return false;
  return until <= request.now || request.replaces_until != WallTime{};
}

// The retry log drops all attempts of a write once one is replaced, and what they have absorbed
// would go too. That is right only for a version which the replaced write might have read.
bool might_have_read(const VersionSet& set, const Sibling& old, const MintRequest& request) {
  const auto came_before = [&](Instant time) {
    return request.recent != nullptr &&
           !request.recent->has_arrived_after(old, set.context(), time).value_or(true);
  };
  if (!request.first_sent) return !request.retry;  // It has no other attempt.
  const RetryLog* log = set.context().retries();
  const auto logged = log != nullptr ? log->of(old) : std::span<const LoggedAttempt>();
  if (!request.retry && logged.empty())
    return !request.backdated_to || came_before(*request.backdated_to);
  // Without a clear order, two retried writes could each absorb an attempt of the other.
  if (request.recent != nullptr) return came_before(*request.first_sent - kMinAbsorbedAge);
  // Hints have no recent writes, so there the log tells the age.
  return !request.backdated_to && std::ranges::any_of(logged, [&](const LoggedAttempt& one) {
    return one.time.millis + to_millis(kMinAbsorbedAge) < request.now.millis;
  });
}

bool may_absorb(const VersionSet& set, const Sibling& old, const Sibling& made,
                const MintRequest& request) {
  if (!keeps_items_of(old, request)) return false;
  if (!made.tombstone) {
    return is_plain_op(made.op) && shown_write(old) == shown_write(made) &&
           is_live(old, request.now) && might_have_read(set, old, request);
  }
  // The repeat of a plain delete reads the key anew, so the record keeps the op-id of that one.
  if (!is_delete(old) || is_plain_op(old.op)) return false;
  // If the retry log drops the new delete, a tombstone stays in its place. That tombstone does not
  // replace all values.
  return replaces_until(old) <= request.now || might_have_read(set, old, request);
}

Error too_many_versions(const std::string& what) {
  return {ErrorCode::SiblingCap, what + ": read it and write with the context of that read"};
}

Status check_counted(const VersionCount& counted, const MintLimits& limits) {
  if (counted.versions > limits.max_siblings)
    return too_many_versions("the key already has " + std::to_string(counted.versions - 1) +
                             " siblings");
  if (counted.bytes <= limits.max_set_bytes) return Done{};
  return Error{counted.versions > 1 ? ErrorCode::SiblingCap : ErrorCode::TooLarge,
               "the siblings of the key would take " + std::to_string(counted.bytes) +
                   " bytes, the limit is " + std::to_string(limits.max_set_bytes)};
}

Status check_hidden(const VersionCount& hidden, const Sibling& made, const MintLimits& limits) {
  if (hidden.versions <= kMaxHiddenVersions &&
      (made.tombstone || hidden.bytes <= limits.max_set_bytes))
    return Done{};
  return too_many_versions("the key already stores " + std::to_string(hidden.versions - 1) +
                           " concurrent versions beside those that a read shows");
}

Result<std::vector<Dot>> fit_by_absorbing(const VersionSet& set, const MintRequest& request,
                                          const MintLimits& limits) {
  Sibling made{{}, !request.value, request.op, request.value.value_or(Bytes())};
  set_expiry_item(made, {0, request.expires});
  made.set_type(request.type);
  std::vector<Dot> absorbed;
  VersionTally tally(request.now);
  for (const Sibling& old : set.siblings()) {
    if (is_replaced_by(request, old)) continue;
    if (may_absorb(set, old, made, request)) {
      absorbed.push_back(old.dot);
    } else {
      tally.add(old);
    }
  }
  // A write that takes the place of another version makes the record no larger.
  if (!absorbed.empty()) return absorbed;
  const Status fits = tally.add(made) ? check_counted(tally.counted, limits)
                                      : check_hidden(tally.hidden, made, limits);
  if (!fits) return fits.error();
  return absorbed;
}

}  // namespace

Result<std::vector<Dot>> fit_into_limits(const VersionSet& set, const MintRequest& request,
                                         const MintLimits& limits) {
  VersionCount all{1, request.value ? request.value->size() : 0};
  for (const Sibling& old : set.siblings()) {
    if (!is_replaced_by(request, old)) all.add(old.value.size());
  }
  const std::size_t divisor = all.versions == 1 ? 1 : kAbsorbingDivisor;
  if (all.versions <= limits.max_siblings / divisor && all.bytes <= limits.max_set_bytes / divisor)
    return std::vector<Dot>();
  return fit_by_absorbing(set, request, limits);
}

}  // namespace parley::replication
