// ClusterAdminService: answers operators from what this node knows and from what it asks its peers
// (peer_calls.h), and answers its peers. A driver; loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/admin/changes/change_router.h"
#include "api/admin/cluster_admin.h"
#include "api/admin/dc_admin.h"
#include "api/admin/fault_desk.h"
#include "api/admin/finding_clearer.h"
#include "api/admin/slow_service.h"
#include "api/admin/stop_check.h"
#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "membership/peers.h"
#include "repair/repair.h"
#include "replication/replication.h"
#include "runtime/loop.h"
#include "runtime/rpc/rpc.h"
#include "storage/store.h"

namespace parley::repair {
class Purge;
}

namespace parley::api {

class PartitionService;

struct ClusterAdminWorld {
  runtime::Loop& loop;
  runtime::Rpc& rpc;
  storage::Store& store;
  membership::Gossiper& gossiper;
  replication::Replication& replication;
  repair::Repair& repair;
  KeyspaceAdmin& keyspaces;
  SlotSumService& slot_sums;
  // What `info` answers.
  std::function<client::NodeInfo()> self;
  FaultDesk* faults;  // null: not allowed
  RingWorld ring = {};
  repair::Purge* purge = nullptr;  // null: the status leaves it out
  UserAdmin* users = nullptr;      // null: there is no secret
  // Why this node and that peer refuse each other; empty: they do not.
  std::function<std::string(const Endpoint&)> refusal = nullptr;
  PartitionService* partitions = nullptr;  // null: the doctor leaves them out
  CompactionService* compactions = nullptr;
  SnapshotService* snapshots = nullptr;
};

class ClusterAdminService final : public ClusterAdmin {
 public:
  explicit ClusterAdminService(ClusterAdminWorld world);

  void status(Duration timeout, Done<client::ClusterStatus> done) override;
  void can_stop(const client::StopQuestion& question, Duration timeout,
                const Done<client::StopVerdict>& done) override;
  Result<client::RingInfo> ring() override;
  client::NodeInfo info() override;
  doctor::Facts own_facts() override;
  std::vector<client::GossipRow> gossip() override;
  Result<std::vector<client::ReplicaAddress>> endpoints(const std::string& keyspace,
                                                        const Bytes& key) override;
  void hints(Duration timeout, Done<client::Gathered<client::HintRow>> done) override;
  void drop_hints(const std::string& target, Duration timeout, Done<std::uint64_t> done) override;
  void clear_finding(const std::string& id, Duration timeout,
                     const Done<client::Gathered<std::string>>& done) override {
    clearer_.clear(ready_view(), id, timeout, done);
  }
  void repair(bool wait, Duration timeout, Done<std::uint64_t> done) override;
  void repair_status(Duration timeout, Done<client::Gathered<client::RepairRow>> done) override;
  void conflicts(const std::string& keyspace, Bytes after, std::size_t limit, Duration timeout,
                 Done<client::ConflictPage> done) override;
  Result<client::KeyspaceInfo> keyspace(const std::string& name) override;
  void set_consistency(const std::string& name, const std::string& read_level,
                       const std::string& write_level, Duration timeout,
                       Done<client::KeyspaceInfo> done) override;
  Result<std::vector<client::FaultRow>> faults() override;
  Result<std::uint64_t> inject_fault(const client::FaultSpec& spec) override;
  Result<std::uint64_t> heal_faults(std::uint64_t id, const std::string& peer,
                                    const std::string& note) override;
  Result<client::NodeLatencies> latencies() override;
  void change_ring(const client::RingOrder& order, Duration timeout,
                   Done<client::RingPlan> done) override;
  void ring_change(Duration timeout, Done<client::RingChange> done) override;
  void ring_history(Duration timeout, Done<client::Gathered<client::RingEvent>> done) override;
  void purge(WallTime target, Duration timeout, Done<client::PurgeStatus> done) override;
  void partitions(Duration timeout, const Done<doctor::Partitions>& done) override;
  void slow_requests(Duration timeout,
                     const Done<client::Gathered<client::SlowRequest>>& done) override;
  SlotSumService& slot_sums() override { return world_.slot_sums; }
  UserAdmin* user_admin() override { return world_.users; }
  CompactionService* compactions() override { return world_.compactions; }
  SnapshotService* snapshots() override { return world_.snapshots; }
  KeyspaceAdmin& keyspace_admin() override { return world_.keyspaces; }
  DcAdmin& dc_admin() override { return dcs_; }

 private:
  void serve_peers();
  template <typename T>
  void fail_later(Done<T> done, Error error);

  Result<membership::ViewPtr> ready_view() const;
  Result<FaultDesk*> fault_desk() const;
  PeerLoad local_load() const;
  std::vector<PeerHintTotal> local_hints() const;
  std::vector<PeerSyncRow> local_sync() const;
  void local_conflicts(ConflictQuestion question, Done<ConflictPart> done);
  struct StatusParts;
  client::ClusterStatus status_of(const membership::View& view, const StatusParts& parts) const;
  // Asks all nodes for their items, and turns each of those into a row by `row_of`.
  template <typename Row, typename Call, typename RowOf>
  void gather_rows(const Call& call, RowOf row_of, Duration timeout,
                   Done<client::Gathered<Row>> done);

  const ClusterAdminWorld world_;
  StopCheck stop_check_{world_.loop, world_.rpc, [this] { return world_.gossiper.view(); }};
  FindingClearer clearer_{world_.loop, world_.rpc, world_.store};
  ChangeRouter changes_;
  DcAdmin dcs_;
  SlowService slow_{world_.loop, world_.rpc, [this] { return world_.replication.request_log(); },
                    [this] { return ready_view(); }};
  std::map<NodeId, PeerLoad> loads_;  // Each member's last report, for when it is silent.
  membership::Peers peers_{world_.loop, world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::api
