#include "tests/sim/doctor/default_requests.h"

#include <algorithm>

#include "api/client/client_requests.h"
#include "node/level_probe.h"
#include "replication/dc_levels.h"
#include "replication/default_levels.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {
namespace {

std::string probe_key_in(Slot slot, const std::string& prefix) {
  thread_local std::map<std::string, std::vector<std::uint32_t>> by_prefix;
  std::vector<std::uint32_t>& numbers = by_prefix[prefix];
  if (numbers.empty()) {
    numbers.resize(kSlotCount);
    for (std::uint32_t number = 1, found = 0; found < kSlotCount; ++number) {
      std::uint32_t& place = numbers[slot_of(hash64(prefix + std::to_string(number)))];
      if (std::exchange(place, number) == 0) ++found;
    }
  }
  return prefix + std::to_string(numbers[slot]);
}

class DefaultRequests {
 public:
  DefaultRequests(Scene& scene, Situation& truth) : scene_(scene), truth_(truth) {}

  void run() {
    for (const auto& node : scene_.nodes) {
      if (!node->ready() || truth_.broken.stopped.contains(node->name())) continue;
      if (truth_.unused.contains(node->name())) continue;
      const membership::ViewPtr view = node->view();
      for (const membership::KeyspaceRecord& keyspace : view->keyspaces) {
        if (!keyspace.is_system()) send(*node, *view, keyspace);
      }
    }
    PARLEY_CHECK(scene_.world.run_until([this] { return open_ == 0; }, 10 * Door::kTimeout));
    for (auto& [place, now] : outcomes_) {
      Service& all = truth_.services[place.first].try_emplace(place.second, now).first->second;
      now.has_failed |= all.has_failed;
      if (all.lasting_error.empty()) now.lasting_error.clear();
      all = now;
    }
  }

 private:
  struct Sample {
    Slot slot = 0;
    double share = 0;  // of all keys, for which it stands
    bool has_full_owner = false;
  };
  using Samples = std::map<std::uint64_t, Sample>;  // by the sum of the owners' roles

  bool is_full(const NodeId& id) const {
    return truth_.broken.full.contains(scene_.ledger.address_of(id));
  }

  // Nodes of the same role could take each other's place in the fault.
  std::uint64_t role_of(const NodeId& id) {
    const auto [role, is_new] = roles_.try_emplace(id);
    if (!is_new) return role->second;
    const Breakage& broken = truth_.broken;
    const std::string node = scene_.ledger.address_of(id);
    std::string traits = std::to_string(scene_.history.dc_of(node));
    for (const NameSet* set : {&broken.full, &broken.wrong_clock, &broken.salvaged})
      traits += set->contains(node) ? 'y' : 'n';
    if (broken.unwritable.contains(node)) traits += 'u';
    for (const auto& [other, machine] : truth_.machines) {
      traits += broken.can_call(node, other) ? 'y' : 'n';
      traits += broken.can_call(other, node) ? 'y' : 'n';
    }
    return role->second = hash64(traits);
  }

  const Samples& samples_of(const membership::View& view,
                            const membership::KeyspaceRecord& keyspace) {
    Samples& samples = samples_[{view.layout->version, keyspace.name}];
    if (!samples.empty()) return samples;
    const ring::Ring& before = view.change ? view.change->before() : *view.ring;
    const ring::Ring& after = view.change ? view.change->after() : *view.ring;
    std::set<Slot> ends;
    for (const ring::Ring* ring : {&before, &after}) {
      for (const auto& vnode : ring->vnodes()) ends.insert(vnode.slot);
    }
    Slot previous = *ends.rbegin();
    for (const Slot slot : ends) {
      std::uint64_t roles = 0;
      bool has_full_owner = false;
      for (const NodeId& owner : before.preference_list(slot, keyspace.before().factors)) {
        roles += role_of(owner);
        has_full_owner |= is_full(owner);
      }
      for (const NodeId& owner : after.preference_list(slot, keyspace.after().factors)) {
        roles += role_of(owner) >> 8;
        has_full_owner |= is_full(owner);
      }
      samples[roles].has_full_owner = has_full_owner;
      samples[roles].slot = slot;
      samples[roles].share += static_cast<Slot>(slot - previous) / static_cast<double>(kSlotCount);
      previous = slot;
    }
    return samples;
  }

  void send(const SimProcess& node, const membership::View& view,
            const membership::KeyspaceRecord& keyspace) {
    const auto levels = replication::default_levels(keyspace);
    // A centre without replicas serves no local level, whether or not anything is broken.
    if ((is_local_level(levels.read) || is_local_level(levels.write)) &&
        keyspace.factors().of(view.self_dc) == 0)
      return;
    Service& service = outcomes_[{node.name(), keyspace.name}];
    service.is_ready = node::probe_level(view, keyspace.name, to_text(levels.read)).ok();
    const auto on_end = [this, &service](const Sample& sample, bool is_read) {
      ++open_;
      return [this, &service, sample, is_read](const auto& result) {
        --open_;
        if (!result.error) return;
        service.has_failed = true;
        service.lasting_error = result.error->message;
        service.fails_with_room |= !sample.has_full_owner;
        if (is_read) service.readable -= sample.share;
      };
    };
    client::ClientCore& core = scene_.door(node).core();
    for (const auto& [roles, sample] : samples_of(view, keyspace)) {
      // Each write adds a sibling, so one key for all nodes would fill up.
      const std::string key = probe_key_in(sample.slot, node.name() + "-");
      // A key that a full owner has just missed needs a repair there, so it stands for no others.
      const std::string read = sample.has_full_owner ? probe_key_in(sample.slot, "unwritten") : key;
      client::WriteOptions options;
      options.keyspace = keyspace.name;
      options.op = core.mint_op();
      core.run(
          client::read_call(read, {"", keyspace.name, {}}, Door::kTimeout, on_end(sample, true)));
      core.run(
          client::write_call({key, "value", {}}, options, Door::kTimeout, on_end(sample, false)));
    }
  }

  Scene& scene_;
  Situation& truth_;
  std::map<NodeId, std::uint64_t> roles_;
  std::map<std::pair<membership::LayoutVersion, std::string>, Samples> samples_;
  std::map<std::pair<std::string, std::string>, Service> outcomes_;  // by node and keyspace
  std::size_t open_ = 0;
};

}  // namespace

void try_default_requests(Scene& scene, Situation& truth) { DefaultRequests(scene, truth).run(); }

}  // namespace parley::sim
