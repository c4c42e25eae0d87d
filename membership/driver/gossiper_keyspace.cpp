// GossiperDriver: carries out changes of keyspaces (keyspace_plan.h).
#include <algorithm>
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

// One change under way.
struct GossiperDriver::KeyspaceSetting {
  KeyspaceId id;
  KeyspacePlan plan;
  Instant deadline;
  std::function<void(Result<KeyspaceRecord>)> done;
};

void GossiperDriver::change_keyspace(const KeyspaceId& id, const KeyspaceChange& change,
                                     Duration timeout,
                                     std::function<void(Result<KeyspaceRecord>)> done) {
  if (has_layout()) return propose_levels(id, change, timeout, std::move(done));
  const Instant deadline = loop_.now() + timeout;
  const auto setting = std::make_shared<KeyspaceSetting>(
      KeyspaceSetting{id, KeyspacePlan(change), deadline, std::move(done)});
  // A disk, our own too, may take for ever.
  loop_.start_timer(deadline, lifetime_.guard([this, setting] {
    end_keyspace(setting, ErrorCode::Unknown, "too few members stored the keyspace in time");
  }));
  loop_.post(lifetime_.guard([this, setting] { try_keyspace(setting); }));
}

void GossiperDriver::try_keyspace(const std::shared_ptr<KeyspaceSetting>& setting) {
  KeyspacePlan& plan = setting->plan;
  if (plan.ending()) return;
  if (!view_ || leaving_) {
    return end_keyspace(setting, ErrorCode::Unavailable, "this node is no member of a cluster");
  }
  const auto held = records_.keyspaces().find(setting->id);
  if (held == records_.keyspaces().end()) {
    return end_keyspace(setting, ErrorCode::NotFound, "there is no such keyspace");
  }
  const auto& ring_nodes = records_.ring()->nodes();
  std::vector<Endpoint> others;
  for (const NodeId& node : ring_nodes) {
    if (node != self_.node && view_->is_up(node)) others.push_back(records_.find(node)->peer());
  }
  const bool counts = std::binary_search(ring_nodes.begin(), ring_nodes.end(), self_.node);
  const auto record = plan.begin(held->second, ring_nodes.size(), others.size() + (counts ? 1 : 0));
  if (!record) return keyspace_next(setting, KeyspacePlan::Next::End);
  SwimOutbox out;
  out.changed = records_.merge(*record);
  save([this, setting, counts, attempt = plan.attempt()] {
    if (!counts) return;
    keyspace_next(setting, setting->plan.holds(attempt, records_.keyspaces().at(setting->id)));
  });
  for (const Endpoint& other : others) ask_keyspace(setting, other, *record);
  carry_out(std::move(out));
}

// Whoever holds something else than it was asked to says what.
void GossiperDriver::ask_keyspace(const std::shared_ptr<KeyspaceSetting>& setting,
                                  const Endpoint& other, const HeldKeyspace& record) {
  call(other, runtime::Verb::KeyspaceSet, encode_keyspace_set(record),
       setting->deadline - loop_.now(),
       [this, setting, record, attempt = setting->plan.attempt()](const Result<Bytes>& answer) {
         if (answer.ok() && answer->empty()) {
           return keyspace_next(setting, setting->plan.holds(attempt, record));
         }
         const auto theirs =
             answer.ok() ? decode_keyspace_set(*answer) : Result<HeldKeyspace>(answer.error());
         if (!theirs.ok()) return keyspace_next(setting, setting->plan.fails(attempt));
         SwimOutbox news;
         news.changed = records_.merge(*theirs);
         if (news.changed) save([] {});
         carry_out(std::move(news));
         keyspace_next(setting, setting->plan.holds(attempt, *theirs));
       });
}

void GossiperDriver::keyspace_next(const std::shared_ptr<KeyspaceSetting>& setting,
                                   KeyspacePlan::Next next) {
  if (next == KeyspacePlan::Next::Again) {
    const auto most = static_cast<std::uint64_t>(setting->plan.pause_most().count());
    const Duration pause(static_cast<std::int64_t>(random_.below(most)));
    loop_.start_timer(loop_.now() + pause,
                      lifetime_.guard([this, setting] { try_keyspace(setting); }));
  }
  if (next != KeyspacePlan::Next::End) return;
  const Status& ending = *setting->plan.ending();
  if (!setting->done) return;
  const auto done = std::exchange(setting->done, nullptr);
  if (!ending.ok()) return done(ending.error());
  done(records_.keyspaces().at(setting->id).record);
}

void GossiperDriver::end_keyspace(const std::shared_ptr<KeyspaceSetting>& setting, ErrorCode code,
                                  std::string why) {
  setting->plan.end(code, std::move(why));
  keyspace_next(setting, KeyspacePlan::Next::End);
}

}  // namespace parley::membership
