// Five nodes with real stores and real rpc on virtual time: the whole replication floor, but no
// membership. Views are published by the test.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replication/replication.h"
#include "ring/ring.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::replication::test {

// Counts what is asked of peers, by verb.
class CountingRpc final : public runtime::Rpc {
 public:
  explicit CountingRpc(std::unique_ptr<runtime::Rpc> real);
  runtime::CallHandle call(const Endpoint& to, runtime::Verb verb, Bytes body,
                           const runtime::CallOptions& options,
                           std::function<void(Result<Bytes>)> done) override;
  void serve(runtime::Verb verb, runtime::Admission admission,
             runtime::RpcHandler handler) override;
  void set_identity(const runtime::RpcIdentity& identity) override;
  void admit_members(Admits admits) override { real_->admit_members(std::move(admits)); }
  void exchange_commits(std::function<std::uint64_t()> own, HeardCommits heard) override;
  void peer_recovered(const Endpoint& peer) override { real_->peer_recovered(peer); }
  std::size_t unsent_answer_bytes(const NodeId& peer) const override {
    return real_->unsent_answer_bytes(peer);
  }
  void on_peer_broken(std::function<void(NodeId, const Endpoint&)> observer) override;

  // What this node answers to `verb` from now on instead of serving it; nullopt: nothing, ever.
  void refuse(runtime::Verb verb, std::optional<ErrorCode> code);
  // It serves `verb` as ever, but its answers come so much later.
  void delay(runtime::Verb verb, runtime::Loop& loop, Duration by);
  int total() const;

  std::map<runtime::Verb, int> calls;
  std::size_t answer_bytes = 0;  // of all these calls

 private:
  std::unique_ptr<runtime::Rpc> real_;
  std::map<runtime::Verb, runtime::RpcHandler> served_;
};

struct ClusterNode {
  fake::Node* host = nullptr;
  std::unique_ptr<fake::TempStore> store;
  std::unique_ptr<MetricRegistry> metrics;
  std::unique_ptr<CountingRpc> rpc;
  std::unique_ptr<Replication> replication;
  membership::ViewPtr view;
  bool takes_writes = true, keeps_hints = true;
  bool clock_is_off = false, has_heard_clocks = true;
  std::uint64_t free_bytes = 1ULL << 40;  // of its disk; looked at every 100 ms
  std::set<NodeId> silent;                // whose calls failed without an answer
};

struct Cluster {
  fake::World world{7};
  runtime::RpcOptions rpc_options;
  ReplicationOptions options;
  membership::View base;
  std::vector<ring::RingRecord> records;
  std::vector<ClusterNode> nodes;
  std::set<std::size_t> dead, suspect;
  std::uint64_t seed = 100;  // of the nodes that start

  explicit Cluster(std::size_t size = 5);
  ~Cluster();

  static std::optional<Error> clock_trouble(const ClusterNode& node);
  membership::ClusterTime cluster_time(const ClusterNode& node) const;
  void let_the_last_writer_win();
  static std::string address(std::size_t i) { return "127.0.0." + std::to_string(i + 1); }
  KeyspaceId keyspace() const { return base.keyspaces[0].id; }
  NodeId id(std::size_t i) const { return base.members[i].record.node; }

  void start(std::size_t i);
  // As a kill: at whatever moment, with whatever under way.
  void kill(std::size_t i);
  // Options that are read at the start hold from here on.
  void restart_all();
  // The layout takes over what the test has changed in `base.keyspaces`.
  void publish();
  // Another ring than `base.ring` belongs to the next epoch.
  void publish_to(std::size_t i, std::shared_ptr<const ring::Ring> ring);
  std::shared_ptr<const ring::Ring> ring_without(std::size_t i) const;
  std::vector<std::size_t> owners(const std::string& key) const;
  // The nodes that do not own it.
  std::vector<std::size_t> others(const std::string& key) const;
  storage::RecordKey record_key(const std::string& key) const;
  Coordinator& coordinator(std::size_t at) { return nodes[at].replication->coordinator(); }
  int calls_of_all() const;
  void refuse(std::size_t at, runtime::Verb verb, std::optional<ErrorCode> code);
  void delay(std::size_t at, runtime::Verb verb, Duration by);
  std::uint64_t hints_at(std::size_t at) const;

  std::vector<storage::HintRow> hints_of(std::size_t at, const std::string& key);

  WriteRequest request(const std::string& key, const std::string& value, const std::string& level,
                       Duration timeout = 2s) const;
  WriteReply write(std::size_t at, WriteRequest request);
  WriteReply put(std::size_t at, const std::string& key, const std::string& value,
                 const std::string& level, std::optional<Bytes> context = {});
  ReadReply get(std::size_t at, const std::string& key, const std::string& level,
                Duration timeout = 2s);
  InspectReply inspect(std::size_t at, const std::string& key, Duration timeout = 2s);
  // The record itself, as the store of `at` has it.
  storage::Found record(std::size_t at, const std::string& key);
  void fill_disk(std::size_t at);
  void hold(std::size_t at, const std::string& key, const Bytes& set);
  // Overwrites the record with bytes that are no version set: as damaged as a failed checksum.
  void damage(std::size_t at, const std::string& key) { hold(at, key, "no version set"); }
};

ReplicaState state_of(const WriteReply& reply, const NodeId& node);

}  // namespace parley::replication::test
