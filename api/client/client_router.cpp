#include "api/client/client_router.h"

#include <algorithm>
#include <functional>
#include <set>

namespace parley::client {

namespace {

void append_new(std::vector<Endpoint>& to, const std::vector<Endpoint>& from) {
  for (const Endpoint& endpoint : from) {
    if (std::find(to.begin(), to.end(), endpoint) == to.end()) to.push_back(endpoint);
  }
}

}  // namespace

std::vector<Endpoint> ClientRouter::up_replicas(Slot slot, std::string_view keyspace) const {
  const auto known = keyspaces_.find(keyspace);
  const bool is_known = known != keyspaces_.end() && known->second.factor > 0;
  const std::uint32_t factor = is_known ? known->second.factor : replication_factor_;
  std::vector<Endpoint> out;
  for (const NodeId& node : ring_->preference_list(slot, factor)) {
    const auto found = nodes_.find(node);
    if (found != nodes_.end() && found->second.up) out.push_back(found->second.client);
  }
  return out;
}

std::vector<Endpoint> ClientRouter::order(Purpose purpose, std::optional<Slot> slot, Instant now,
                                          bool is_timed, std::string_view keyspace,
                                          bool to_leader) {
  std::vector<Endpoint> wanted;
  if (learn_ && ring_ != nullptr && (purpose == Purpose::Read || purpose == Purpose::Write)) {
    if (slot) wanted = up_replicas(*slot, keyspace);
    if (slot && !to_leader) {
      if (purpose == Purpose::Read && !wanted.empty()) {
        const auto shift = static_cast<std::ptrdiff_t>(turn_++ % wanted.size());
        std::rotate(wanted.begin(), wanted.begin() + shift, wanted.end());
      }
      using Probe = Laggards<Endpoint>::Probe;
      // Reads need not find out for themselves what writes have shown.
      if (purpose == Purpose::Read)
        slow_writers_.put_last(wanted, 1, std::identity(), Probe::No, now);
      laggards(purpose).put_last(wanted, 1, std::identity(), is_timed ? Probe::Yes : Probe::No,
                                 now);
    }
    append_others(wanted);
  }
  append_new(wanted, given_);
  if (dc_.has_dcs()) return local_first(std::move(wanted), now);
  return healthy_first(std::move(wanted), now);
}

void ClientRouter::append_others(std::vector<Endpoint>& replicas) const {
  replicas.reserve(endpoints_.size() + given_.size());
  for (std::size_t i = 0, count = machines_.empty() ? 0 : replicas.size(); i < count; ++i) {
    if (const Endpoint* machine = machine_of(replicas[i])) append_new(replicas, {*machine});
  }
  const auto chosen = std::ssize(replicas);
  for (const Endpoint& endpoint : endpoints_) {
    const auto end = replicas.begin() + chosen;
    if (std::find(replicas.begin(), end, endpoint) == end) replicas.push_back(endpoint);
  }
}

const Endpoint* ClientRouter::machine_of(const Endpoint& node) const {
  const auto found = machines_.find(node);
  return found == machines_.end() ? nullptr : &found->second;
}

std::vector<Endpoint> ClientRouter::local_first(std::vector<Endpoint> wanted, Instant now) {
  if (learn_) append_new(wanted, dc_.referrals());
  const auto is_local = [this](const Endpoint& one) { return !dc_.is_remote(one); };
  std::stable_partition(wanted.begin(), wanted.end(), is_local);
  wanted = healthy_first(std::move(wanted), now);
  const auto remote = std::find_if_not(wanted.begin(), wanted.end(), is_local);
  if (remote != wanted.end()) std::stable_partition(remote + 1, wanted.end(), is_local);
  return wanted;
}

std::vector<Endpoint> ClientRouter::healthy_first(std::vector<Endpoint> wanted, Instant now) {
  std::vector<Endpoint> out, penalised;
  for (Endpoint& endpoint : wanted) {
    const auto penalty = penalties_.find(endpoint);
    if (penalty == penalties_.end()) {
      out.push_back(std::move(endpoint));
    } else if (out.empty() && now >= penalty->second.until) {
      // This request finds out; the others keep away until it has.
      penalty->second.until = now + penalty->second.length;
      out.push_back(std::move(endpoint));
    } else {
      penalised.push_back(std::move(endpoint));
    }
  }
  out.insert(out.end(), std::make_move_iterator(penalised.begin()),
             std::make_move_iterator(penalised.end()));
  return out;
}

std::optional<Endpoint> ClientRouter::home(Slot slot, Instant now) const {
  if (!learn_ || ring_ == nullptr) return std::nullopt;
  for (const Endpoint& endpoint : up_replicas(slot, {})) {
    const auto penalty = penalties_.find(endpoint);
    if (penalty == penalties_.end() || now >= penalty->second.until) return endpoint;
  }
  return std::nullopt;
}

bool ClientRouter::should_learn(Instant now) {
  if (!learn_) return false;
  if (asked_at_ && now < *asked_at_ + kLearnPause) return false;
  if (learned_at_ && !doubted_ && now < *learned_at_ + kTopologyAge) return false;
  asked_at_ = now;
  return true;
}

void ClientRouter::learned(const Topology& topology, Instant now) {
  if (!dc_.learned(topology) || !learn_) return;
  std::vector<ring::RingRecord> records;
  std::map<NodeId, KnownNode> nodes;
  for (const Topology::Node& node : topology.nodes) {
    nodes[node.node] = {node.client, node.up};
    if (node.slots.empty()) continue;
    ring::RingRecord record;
    record.node = node.node;
    record.version = 1;
    record.status = ring::RingStatus::Normal;
    record.slots = node.slots;
    record.rack = node.rack;
    record.machine = node.machine;
    record.spreads = !node.rack.empty();
    std::sort(record.slots.begin(), record.slots.end());
    record.slots.erase(std::unique(record.slots.begin(), record.slots.end()), record.slots.end());
    records.push_back(std::move(record));
  }
  if (records.empty() || topology.replication_factor == 0) return;  // not a member yet
  // The same ring is not built again: 64 vnodes times the nodes, every few seconds. The digest told
  // covers racks also where they do not count: the ring built here may have another.
  if (ring_ == nullptr || ring_digest_ != topology.ring_digest) {
    ring_ = ring::Ring::build(records);
    ring_digest_ = topology.ring_digest;
  }
  replication_factor_ = topology.replication_factor;
  nodes_ = std::move(nodes);
  list_endpoints(topology);
  learned_at_ = now;
  doubted_ = false;
}

void ClientRouter::list_endpoints(const Topology& topology) {
  machines_.clear();
  endpoints_.clear();
  std::set<Endpoint> seen;
  const auto add = [&](const Endpoint& endpoint) {
    if (seen.insert(endpoint).second) endpoints_.push_back(endpoint);
  };
  for (const bool up : {true, false}) {
    for (const Topology::Node& node : topology.nodes) {
      if (node.up != up || node.machine_port == 0) continue;
      machines_[node.client] = node.machine_endpoint();
      add(node.machine_endpoint());
    }
    for (const auto& [id, node] : nodes_) {
      if (node.up == up) add(node.client);
    }
  }
}

bool ClientRouter::should_learn_keyspace(std::string_view keyspace, Instant now) {
  if (!learn_ || keyspace.empty() || keyspace == "default") return false;
  if (keyspace.size() > kMaxNameBytes) return false;
  if (keyspace_asked_at_ && now < *keyspace_asked_at_ + kLearnPause) return false;
  const auto known = keyspaces_.find(keyspace);
  if (known != keyspaces_.end() && now < known->second.learned_at + kTopologyAge) return false;
  keyspace_asked_at_ = now;
  return true;
}

void ClientRouter::learned_keyspace(const std::string& keyspace, std::uint32_t factor, Instant now,
                                    Partitioner partitioner) {
  if (keyspaces_.size() >= kMaxKeyspaces) keyspaces_.clear();
  keyspaces_[keyspace] = {factor, now, partitioner};
  keyspace_asked_at_.reset();
}

Partitioner ClientRouter::partitioner(std::string_view keyspace) const {
  const auto known = keyspaces_.find(keyspace);
  return known == keyspaces_.end() ? kWholeKeys : known->second.partitioner;
}

void ClientRouter::answered(const Endpoint& endpoint) { penalties_.erase(endpoint); }

void ClientRouter::waited(const Endpoint& endpoint, Purpose purpose, Duration time, Instant now) {
  laggards(purpose).answered(endpoint, time, now);
}

void ClientRouter::failed(const Endpoint& endpoint, Instant now) {
  doubted_ = true;
  Penalty& penalty = penalties_[endpoint];
  // Many requests fail of one cause: that counts once.
  if (penalty.length > Duration{} && now < penalty.until) return;
  penalty.length = std::clamp(penalty.length * 2, kPenaltyLeast, kPenaltyMost);
  penalty.until = now + penalty.length;
}

}  // namespace parley::client
