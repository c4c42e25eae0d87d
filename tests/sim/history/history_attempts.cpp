// The part of History that judges writes which may have got several dots.
#include <algorithm>

#include "replication/version/retry_log.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/history.h"

namespace parley::sim {

// It has ended before any retry or hedge.
bool History::was_sent_once(const WriteRecord& write) const {
  if (write.calls != 1 || write.open > 0 || write.ended - write.begun >= 15ms) return false;
  return std::ranges::none_of(ends_, [&write](const auto& end) {
    return end.second >= write.begun && end.second <= write.ended;
  });
}

// docs/internals/versions.md: every attempt is stamped with the time at which its write was first
// sent.
void History::note_attempts(const std::string& node, const replication::VersionSet& set,
                            Instant now) {
  for (const replication::Sibling& one : set.siblings()) {
    const auto number = write_with(one.op);
    if (!number) continue;
    std::vector<Witness>& known = witnesses_[one.op];
    const auto is_it = [&](const Witness& it) { return it.dot == one.dot && it.node == node; };
    if (std::ranges::any_of(known, is_it)) continue;
    known.push_back({node, one.dot, now});
    const WriteRecord& write = writes_[*number];
    const WallTime date = replication::wall_of(one.stamp);
    const auto late = date.millis - fake::wall_at(known.front().since).millis;
    if (!max_dating_error || late <= to_millis(*max_dating_error)) continue;
    const char* excuse = write.calls != 1 ? "repeated_call" : nullptr;
    if (excuse == nullptr && may_be_dated(route_of(write), date)) excuse = "misdated_attempt";
    report(write.key, {"time",
                       node + " has an attempt of " + name_of(*number) + " that is dated " +
                           std::to_string(late) + " ms after another one was stored",
                       excuse});
  }
  if (set.context().retries() == nullptr) return;
  for (const replication::LoggedAttempt& logged : set.context().retries()->attempts) {
    for (Witness& it : witnesses_[logged.id.op]) {
      if (it.node == node && !it.met_retry && set.context().covers(it.dot)) it.met_retry = now;
    }
  }
}

// Whether its recent writes still had the attempt when it met the retry, and it lived to log that.
bool History::remembered(const Witness& witness) const {
  constexpr Duration kMaxCommitTime = 10s;
  if (losses_.reach(witness.node, {}) || (!witness.met_retry && owners_changed)) return false;
  const Instant until = witness.met_retry ? *witness.met_retry + kMaxCommitTime : Instant::max();
  const auto [first, last] = ends_.equal_range(witness.node);
  return std::none_of(first, last, [&](const auto& end) {
    return end.second >= witness.since && end.second <= until;
  });
}

// Within one call, the acknowledged attempt is logged in the record. Another one is logged by any
// replica that remembers it; where the last writer wins, note_attempts() judges it instead.
const char* History::excuse_for_return(const WriteRecord& write,
                                       const replication::VersionVector& seen) const {
  if (was_sent_once(write)) return nullptr;
  if (write.calls != 1) return "repeated_call";
  const auto dot = parse_dot(write.result.version);
  if (lasts(write) && dot && seen.covers(*dot)) return nullptr;
  if (is_lww(write.key)) return "later_stamp";
  const auto is_logged = [&write](const auto& one) { return one.id.op == write.op; };
  if (seen.retries() != nullptr && std::ranges::any_of(seen.retries()->attempts, is_logged))
    return nullptr;
  const auto is_later = [&write](const auto& end) { return end.second >= write.begun; };
  if (losses_.none() && !owners_changed && std::ranges::none_of(ends_, is_later)) return nullptr;
  const auto known = witnesses_.find(write.op);
  const bool is_remembered =
      known != witnesses_.end() && std::ranges::any_of(known->second, [&](const Witness& one) {
        return seen.covers(one.dot) && remembered(one);
      });
  return is_remembered ? nullptr : "forgotten_attempt";
}

std::vector<Finding> History::judge_attempts(const ReadRecord& read, Scope scope,
                                             const KeyModel::Snapshot& then) const {
  std::vector<Finding> out;
  for (const client::Value& value : read.result.values) {
    const auto number = write_of(value.value);
    const auto shown = parse_dot(value.version);
    // The KeyModel judges the dot that is shown.
    if (!number || !read.saw.contains(*number) || !shown || then.replaced.covers(*shown)) continue;
    const WriteRecord& write = writes_[*number];
    const auto dot = parse_dot(write.result.version);
    if (!write.acked || *write.acked > read.begun ||
        !level_counts(write.level, write.replicas, scope) || !dot || !then.replaced.covers(*dot))
      continue;
    out.push_back(
        {"resurrected",
         "saw another attempt of " + name_of(*number) + ", which an ok write had replaced",
         excuse_for_return(write, then.replaced)});
  }
  return out;
}

}  // namespace parley::sim
