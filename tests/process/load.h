// Clients that are at work while something happens to the cluster.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/process/expected.h"

namespace parley::process_test {

// Whoever writes and reads back, without a pause: four at quorum, and one at the other levels.
//
// - At quorum, `one` and `any` nothing is refused. At `all` it may be, while a replica is away or
//   does not count yet. What was refused is nowhere.
// - A read sees the write before it: also at `one` after `all`, and at `all` after `one`.
// - What was acknowledged is there in the end. Of a write at `one` a lost disk may have had the
//   only copy.
class Load {
 public:
  explicit Load(LocalCluster& cluster, const std::vector<std::size_t>& nodes = {});
  // Each Load on one cluster needs a `prefix` of its own for its keys.
  Load(std::unique_ptr<client::Client> client, std::string prefix,
       std::string keyspace = "default");

  // What must be there; `lost_disks`: the addresses of nodes that have lost theirs meanwhile.
  Expected stop(const std::set<std::string>& lost_disks = {});
  std::size_t done() const { return done_; }      // at quorum
  std::size_t failed() const { return failed_; }  // how often that did not hold
  std::string why();

 private:
  void work_at_quorum(const std::stop_token& stop, int thread);
  void work_beside_quorum(const std::stop_token& stop);
  void judge(const std::string& key, const client::WriteResult& put, const client::ReadResult& get,
             bool holds);
  void judge_refused();

  const std::unique_ptr<client::Client> client_;
  const std::string prefix_, keyspace_;
  std::mutex mutex_;
  Expected acked_;
  std::map<std::string, std::set<std::string>> acked_at_one_;  // the addresses that had it
  std::vector<Bytes> refused_;
  std::string why_;
  std::atomic<std::size_t> done_ = 0, failed_ = 0;
  std::vector<std::jthread> threads_;
};

}  // namespace parley::process_test
