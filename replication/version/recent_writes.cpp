#include "replication/version/recent_writes.h"

#include <algorithm>
#include <tuple>

#include "base/hash.h"
#include "replication/version/batch_dot.h"

namespace parley::replication {
namespace {

// The actor keeps the chains short if a caller uses one op-id for many keys.
std::size_t bucket_of(const OpId& op, const Actor& actor) {
  return hash64(op.view(), actor.epoch) % RecentWrites::kMaxWrites;
}

VersionVector only(const Dot& dot) {
  VersionVector context;
  context.add(dot);
  return context;
}

}  // namespace

void RecentWrites::add(const VersionSet& set, const VersionSet& stored, Instant now) {
  // A proposal may never be chosen, although a later one covers its dots.
  if (set.serial() != nullptr) return;
  for (const Sibling& one : set.siblings()) {
    const bool is_covered = stored.context().covers(one.dot);
    if (is_covered && std::ranges::binary_search(stored.siblings(), one.dot, {}, &Sibling::dot))
      continue;
    // Siblings come again with each write of their key, and old copies with each repair. They
    // would push other writes out.
    const bool may_be_listed = is_covered || set.siblings().size() > 1;
    if (!may_be_listed ||
        std::ranges::count(all_of(one.op, only(one.dot)), one.dot, &Write::dot) == 0)
      add(one, now);
  }
}

void RecentWrites::add(const Sibling& sibling, Instant now) {
  if (sibling.op.is_nil()) return;
  buckets_.resize(kMaxWrites);
  std::uint64_t& newest = buckets_[bucket_of(sibling.op, sibling.dot.actor)];
  const Write write{write_id(sibling), sibling.dot, sibling.stamp, now, newest};
  newest = ++added_;
  if (added_ <= kMaxWrites) return writes_.push_back(write);
  Write& oldest = writes_[(added_ - 1) % kMaxWrites];
  complete_since_ = std::max(complete_since_, oldest.arrived);
  oldest = write;
}

std::vector<const RecentWrites::Write*> RecentWrites::all_of(const OpId& op,
                                                             const VersionVector& context) const {
  std::vector<const Write*> out;
  if (added_ == 0) return out;
  const std::uint64_t forgotten = added_ - writes_.size();
  for (const auto& [actor, counter] : context.entries()) {
    for (std::uint64_t number = buckets_[bucket_of(op, actor)]; number > forgotten;) {
      const Write& one = writes_[(number - 1) % kMaxWrites];
      if (one.id.op == op && one.dot.actor == actor && one.dot.counter <= counter)
        out.push_back(&one);
      number = one.previous;
    }
  }
  std::ranges::sort(out, {}, [](const Write* one) { return std::tie(one->arrived, one->dot); });
  return out;
}

std::vector<LoggedAttempt> RecentWrites::find(const WriteId& id,
                                              const VersionVector& context) const {
  std::vector<LoggedAttempt> out;
  for (const Write* one : all_of(id.op, context)) {
    if (one->id == id && one->dot.actor != batch_actor()) out.push_back({id, one->dot, one->stamp});
  }
  return out;
}

std::optional<bool> RecentWrites::has_arrived_after(const Sibling& sibling,
                                                    const VersionVector& context,
                                                    Instant time) const {
  if (sibling.op.is_nil()) return std::nullopt;
  std::vector<const Write*> attempts = all_of(sibling.op, context);
  const auto is_other = [id = write_id(sibling)](const Write* one) { return one->id != id; };
  // A value that has expired had another id.
  if (!sibling.tombstone || !std::ranges::all_of(attempts, is_other))
    std::erase_if(attempts, is_other);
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
