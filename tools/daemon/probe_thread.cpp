#include "tools/daemon/probe_thread.h"

#include <stdexcept>
#include <utility>

#include "base/thread_name.h"
#include "node/probe_port.h"
#include "runtime/asio/asio_loop.h"
#include "tools/daemon/machine/supervised.h"

namespace parley::daemon {

void ProbeThread::start(const node::NodeConfig& config, const std::string& reason) {
  set_reason(reason);
  if (is_running()) return;
  thread_ = std::jthread([this, copy = node::probe_config(config)](const std::stop_token& stopped) {
    name_thread("probes");
    while (!stopped.stop_requested()) run(*copy, stopped);
  });
}

void ProbeThread::hurry() {
  const std::lock_guard lock(mutex_);
  is_hurried_ = true;
  hurried_.notify_one();
}

void ProbeThread::set_reason(const std::string& reason) {
  const std::lock_guard lock(mutex_);
  reason_ = reason;
}

void ProbeThread::run(const node::NodeConfig& config, const std::stop_token& stopped) {
  std::unique_lock lock(mutex_);
  hurried_.wait_for(lock, stopped, 1s, [this] { return std::exchange(is_hurried_, false); });
  lock.unlock();
  try {
    if (!stopped.stop_requested()) serve(config, stopped);
  } catch (const std::runtime_error&) {
    // A loop needs descriptors, and the node that is closing may still have all of them.
  }
}

void ProbeThread::serve(const node::NodeConfig& config, const std::stop_token& stopped) {
  MetricRegistry unread;
  const auto world = runtime::make_asio_world({}, unread);
  const auto shared = Supervised::network(*world, config);
  const auto port =
      node::make_probe_port(config, world->loop(), shared ? *shared : world->network(),
                            Random(runtime::os_entropy32()), [this] {
                              const std::lock_guard lock(mutex_);
                              return reason_;
                            });
  const std::stop_callback on_stop(stopped,
                                   [&world] { world->loop().post([&world] { world->stop(); }); });
  world->run();
}

}  // namespace parley::daemon
