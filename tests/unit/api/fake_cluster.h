// A node's client side without the node: a Coordinator and a ClusterAdmin whose answers the test
// decides, behind a real ClientListener on its own thread and loopback port.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "api/capnp/client_listener.h"
#include "runtime/asio/asio_loop.h"
#include "runtime/kj/kj_port.h"
#include "tests/unit/api/admin_parts.h"

namespace parley::fake {

NodeId node_id(std::uint8_t n);
membership::ViewPtr one_keyspace();

class Coordinator final : public replication::Coordinator {
 public:
  using Write =
      std::function<void(replication::WriteRequest, std::function<void(replication::WriteReply)>)>;
  using Read =
      std::function<void(replication::ReadRequest, std::function<void(replication::ReadReply)>)>;
  using Apply =
      std::function<void(replication::ApplyRequest, std::function<void(replication::ApplyReply)>)>;
  using Batch =
      std::function<void(replication::BatchRequest, std::function<void(replication::BatchReply)>)>;

  explicit Coordinator(runtime::Loop& loop) : loop_(loop) {}

  // A store of one node: what was put is there.
  void write(replication::WriteRequest request,
             std::function<void(replication::WriteReply)> done) override;
  void read(replication::ReadRequest request,
            std::function<void(replication::ReadReply)> done) override;
  void apply(replication::ApplyRequest request,
             std::function<void(replication::ApplyReply)> done) override;
  // What apply() does without `on_apply`: it runs the real table. Every version is "v1".
  replication::ApplyReply run(const replication::ApplyRequest& request);
  void batch(replication::BatchRequest request,
             std::function<void(replication::BatchReply)> done) override;
  // In the order of tokens, as a real one does.
  void scan(replication::ScanRequest request,
            std::function<void(replication::ScanReply)> done) override;
  void inspect(replication::InspectRequest,
               std::function<void(replication::InspectReply)> done) override;
  std::size_t in_flight() const override { return running; }
  std::size_t writes_in_flight() const override { return 0; }
  bool is_full() const override { return full; }
  std::size_t writes_here() const override { return 0; }

  // Takes writes and never answers.
  void be_silent();

  std::vector<std::function<void(replication::WriteReply)>> unanswered;
  Write on_write;
  Read on_read;
  Apply on_apply;
  Batch on_batch;
  std::function<replication::ScanReply(const replication::ScanRequest&)> on_scan;
  std::map<Bytes, Bytes> values;
  struct Attributes {
    ValueType type = ValueType::String;
    WallTime expires = {};  // only commands set and see it
    std::uint64_t fence = 0, changes = 0, token = 0;
  };
  std::map<Bytes, Attributes> attributes;
  std::size_t running = 0;  // what in_flight() says
  bool full = false;        // what is_full() says; requests are still served
  std::atomic<int> writes{0}, reads{0}, applies{0}, batches{0};
  std::vector<OpId> ops() {  // of the writes so far; for any thread
    const std::lock_guard lock(mutex_);
    return ops_;
  }

 private:
  std::mutex mutex_;
  std::vector<OpId> ops_;
  runtime::Loop& loop_;
};

// What ClusterAdmin answers.
client::RingPlan plan_of(const client::RingOrder& order);
client::RingChange some_change();
client::RingEvent some_event();

class ClusterAdmin : public api::ClusterAdmin {
 public:
  explicit ClusterAdmin(runtime::Loop& loop) : loop_(loop) {}

  void status(Duration, Done<client::ClusterStatus> done) override;
  void can_stop(const client::StopQuestion&, Duration,
                const Done<client::StopVerdict>& done) override {
    loop_.post([done] { done(client::StopVerdict{}); });
  }
  Result<client::RingInfo> ring() override;
  client::NodeInfo info() override;
  api::doctor::Facts own_facts() override {
    api::doctor::Facts facts;
    facts.self = info();
    facts.gossip = gossip();
    return facts;
  }
  std::vector<client::GossipRow> gossip() override;
  Result<std::vector<client::ReplicaAddress>> endpoints(const std::string& keyspace,
                                                        const Bytes&) override;
  void hints(Duration, Done<client::Gathered<client::HintRow>> done) override;
  void clear_finding(const std::string&, Duration,
                     const Done<client::Gathered<std::string>>& done) override {
    done(client::Gathered<std::string>{});
  }
  void drop_hints(const std::string& target, Duration, Done<std::uint64_t> done) override;
  void repair(bool wait, Duration, Done<std::uint64_t> done) override;
  void repair_status(Duration, Done<client::Gathered<client::RepairRow>> done) override;
  void conflicts(const std::string&, Bytes after, std::size_t limit, Duration,
                 Done<client::ConflictPage> done) override;
  Result<client::KeyspaceInfo> keyspace(const std::string&) override;
  void set_consistency(const std::string& name, const std::string& read_level,
                       const std::string& write_level, Duration,
                       Done<client::KeyspaceInfo> done) override;
  Result<std::vector<client::FaultRow>> faults() override;
  Result<std::uint64_t> inject_fault(const client::FaultSpec& spec) override;
  Result<std::uint64_t> heal_faults(std::uint64_t id, const std::string& peer,
                                    const std::string& note) override;
  void slow_requests(Duration, const Done<client::Gathered<client::SlowRequest>>& done) override {
    done(client::Gathered<client::SlowRequest>{});
  }
  Result<client::NodeLatencies> latencies() override;
  void change_ring(const client::RingOrder& order, Duration, Done<client::RingPlan> done) override;
  void ring_change(Duration, Done<client::RingChange> done) override;
  void ring_history(Duration, Done<client::Gathered<client::RingEvent>> done) override;
  void purge(WallTime target, Duration, Done<client::PurgeStatus> done) override {
    later<client::PurgeStatus>(std::move(done), client::PurgeStatus{.target_ms = target.millis});
  }
  api::SlotSumService& slot_sums() override { return parts_.slot_sums; }
  api::KeyspaceAdmin& keyspace_admin() override { return parts_.keyspaces; }
  api::DcAdmin& dc_admin() override { return parts_.dcs; }
  api::FixedGossiper& gossiper() { return parts_.gossiper; }
  std::vector<client::FaultSpec> injected;

 private:
  template <typename T>
  void later(Done<T> done, Result<T> value) {
    loop_.post([done = std::move(done), value = std::move(value)] { done(value); });
  }
  runtime::Loop& loop_;
  repair::test::Switchboard board_;
  api::AdminParts parts_{board_, loop_};
};

// One node on its own thread. The constructor returns when it listens.
class ServedNode {
 public:
  explicit ServedNode(Endpoint at, std::vector<Endpoint> ring_nodes = {},
                      std::uint32_t replication_factor = 3,
                      const std::function<void(api::ServeOptions&)>& tune = {});
  ~ServedNode() { stop(); }

  void stop();
  // Runs on the node's thread and waits for it.
  void on_thread(const std::function<void(ServedNode&)>& task);

  // The value of parley_<name>; -1 when there is none.
  double metric(const std::string& name);

  Coordinator& coordinator() { return *coordinator_; }
  api::ClientListener& listener() { return *listener_; }
  const Endpoint& at() const { return at_; }
  runtime::Loop& loop() { return world_->loop(); }
  api::ServeOptions options;
  std::atomic<bool> member{true};

 private:
  membership::ViewPtr make_view() const;
  void run(std::promise<bool>& listening);

  Endpoint at_;
  std::vector<Endpoint> ring_nodes_;
  const std::uint32_t replication_factor_;
  MetricRegistry metrics_;
  std::unique_ptr<runtime::AsioWorld> world_;
  Coordinator* coordinator_ = nullptr;
  std::unique_ptr<api::ClientListener> listener_;
  std::thread thread_;
};

}  // namespace parley::fake
