// What must hold of the keys of SerialClients.
#include <algorithm>

#include "replication/version/purgeable.h"
#include "tests/sim/serial/key_verdict.h"
#include "tests/sim/serial/serial_clients.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/verdicts.h"

namespace parley::sim {
namespace {

constexpr Duration kCoreTimeout = 5s, kRecoveryTimeout = 120s, kSerialPurgeTimeout = 180s;

}  // namespace

// The last error, if no call succeeds by then.
std::optional<Error> SerialClients::try_until(Key& key, KeyOp::Kind kind, const SimProcess& node,
                                              Instant limit) {
  KeyUse use = key.use;
  use.is_fenced = false;
  for (bool is_overloaded = false;; scene_.pass(1s)) {
    KeyCall& call = new_call(key, kind, use);
    // A busy key may have no room for more op-ids of callers, but must take those of the library.
    if (is_overloaded) call.id = {};
    call.level = "quorum";
    const auto results = std::make_shared<std::vector<client::ApplyResult>>();
    attempt(key, call, &node, Door::kTimeout, [results](auto& one) { results->push_back(one); });
    if (!scene_.world.run_until([&] { return !results->empty(); }, 2 * Door::kTimeout))
      return Error{ErrorCode::Internal, "the call did not end"};
    if (!results->front().error || scene_.world.now() >= limit) return results->front().error;
    is_overloaded = results->front().error->code == ErrorCode::Overloaded;
  }
}

bool SerialClients::must_call(Key& key, KeyOp::Kind kind, const SimProcess& node, Instant limit) {
  const auto error = try_until(key, kind, node, limit);
  if (error) {
    scene_.fail("available", key.name,
                "a call is refused although nothing is broken: " + error->message);
  }
  return !error;
}

bool SerialClients::must_clear(Key& key, bool is_readable, const SimProcess& node, Instant limit) {
  if (is_readable && key.use.kind == KeyUse::Kind::Value &&
      !must_call(key, KeyOp::Kind::Read, node, limit))
    return false;
  scene_.pass(1ms);  // or the delete would excuse a read that finds nothing
  return must_call(key, KeyOp::Kind::Clear, node, limit);
}

bool SerialClients::has_majority(const Key& key, const std::vector<SimProcess*>& nodes) const {
  const auto is_there = [&](const NodeId& owner) {
    return std::ranges::count(nodes, scene_.ledger.address_of(owner), &SimProcess::name) > 0;
  };
  return scene_.layouts->ledger().has_quorum(key.name, is_there);
}

void SerialClients::must_serve(const std::vector<SimProcess*>& core) {
  const auto agrees_with_most = [&](SimProcess* node) {
    const auto agrees = [node](SimProcess* other) {
      return is_clock_sound(node->wall(), {other->wall()}, 1);
    };
    return 2 * std::ranges::count_if(first_nodes(core), agrees) >
           std::ssize(first_nodes(scene_.nodes));
  };
  if (scene_.history.excuses.use_if("no_agreed_time", std::ranges::none_of(core, agrees_with_most)))
    return;
  for (std::size_t i = 0; i < used_keys_; ++i) {
    Key& key = keys_[i];
    if (!has_majority(key, core) || key.use.kind != KeyUse::Kind::Value) continue;
    const SimProcess& node = *core[i % core.size()];
    const Instant limit = scene_.world.now() + kCoreTimeout;
    if (const auto error = try_until(key, KeyOp::Kind::Increment, node, limit)) {
      return scene_.fail("serves", key.name,
                         node.name() + ", in a healed core, refuses commands: " + error->message);
    }
  }
}

bool SerialClients::has_converged(const Key& key) {
  const auto result = scene_.door(scene_.witness()).inspect(key.name);
  if (!result) return false;
  std::set<decltype(result->replicas.front().digest)> digests;
  for (const auto& row : result->replicas) {
    const auto is_lost = [&](auto& node) {
      return node->name() == row.address && scene_.is_lost(*node);
    };
    if (std::ranges::any_of(scene_.nodes, is_lost)) continue;
    if (!row.reachable) return false;
    digests.insert(row.digest);
  }
  return digests.size() == 1;
}

void SerialClients::must_recover(bool has_purges) {
  std::vector<SimProcess*> nodes;
  for (const auto& node : scene_.nodes) {
    if (!scene_.is_lost(*node)) nodes.push_back(node.get());
  }
  const Instant limit = scene_.world.now() + kRecoveryTimeout;
  const Excuses& excuses = scene_.history.excuses;
  std::vector<Key*> dead;
  for (std::size_t i = 0; i < used_keys_; ++i) {
    Key& key = keys_[i];
    if (excuses.use_if("unreadable_key", !has_majority(key, nodes))) continue;
    // A key whose only copy has rotted can be neither compared nor read, but it can be deleted.
    const bool is_readable =
        !excuses.use_if("unreadable_key", has_only_damaged_copies(scene_, key.name));
    for (; is_readable && !has_converged(key); scene_.pass(500ms)) {
      if (scene_.world.now() >= limit)
        return scene_.fail("converge", key.name, "the replicas differ long after healing");
    }
    if (!must_clear(key, is_readable, *nodes[i % nodes.size()], limit)) return;
    if (!has_purges || excuses.use_if("listed_op_ids", key.use.has_callers_ids)) continue;
    if (!excuses.use_if("lost_member", nodes.size() < scene_.nodes.size())) dead.push_back(&key);
  }
  must_vanish(dead);
}

void SerialClients::reuse_lost_keys() {
  using enum KeyOp::Kind;
  constexpr int kRounds = 3;
  const Instant limit = scene_.world.now() + kRecoveryTimeout;
  const SimProcess& node = scene_.witness();
  std::vector<Key*> reused;
  for (Key& key : keys_) {
    if (!key.history.is_lost() || !losses_.end(key.name)) continue;
    key.history.end_loss();
    if (!must_call(key, Clear, node, limit)) return;
    if (key.use.is_fenced && !must_call(key, Unfence, node, limit)) return;
    reused.push_back(&key);
  }
  const auto open = std::make_shared<int>(0);
  for (int round = 0; round < kRounds && !reused.empty(); ++round) {
    scene_.pass(1ms);  // so that rounds are not concurrent
    for (Key* key : reused) {
      for (const bool is_plain : {true, false}) {
        ++*open;
        start_call(*key, draw_kind(key->use, is_plain, random_), draw_node(), [open] { --*open; });
      }
    }
    scene_.world.run_until([&open] { return *open == 0; }, 2 * Door::kTimeout);
  }
  for (Key* key : reused) {
    if (!must_clear(*key, true, node, limit)) return;
  }
}

// A wrong clock may have given a record a time that no purge of this run reaches.
bool SerialClients::has_purgeable_row(const Key& key) {
  std::optional<WallTime> due;
  for (const auto& node : scene_.nodes) {
    const auto copy = scene_.truth.look(node->name(), key.name);
    if (!copy || copy->condition != storage::Condition::Sound) continue;
    const WallTime time = purge_time(copy->record);
    due = std::max(due.value_or(WallTime{}), time == replication::kNeverPurged ? WallTime{} : time);
  }
  return due && !scene_.history.excuses.use_if(
                    "dated_ahead",
                    clocks_.far_off() > 0 && *due > fake::wall_at(scene_.world.now() + 1min));
}

// The lowest token shows the checker whether the fence has held.
void SerialClients::lift_fence(Key& key, Instant limit) {
  KeyCall stale{
      {.kind = KeyOp::Kind::Fence, .fence = 1, .begun = scene_.world.now()}, "quorum", "FENCE 1"};
  stale.commands = {{"FENCE", "1"}};
  KeyCall& call = key.history.add(std::move(stale));
  attempt(key, call, &scene_.witness(), Door::kTimeout, [](const auto&) {});
  scene_.world.run_until([&call] { return call.is_answered(); }, 2 * Door::kTimeout);
  scene_.pass(1ms);  // so that the two are not concurrent
  try_until(key, KeyOp::Kind::Unfence, scene_.witness(), limit);
}

// Keys with a fence have to outlast the purge of the others.
void SerialClients::must_vanish(const std::vector<Key*>& keys) {
  std::vector<Key*> fenced, others;
  for (Key* key : keys) (key->use.is_fenced ? fenced : others).push_back(key);
  await_purge(others);
  const Instant limit = scene_.world.now() + kRecoveryTimeout;
  for (Key* key : fenced) lift_fence(*key, limit);
  await_purge(fenced);
}

void SerialClients::await_purge(const std::vector<Key*>& keys) {
  const Instant limit = scene_.world.now() + kSerialPurgeTimeout;
  for (Key* key : keys) {
    for (; has_purgeable_row(*key); scene_.pass(5s)) {
      if (scene_.world.now() >= limit)
        return scene_.fail("unpurged", key->name, "a row stays long after its delete");
      // A late write may have come.
      if (scene_.door(scene_.witness()).read(key->name, "one").found)
        try_until(*key, KeyOp::Kind::Clear, scene_.witness(), limit);
    }
  }
}

void SerialClients::judge() {
  for (const Key& key : std::span(keys_).first(used_keys_)) {
    const ClockDoubt doubt = clocks_.doubt(scene_.history.replicas_of(key.name).min_in_dc() == 1);
    if (const auto found = judge_key(key.history, doubt, scene_.history.excuses))
      scene_.fail(found->rule, key.name, found->what);
  }
  const auto& violations = scene_.report.violations;
  const auto watched = std::ranges::find(
      keys_, scene_.options.watch.value_or(violations.empty() ? "" : violations.front().key),
      &Key::name);
  if (watched == keys_.end()) return;
  const auto& story = watched->history.story();
  scene_.changes.insert(scene_.changes.end(), story.begin(), story.end());
}

}  // namespace parley::sim
