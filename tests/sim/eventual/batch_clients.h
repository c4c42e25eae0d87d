// Clients that visit groups of keys in all keyspaces. They send batches, repeat them under their
// ids, and in between read the keys, replace or delete them, and make them serial. In one group
// in four, values expire.
#pragma once

#include <span>

#include "tests/sim/eventual/batch_history.h"
#include "tests/sim/eventual/client_host.h"

namespace parley::sim {

class BatchClients {
 public:
  explicit BatchClients(ClientHost& host);

  void start();
  // One more batch, at once.
  void rush();
  // A store is given a record of their keys, or of the batch log.
  void stored(const std::string& key, const replication::VersionSet& set);
  void logged(const std::string& key, const replication::VersionSet& set);

  // After healing: no batch stays open, and each has all of its effect or none.
  void must_finish();
  void delete_some();
  void retry_some();
  // The keys that have lost data or the record of a batch, and that no batch can still write.
  std::vector<std::string> lost_keys();
  // Keys whose losses have ended get further batches.
  void reuse_keys();
  void must_finish_reused();
  void count();

 private:
  using Group = std::vector<std::string>;
  struct Batch {
    BatchOp& op;
    OpId id = {};
    int unrefused = 0;         // attempts
    std::string outcome = {};  // of the first one
  };
  void rewrite(const std::string& key, int times);
  const Group& draw_group();
  void visit(const Group& group, std::uint64_t steps);
  void send(const Group& group, const std::function<void()>& done);
  void attempt(Batch& batch, const std::function<void()>& done);
  void answered(Batch& batch, const client::BatchResult& result);
  void read(const std::string& key, std::optional<BatchOp::Kind> then);
  void write(const std::string& key, BatchOp::Kind kind, Instant begun,
             const std::optional<Bytes>& context);
  void judge(const std::string& key, const client::ReadResult& result, Instant begun);
  std::string log_key(const Batch& batch) const;
  const char* loss_of_log(const std::string& key) const;
  bool is_open(const Batch& batch);
  void must_close(Batch& batch, Instant limit);
  void must_finish(std::size_t first_batch, std::span<const Group> groups);

  ClientHost& host_;
  BatchHistory history_;
  std::vector<Group> groups_;
  std::size_t used_groups_ = 0;
  std::deque<Batch> batches_;
  std::vector<Group> reused_;
  std::size_t first_reusing_batch_ = 0;
  std::uint32_t log_keyspace_ = 0;
  std::set<OpId> committed_;  // a store had a write, or the end of the record in the log
};

}  // namespace parley::sim
