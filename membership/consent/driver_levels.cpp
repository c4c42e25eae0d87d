// ConsentDriver: carries out changes of levels (keyspace_plan.h).
#include <algorithm>
#include <utility>

#include "membership/consent/driver.h"
#include "membership/membership_codec.h"

namespace parley::membership {

// One change under way.
struct ConsentDriver::KeyspaceSetting {
  KeyspaceId id;
  KeyspacePlan plan;
  Instant deadline;
  std::function<void(Result<KeyspaceRecord>)> done;
};

void ConsentDriver::change_keyspace(const KeyspaceId& id, const KeyspaceChange& change,
                                    Duration timeout,
                                    std::function<void(Result<KeyspaceRecord>)> done) {
  const Instant deadline = world_.loop.now() + timeout;
  const auto setting = std::make_shared<KeyspaceSetting>(
      KeyspaceSetting{id, KeyspacePlan(change), deadline, std::move(done)});
  // A disk, our own too, may take for ever.
  world_.loop.start_timer(deadline, lifetime_.guard([this, setting] {
    end_keyspace(setting, ErrorCode::Unknown, "too few members stored the keyspace in time");
  }));
  world_.loop.post(lifetime_.guard([this, setting] { try_keyspace(setting); }));
}

void ConsentDriver::try_keyspace(const std::shared_ptr<KeyspaceSetting>& setting) {
  KeyspacePlan& plan = setting->plan;
  if (plan.ending()) return;
  if (!world_.view || world_.leaving) {
    return end_keyspace(setting, ErrorCode::Unavailable, "this node is no member of a cluster");
  }
  const auto held = world_.records.keyspaces().find(setting->id);
  if (held == world_.records.keyspaces().end()) {
    return end_keyspace(setting, ErrorCode::NotFound, "there is no such keyspace");
  }
  const auto& ring_nodes = world_.records.ring()->nodes();
  std::vector<Endpoint> others;
  for (const NodeId& node : ring_nodes) {
    if (node != world_.self.node && world_.view->is_up(node))
      others.push_back(world_.records.find(node)->peer());
  }
  const bool counts = std::binary_search(ring_nodes.begin(), ring_nodes.end(), world_.self.node);
  const auto record = plan.begin(held->second, ring_nodes.size(), others.size() + (counts ? 1 : 0));
  if (!record) return keyspace_next(setting, KeyspacePlan::Next::End);
  SwimOutbox out;
  out.changed = world_.records.merge(*record);
  host_.save([this, setting, counts, attempt = plan.attempt()] {
    if (!counts) return;
    keyspace_next(setting,
                  setting->plan.holds(attempt, world_.records.keyspaces().at(setting->id)));
  });
  for (const Endpoint& other : others) ask_keyspace(setting, other, *record);
  host_.carry_out(std::move(out));
}

// Whoever holds something else than it was asked to says what.
void ConsentDriver::ask_keyspace(const std::shared_ptr<KeyspaceSetting>& setting,
                                 const Endpoint& other, const HeldKeyspace& record) {
  host_.call(
      other, runtime::Verb::KeyspaceSet, encode_keyspace_set(record),
      setting->deadline - world_.loop.now(),
      [this, setting, record, attempt = setting->plan.attempt()](const Result<Bytes>& answer) {
        if (answer.ok() && answer->empty()) {
          return keyspace_next(setting, setting->plan.holds(attempt, record));
        }
        const auto theirs =
            answer.ok() ? decode_keyspace_set(*answer) : Result<HeldKeyspace>(answer.error());
        if (!theirs.ok()) return keyspace_next(setting, setting->plan.fails(attempt));
        SwimOutbox news;
        news.changed = world_.records.merge(*theirs);
        if (news.changed) host_.save([] {});
        host_.carry_out(std::move(news));
        keyspace_next(setting, setting->plan.holds(attempt, *theirs));
      });
}

void ConsentDriver::keyspace_next(const std::shared_ptr<KeyspaceSetting>& setting,
                                  KeyspacePlan::Next next) {
  if (next == KeyspacePlan::Next::Again) {
    const auto most = static_cast<std::uint64_t>(setting->plan.pause_most().count());
    const Duration pause(static_cast<std::int64_t>(world_.random.below(most)));
    world_.loop.start_timer(world_.loop.now() + pause,
                            lifetime_.guard([this, setting] { try_keyspace(setting); }));
  }
  if (next != KeyspacePlan::Next::End) return;
  const Status& ending = *setting->plan.ending();
  if (!setting->done) return;
  const auto done = std::exchange(setting->done, nullptr);
  if (!ending.ok()) return done(ending.error());
  done(world_.records.keyspaces().at(setting->id).record);
}

void ConsentDriver::end_keyspace(const std::shared_ptr<KeyspaceSetting>& setting, ErrorCode code,
                                 std::string why) {
  setting->plan.end(code, std::move(why));
  keyspace_next(setting, KeyspacePlan::Next::End);
}

}  // namespace parley::membership
