#include "replication/version/recent_writes.h"

#include <algorithm>

#include "base/hash.h"
#include "replication/version/batch_dot.h"

namespace parley::replication {
namespace {

char search_tag(const WriteId& id) { return static_cast<char>(hash64(id.op.view(), id.digest)); }

}  // namespace

void RecentWrites::add(const VersionSet& set, const VersionVector& known, Instant now) {
  // A proposal may never be chosen, although a later one covers its dots.
  if (set.serial() != nullptr) return;
  for (const Sibling& one : set.siblings()) {
    if (!known.covers(one.dot)) add(one, now);
  }
}

void RecentWrites::add(const Sibling& sibling, Instant now) {
  if (sibling.op.is_nil()) return;
  const Write write{write_id(sibling), sibling.dot, sibling.stamp, now};
  if (tags_.size() < kMaxWrites) {
    writes_.push_back(write);
    return tags_.push_back(search_tag(write.id));
  }
  complete_since_ = std::max(complete_since_, writes_[oldest_].arrived);
  writes_[oldest_] = write;
  tags_[oldest_] = search_tag(write.id);
  oldest_ = (oldest_ + 1) % kMaxWrites;
}

std::vector<const RecentWrites::Write*> RecentWrites::all_of(const WriteId& id) const {
  std::vector<const Write*> out;
  const char tag = search_tag(id);
  for (auto at = tags_.find(tag); at != Bytes::npos; at = tags_.find(tag, at + 1)) {
    if (writes_[at].id == id) out.push_back(&writes_[at]);
  }
  return out;
}

std::vector<LoggedAttempt> RecentWrites::find(const WriteId& id,
                                              const VersionVector& context) const {
  std::vector<LoggedAttempt> out;
  for (const Write* one : all_of(id)) {
    if (one->dot.actor != batch_actor() && context.covers(one->dot))
      out.push_back({id, one->dot, one->stamp});
  }
  return out;
}

std::optional<bool> RecentWrites::has_arrived_after(const Sibling& sibling, Instant time) const {
  if (sibling.op.is_nil()) return std::nullopt;
  std::vector<const Write*> attempts = all_of(write_id(sibling));
  if (attempts.empty() && sibling.tombstone) {  // a value that has expired had another id
    for (const Write& one : writes_) {
      if (one.id.op == sibling.op) attempts.push_back(&one);
    }
  }
  if (attempts.empty()) return time >= complete_since_ ? std::optional(false) : std::nullopt;
  return std::ranges::all_of(attempts, [time](const Write* one) { return one->arrived > time; });
}

void log_known_attempts(VersionSet& merged, const VersionSet& local, const VersionSet& incoming,
                        const RecentWrites* recent) {
  const RetryLog* log = merged.context().retries();
  if (log == nullptr || merged.serial() != nullptr || merged.stamp() != 0) return;
  const std::vector<Sibling>& live = merged.siblings();
  RetryLog more;
  for (const Sibling& one : live) {
    const auto logged = log->of(one);
    if (logged.empty()) continue;
    const WriteId& id = logged.front().id;
    std::vector<LoggedAttempt> known;
    if (recent != nullptr) known = recent->find(id, merged.context());
    for (const VersionSet* set : {&local, &incoming}) {
      for (const Sibling& other : set->siblings()) {
        if (other.op == id.op && log->of(other).data() == logged.data())
          known.push_back({id, other.dot});
      }
    }
    // If no other write is there, an attempt that is gone was replaced by this very write.
    const bool is_alone = std::ranges::count(live, id.op, &Sibling::op) == std::ssize(live);
    for (LoggedAttempt& attempt : known) {
      if (std::ranges::count(logged, attempt.dot, &LoggedAttempt::dot) > 0 ||
          (is_alone && std::ranges::count(live, attempt.dot, &Sibling::dot) == 0))
        continue;
      attempt.time = logged.front().time;
      more.merge({{attempt}});
    }
  }
  if (!more.attempts.empty()) merged.merge_retries(more);
}

}  // namespace parley::replication
