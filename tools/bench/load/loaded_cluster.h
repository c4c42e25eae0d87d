// LoadedCluster: three local nodes, and clients that load them while a benchmark does something
// else.
#pragma once

#include <atomic>
#include <future>
#include <string>
#include <vector>

#include "tools/bench/load/side.h"
#include "tools/local/local_cluster.h"

namespace parley::bench {

class LoadedCluster {
 public:
  struct Load {
    Row row;
    Trouble trouble;
  };
  static constexpr std::size_t kMembers = 3;  // one more node is prepared, but not started

  // `parleyd` may be empty: the one beside this program.
  LoadedCluster(const Population& population, const std::string& parleyd,
                std::vector<std::string> flags, const std::atomic<bool>& interrupted);
  // The first three of these nodes are the members.
  LoadedCluster(const Population& population, local::LocalClusterOptions options,
                const std::atomic<bool>& interrupted);
  ~LoadedCluster() { is_load_over_ = true; }
  LoadedCluster(const LoadedCluster&) = delete;
  LoadedCluster& operator=(const LoadedCluster&) = delete;

  // Starts the members and writes each key once.
  Status start();
  local::LocalCluster& nodes() { return nodes_; }
  // Runs `parley WORDS` against the first node.
  Status run_parley(std::vector<std::string> words);
  // What the running nodes have used since their starts.
  Used used();
  // Waits until the nodes have finished their background work. Clients then learn the ring anew.
  Status settle();

  // The load runs on a thread of its own, until its time is over or end_load() is called.
  void begin_load(const Work& work, Pace pace);
  Result<Load> end_load();
  Result<Load> run_load(const Work& work, const Pace& pace);

 private:
  const std::atomic<bool>& interrupted_;
  local::LocalCluster nodes_;
  Side side_;
  std::atomic<bool> is_load_over_ = false;
  std::future<Result<Load>> load_;
};

}  // namespace parley::bench
