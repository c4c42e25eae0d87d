// Launcher: the processes of a cluster on this machine. It gives nodes their addresses and files,
// and starts, awaits and signals them, for `parley cluster`, the demo, the tests and the
// benchmarks.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client.h"
#include "tools/local/detached_process.h"
#include "tools/local/process.h"

namespace parley::local {

class ClusterDirectory;

// A launcher gets its nodes once, by one of the two methods that add them.
class Launcher {
 public:
  using Nodes = std::vector<std::size_t>;
  struct Node {
    std::string address, data_dir, out_file, log_file;
    std::string pid_file = {};  // empty: the node is temporary
    std::unique_ptr<Process> temporary = {};
    std::optional<DetachedProcess> detached = {};
  };

  // Temporary nodes end with the launcher, or with the thread that started them. They get free
  // addresses and a scratch directory. Unavailable: no addresses were found.
  Status add_temporary(std::size_t count);
  // Detached nodes outlive this program. Those that run already are found by their pid files.
  void add_detached(const ClusterDirectory& directory);

  std::size_t size() const { return nodes_.size(); }
  const Node& operator[](std::size_t i) const { return nodes_[i]; }
  // These nodes were started or found, and may have ended since.
  Nodes started() const;
  pid_t pid(std::size_t i) const;  // 0: the node has no process
  bool is_alive(std::size_t i) const { return pid(i) != 0; }

  // It does not wait. A temporary node that still runs is killed first. Internal: a detached node
  // could not be started.
  Status start(std::size_t i, const std::vector<std::string>& command,
               const std::vector<std::string>& environment = {});
  // Waits until `is_done`. False: the limit has passed, or one of these nodes has ended.
  bool await(const Nodes& nodes, WallDuration limit, const std::function<bool()>& is_done) const;
  // The signal reaches all processes of a machine, whose supervisor cannot pass on SIGSTOP or
  // SIGKILL.
  void signal(std::size_t i, int number) const;
  // Kills a temporary node, which then counts as never started.
  void discard(std::size_t i) { nodes_[i].temporary.reset(); }

  // The client's endpoints are those of these nodes.
  std::unique_ptr<client::Client> client(const Nodes& nodes, client::ClientOptions options) const;

 private:
  std::unique_ptr<ScratchDirectory> scratch_;
  std::string working_directory_;  // of detached nodes
  std::vector<Node> nodes_;
};

}  // namespace parley::local
