#include "tests/sim/eventual/feed_mirror.h"

#include <algorithm>

#include "replication/version/expiry.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {

void StoredVersions::add(const replication::VersionSet& set) {
  using replication::Sibling;
  context_.merge(set.context());
  if (const auto* record = set.serial())
    proposals_.try_emplace(record->proposal.id, record->proposal.set);
  for (const Sibling& one : set.siblings()) {
    const WallTime expires = expiry_item(one).expires;
    if (one.tombstone || expires == replication::kNoExpiry) continue;
    const auto value = is_crdt(one.type()) ? std::nullopt : std::optional(one.value);
    Expiring& known = expiring_.try_emplace(one.dot, Expiring{value, expires}).first->second;
    known.earliest = std::min(known.earliest, expires);
  }
  // An update of a CRDT replaces a version, but not its value.
  const bool is_deleted = std::ranges::all_of(set.siblings(), &Sibling::tombstone);
  for (auto& [dot, known] : expiring_) {
    if (!known.replaced_in && (known.value || is_deleted) && set.context().covers(dot) &&
        std::ranges::count(set.siblings(), dot, &Sibling::dot) == 0)
      known.replaced_in = set.context();
  }
}

bool StoredVersions::may_have_expired(const client::Value& value,
                                      const replication::VersionVector& seen, WallTime time) const {
  return std::ranges::any_of(expiring_, [&](const auto& one) {
    const Expiring& known = one.second;
    return (!known.value || known.value == value.value) && known.earliest <= time &&
           (!known.replaced_in || !seen.covers(*known.replaced_in));
  });
}

bool StoredVersions::has_unchosen(const replication::VersionVector& seen,
                                  const replication::VersionVector& context) const {
  std::optional<replication::Dot> lacked;
  for (const auto& [id, set] : proposals_) {
    if (lacked && !set.context().covers(*lacked)) return true;
    for (const replication::Sibling& one : set.siblings()) {
      if (one.dot.actor == replication::serial_actor() && seen.covers(one.dot) &&
          !context.covers(one.dot))
        lacked = one.dot;
    }
  }
  return false;
}

std::optional<Violation> FeedMirror::change(const Event& event, const StoredVersions& stored,
                                            const ClockDoubt& clocks, const Excuses& excuses) {
  if (!event.context || !event.key.starts_with(prefix_))
    return Violation{"phantom", event.key, "is outside its prefix or has no context"};
  const replication::VersionVector& context = *event.context;
  State& state = states_[event.key];
  const State last = std::exchange(state, {event.values, context, state.seen, event.read});
  state.seen.merge(context);

  const Violation older{"older", event.key, "comes after a newer state"};
  const bool has_shrunk = !context.covers(last.context);
  if (!may_be_purged(event.key)) return has_shrunk ? std::optional(older) : std::nullopt;
  if (event.values.empty() || !last.seen.covers(context)) return std::nullopt;
  if (!has_shrunk && !last.values.empty()) return std::nullopt;

  const WallTime gone = fake::wall_at(last.read.until + clocks.during(last.read));
  const auto had_expired = [&](const client::Value& value) {
    return stored.may_have_expired(value, last.seen, gone);
  };
  if (excuses.use_if("expired_event",
                     !has_shrunk && std::ranges::all_of(event.values, had_expired)) ||
      excuses.use_if("unchosen_event", event.is_local && stored.has_unchosen(last.seen, context)))
    return std::nullopt;
  return older;
}

void FeedMirror::reset() {
  for (auto& [key, state] : states_) state.is_stale = true;
  has_all_ = true;
}

void FeedMirror::forget_order() {
  for (auto& [key, state] : states_) state.context = state.seen = {};
}

void FeedMirror::synced(Instant now) {
  for (auto& [key, state] : states_) {
    if (!state.is_stale) continue;
    state.values.clear();
    state.read.until = now;
  }
}

std::optional<Violation> FeedMirror::judge_final(const std::string& key,
                                                 const std::vector<client::Value>& values) const {
  const auto is_same = [](const client::Value& a, const client::Value& b) {
    return a.value == b.value && a.expires == b.expires && a.type == b.type;
  };
  const auto found = states_.find(key);
  if (found == states_.end() ? values.empty()
                             : std::ranges::equal(found->second.values, values, is_same))
    return std::nullopt;
  return Violation{"unheard", key, "never comes"};
}

}  // namespace parley::sim
