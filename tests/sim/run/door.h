// The way into one node for those who check: the client library with this node as its only
// endpoint, from a machine that no fault touches. Each call lets virtual time pass until it ends.
#pragma once

#include <string>
#include <vector>

#include "api/client/admin_call.h"
#include "api/client/client_core.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/node_names.h"

namespace parley::sim {

class Door {
 public:
  // `names`: by which members are told (node_names.h); null: by their addresses.
  Door(fake::World& world, const Endpoint& node, Random random, const NodeNames* names = nullptr,
       const client::LoginSource& login = {});

  client::ReadResult read(const std::string& key, const std::string& level);
  client::ScanPage list(const client::ScanOptions& options);
  client::RangePage range(const client::Range& range, const client::ReadOptions& options);
  client::RangeDeletion delete_range(const client::Range& range,
                                     const client::WriteOptions& options);
  Result<client::IntervalSums> interval_sums(const std::string& keyspace,
                                             const std::vector<client::KeyInterval>& intervals);
  // Under this op-id.
  client::WriteResult write(client::PutItem item, const std::string& level, const OpId& op,
                            Expiry expiry = {});
  // With a nil op-id the library mints one.
  client::ApplyResult apply(const std::string& key, std::vector<Command> commands,
                            const OpId& op = {}, const std::string& level = "quorum");
  // The pages of one stream, up to the first that has waited in vain, as one page.
  Result<client::FeedPage> follow(const std::string& from, const std::string& keyspace = "default");
  // For calls that let no time pass.
  client::ClientCore& core() { return core_; }
  OpId mint_op() { return core_.mint_op(); }
  Result<client::InspectResult> inspect(const std::string& key);
  // The members as this node sees them.
  Result<std::vector<client::GossipRow>> gossip();
  Result<client::KeyspaceInfo> keyspace();
  // "ready", or why it does not serve.
  Result<std::string> readiness();
  // It lets no time pass, so that all nodes can be asked at once.
  void doctor(const std::function<void(Result<client::Diagnosis>)>& done);
  // `parley doctor --clear`. The next diagnosis tells whether it has worked.
  void clear_finding(const std::string& id);

  // A round of anti-entropy on every node, awaited: how many keys moved.
  Result<std::uint64_t> repair(Duration timeout);

  static constexpr Duration kTimeout = 2s;
  static constexpr const char* kAddress = "127.0.8.1";

 private:
  template <typename T>
  Result<T> ask(client::AdminAsk<T> question, Duration timeout = kTimeout);

  fake::World& world_;
  const NodeNames* const names_;
  client::ClientCore core_;
};

}  // namespace parley::sim
