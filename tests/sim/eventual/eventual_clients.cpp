#include "tests/sim/eventual/eventual_clients.h"

#include "tests/sim/eventual/batch_clients.h"
#include "tests/sim/eventual/crdt_clients.h"
#include "tests/sim/eventual/followers.h"

namespace parley::sim {

struct EventualClients::Parts {
  explicit Parts(Scene& scene) : host(scene, "eventual clients", "127.0.13.1") {}

  // The first batch creates a keyspace, and those of the clients have the lowest numbers.
  void start_batches() {
    const auto layout = host.scene.layouts->ledger().newest();
    if (layout && layout->next_keyspace_number > host.scene.layouts->keyspaces())
      return batches.start();
    host.work_after(1s, [this] { start_batches(); });
  }
  void stored(const std::string& key, const replication::VersionSet& set) {
    host.losses.note_use(key);
    if (host.scene.ledger.is_batch_log(key)) return batches.logged(key, set);
    if (is_batch_key(key)) batches.stored(key, set);
    if (is_crdt_key(key)) crdts.stored(key, set);
    followers.stored(key, set);
  }
  bool is_well() const { return host.scene.report.violations.empty(); }

  ClientHost host;
  BatchClients batches{host};
  CrdtClients crdts{host};
  Followers followers{host};
};

EventualClients::EventualClients(Scene& scene) : parts_(std::make_unique<Parts>(scene)) {
  Parts& parts = *parts_;
  scene.ledger.on_record = parts.host.alive.guard(
      [&parts](const auto& key, const auto& set) { parts.stored(key, set); });
  for (const auto& [key, model] : scene.history.models()) parts.host.losses.note_use(key);
  // Most hand-overs are shorter than the pause between two calls.
  scene.layouts->on_epoch = parts.host.alive.guard([&parts, tell_others = scene.layouts->on_epoch] {
    if (tell_others) tell_others();
    parts.host.work_after(30ms, [&parts] {
      parts.batches.rush();
      parts.crdts.rush();
    });
  });
  for (const char* client : {"batches", "crdts", "followers"}) scene.history.excuses.expect(client);
  parts.start_batches();
  parts.crdts.start();
  if (scene.has(Feature::Chains)) parts.crdts.start_chains();
  parts.followers.start();
}

EventualClients::~EventualClients() { parts_->batches.count(); }

void EventualClients::stop() { parts_->host.is_stopped = true; }

void EventualClients::must_finish() {
  if (parts_->is_well()) parts_->batches.must_finish();
  if (parts_->is_well()) parts_->crdts.must_count();
  parts_->batches.delete_some();
  parts_->host.scene.pass(2s);
}

void EventualClients::must_stay() {
  parts_->batches.retry_some();
  parts_->host.scene.pass(2 * Door::kTimeout);
  if (parts_->is_well()) parts_->batches.must_finish();
  parts_->followers.must_catch_up();
}

void EventualClients::reuse_lost_keys() {
  std::vector<std::string> keys = parts_->batches.lost_keys();
  for (const std::string& key : parts_->crdts.lost_keys()) keys.push_back(key);
  parts_->host.end_losses(keys);
  parts_->batches.reuse_keys();
  parts_->crdts.reuse_keys();
  parts_->followers.resume();
  if (!keys.empty()) parts_->host.scene.pass(2 * Door::kTimeout);
}

void EventualClients::must_finish_reused() {
  parts_->batches.must_finish_reused();
  if (parts_->is_well()) parts_->crdts.must_count_reused();
  parts_->followers.must_learn_reused();
}

}  // namespace parley::sim
