// Administration: the services that administer keyspaces, users and the cluster, wired together,
// and what they tell operators of this node. It stands on the floors, and outlives the listeners.
// Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/admin/cluster_admin_service.h"
#include "api/admin/compaction_service.h"
#include "api/admin/finding_metrics.h"
#include "api/admin/keyspace_admin.h"
#include "api/admin/partition_service.h"
#include "api/admin/slot_sums.h"
#include "api/admin/snapshot_service.h"
#include "api/admin/trash_service.h"
#include "api/admin/users/user_admin.h"
#include "api/kv/keyspace_editor.h"
#include "node/identity_watch.h"
#include "node/node_security.h"
#include "node/peer_refusals.h"
#include "node/seed_watch.h"
#include "node/start/node_identity.h"

namespace parley::node {

class Administration {
 public:
  struct World {
    const NodeConfig& config;
    const NodeIdentity& identity;
    Instant begun;
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    membership::Gossiper& gossiper;
    replication::Replication& replication;
    repair::Repair& repair;
    repair::Purge& purge;
    api::RingWorld ring;
    const NodeSecurity& security;
    const PeerRefusals& refusals;
    api::FaultDesk* faults;  // null: not allowed
    std::function<membership::ViewPtr()> serving_view;
    std::function<std::optional<std::string>()> not_ready;
    std::function<void()> users_ready;
    Logger log;
    MetricRegistry& metrics;
  };
  Administration(World world, SeedBook& seeds, Random& random);

  // Fails if the stored users cannot be read. cluster() needs its success.
  Status start();

  // A source appends the troubles that it sees now. It is called for each `info` and status.
  using ConditionSource = std::function<void(std::vector<client::NodeCondition>&)>;
  void add_conditions(ConditionSource source) { condition_sources_.push_back(std::move(source)); }

  api::ClusterAdmin& cluster() { return *cluster_; }
  api::kv::KeyspaceEditor& editor() { return editor_; }
  // Null without a secret.
  api::UserService* users() const { return users_.get(); }

 private:
  Status start_users();
  bool is_clock_off() const;
  client::NodeInfo info() const;

  const World world_;
  std::vector<ConditionSource> condition_sources_;
  const IdentityWatch identities_{world_.gossiper, world_.config.dc, world_.metrics};
  SeedWatch seeds_;
  const Gauge crashing_{
      world_.metrics, "nodes_crashing", "Nodes of this machine that keep crashing.",
      [this] { return static_cast<double>(world_.config.shared.crashing().size()); }};
  api::TrashService trash_;
  api::kv::KeyspaceEditor editor_;
  std::unique_ptr<api::UserService> users_;
  std::unique_ptr<api::UserAdmin> user_admin_;
  api::SlotSumService slot_sums_;
  api::PartitionService partitions_;
  api::KeyspaceAdmin keyspaces_;
  api::CompactionService compactions_;
  api::SnapshotService snapshots_;
  std::unique_ptr<api::ClusterAdminService> cluster_;
  std::optional<api::FindingMetrics> finding_metrics_;
};

}  // namespace parley::node
