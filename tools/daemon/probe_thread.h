// ProbeThread: answers probes while the node has no HTTP port. Opening, salvaging or closing a
// database blocks the main thread for as long as the file is large, and a liveness probe that ended
// the process would only make that work begin anew. Main thread only.
//
// It first waits a second, unless it is hurried. So in a usual start it does nothing, and /healthz
// comes together with the other ports.
#pragma once

#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "node/node_config.h"

namespace parley::daemon {

class ProbeThread {
 public:
  // If it runs already, this only sets the reason.
  void start(const node::NodeConfig& config, const std::string& reason);
  void hurry();
  // Why the node is not ready.
  void set_reason(const std::string& reason);
  // The port is free when this returns.
  void stop() { thread_ = {}; }
  bool is_running() const { return thread_.joinable(); }

 private:
  void run(const node::NodeConfig& config, const std::stop_token& stopped);
  void serve(const node::NodeConfig& config, const std::stop_token& stopped);

  std::mutex mutex_;
  std::condition_variable_any hurried_;
  std::string reason_;
  bool is_hurried_ = false;
  std::jthread thread_;
};

}  // namespace parley::daemon
