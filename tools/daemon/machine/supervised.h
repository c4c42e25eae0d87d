// Supervised: the side of a node that a supervisor has started (supervisor.h).
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "node/node.h"
#include "runtime/asio/asio_loop.h"
#include "tools/daemon/daemon_config.h"
#include "tools/daemon/machine/board.h"
#include "tools/daemon/machine/shared_files.h"

namespace parley::daemon {

// Has this process killed when its parent ends. False: that parent has ended already.
bool end_with_parent(pid_t parent);

class Supervised {
 public:
  // The supervisor passes these in one environment variable.
  struct Terms {
    membership::MachineSeat seat;
    NodeNumber sharers = 1;
    int board = -1;
    std::string data_dir;  // the machine's, whatever the configuration says by now
    SharedFiles::Numbers files = {};
    pid_t supervisor = 0;

    std::string variable() const;  // NAME=VALUE
  };

  // Null without a supervisor. The first call has to come before the memory limit is read.
  static Supervised* of_process();

  NodeNumber sharers() const { return terms_.sharers; }
  Status configure(DaemonConfig& config) const;
  std::string explain(const Error& error) const;
  // The network for all that listens in this process. Null without a supervisor.
  static std::unique_ptr<runtime::Network> network(runtime::AsioWorld& world,
                                                   const node::NodeConfig& config);

  // These are for the loop's thread, or the time when there is no loop.
  void report(const node::Node& node);
  void report(const std::string& not_ready) const;
  void report_left();
  void report_failure(const Error& error);
  // The next reports ask for the further nodes of that machine, until this node is a member.
  void gather(std::uint64_t machine) { gathered_machine_ = machine; }

 private:
  explicit Supervised(Terms terms) : terms_(std::move(terms)), board_(terms_.board) {}
  void publish(NodeReport state) const;
  std::optional<std::string> machine_not_ready() const;
  std::vector<node::CrashingNode> crashing_nodes() const;
  std::string machine_metrics(std::string own) const;

  Terms terms_;
  Board board_;
  const std::unique_ptr<runtime::SharedCache> scripts_ =
      runtime::SharedCache::open(terms_.files.scripts);
  const std::unique_ptr<runtime::SharedCache> cursors_ =
      runtime::SharedCache::open(terms_.files.cursors);
  bool has_left_ = false, is_replaced_ = false;
  std::uint64_t gathered_machine_ = 0;
};

}  // namespace parley::daemon
