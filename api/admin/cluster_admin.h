// ClusterAdmin: what an operator can ask of the cluster through one node, in the words of the
// client library. Loop thread only. Every `done` comes exactly once, shortly after the timeout at
// the latest, never inside the call, unless the ClusterAdmin is destroyed first.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/doctor/facts.h"
#include "api/schema/admin_rows.h"
#include "api/schema/peer_admin.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

class CompactionService;
class DcAdmin;
class SnapshotService;
class SlotSumService;
class KeyspaceAdmin;
class UserAdmin;

class ClusterAdmin {
 public:
  template <typename T>
  using Done = std::function<void(Result<T>)>;

  virtual ~ClusterAdmin() = default;

  virtual void status(Duration timeout, Done<client::ClusterStatus> done) = 0;
  virtual void can_stop(const client::StopQuestion& question, Duration timeout,
                        const Done<client::StopVerdict>& done) = 0;
  virtual Result<client::RingInfo> ring() = 0;
  virtual client::NodeInfo info() = 0;
  // The facts for which no peer has to be asked. gather_facts.h adds the others.
  virtual doctor::Facts own_facts() = 0;
  virtual std::vector<client::GossipRow> gossip() = 0;
  virtual Result<std::vector<client::ReplicaAddress>> endpoints(const std::string& keyspace,
                                                                const Bytes& key) = 0;
  // Of every node that is up and answers.
  virtual void hints(Duration timeout, Done<client::Gathered<client::HintRow>> done) = 0;
  // `target`: an address or a node id; empty: all. NotFound when there is no such node.
  virtual void drop_hints(const std::string& target, Duration timeout,
                          Done<std::uint64_t> done) = 0;
  virtual void clear_finding(const std::string& id, Duration timeout,
                             const Done<client::Gathered<std::string>>& done) = 0;
  // A round on every node that is up. With `wait`: the keys moved; Unknown when some did not end.
  virtual void repair(bool wait, Duration timeout, Done<std::uint64_t> done) = 0;
  virtual void repair_status(Duration timeout, Done<client::Gathered<client::RepairRow>> done) = 0;
  // Keys of which some node holds several live values. `limit` 0: 100.
  virtual void conflicts(const std::string& keyspace, Bytes after, std::size_t limit,
                         Duration timeout, Done<client::ConflictPage> done) = 0;
  virtual Result<client::KeyspaceInfo> keyspace(const std::string& name) = 0;
  // Level texts; empty: unchanged.
  virtual void set_consistency(const std::string& name, const std::string& read_level,
                               const std::string& write_level, Duration timeout,
                               Done<client::KeyspaceInfo> done) = 0;
  // Of this node; Refused where it does not allow faults. See fault_desk.h.
  virtual Result<std::vector<client::FaultRow>> faults() = 0;
  virtual Result<std::uint64_t> inject_fault(const client::FaultSpec& spec) = 0;
  virtual Result<std::uint64_t> heal_faults(std::uint64_t id, const std::string& peer,
                                            const std::string& note) = 0;
  // See change_router.h.
  virtual void change_ring(const client::RingOrder& order, Duration timeout,
                           Done<client::RingPlan> done) = 0;
  // What changes at the moment, and the rings that there were. See change_report.h.
  virtual void ring_change(Duration timeout, Done<client::RingChange> done) = 0;
  virtual void ring_history(Duration timeout, Done<client::Gathered<client::RingEvent>> done) = 0;
  virtual void purge(WallTime target, Duration timeout, Done<client::PurgeStatus> done) = 0;
  virtual SlotSumService& slot_sums() = 0;
  // The very large and very hot ones. `done` may come inside the call.
  virtual void partitions(Duration /*timeout*/, const Done<doctor::Partitions>& done) {
    done(doctor::Partitions{});
  }
  // The keys are there whoever asks.
  virtual void slow_requests(Duration timeout,
                             const Done<client::Gathered<client::SlowRequest>>& done) = 0;
  // What this node has measured.
  virtual Result<client::NodeLatencies> latencies() = 0;
  // Null: this node has no secret.
  virtual UserAdmin* user_admin() { return nullptr; }
  // Null: it has no files.
  virtual CompactionService* compactions() { return nullptr; }
  virtual SnapshotService* snapshots() { return nullptr; }
  virtual KeyspaceAdmin& keyspace_admin() = 0;
  virtual DcAdmin& dc_admin() = 0;
};

}  // namespace parley::api
