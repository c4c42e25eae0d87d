#include "tools/daemon/service_report.h"

#include <algorithm>

#include "base/parse_number.h"

namespace parley::daemon {

void ServiceReport::alive(const std::optional<std::string>& not_ready) {
  const std::lock_guard lock(mutex_);
  if (stops_) return flush();
  if (!not_ready && !ready_) {
    ready_ = true;
    say("READY", "1");
  }
  // A status is one line.
  std::string status = not_ready ? "Not ready: " + *not_ready : "Serving clients";
  std::replace(status.begin(), status.end(), '\n', ' ');
  if (status != status_) say("STATUS", status);
  status_ = std::move(status);
  if (keep_alive_) say("WATCHDOG", "1");
  flush();
}

void ServiceReport::reload_begins() {
  const std::lock_guard lock(mutex_);
  // READY=1 must follow, and would not be true of a node that has yet to serve.
  if (!ready_ || stops_) return;
  reloading_ = true;
  say("RELOADING", "1");
  flush();
}

void ServiceReport::reload_ends() {
  const std::lock_guard lock(mutex_);
  if (!reloading_ || stops_) return;
  reloading_ = false;
  unsent_.erase("RELOADING");
  say("READY", "1");
  flush();
}

void ServiceReport::stops() {
  const std::lock_guard lock(mutex_);
  if (stops_) return;
  stops_ = true;
  unsent_.clear();
  say("STOPPING", "1");
  say("STATUS", "Stopping");
  flush();
}

void ServiceReport::say(const std::string& name, const std::string& value) {
  unsent_[name] = value;
}

void ServiceReport::flush() {
  if (unsent_.empty()) return;
  std::string lines;
  for (const auto& [name, value] : unsent_) lines += name + "=" + value + "\n";
  if (send_(lines)) unsent_.clear();
}

std::optional<Duration> keep_alive_interval(const std::string& watchdog_usec,
                                            const std::string& watchdog_pid, long pid) {
  if (!watchdog_pid.empty() && watchdog_pid != std::to_string(pid)) return std::nullopt;
  const std::int64_t usec = parse_number<std::int64_t>(watchdog_usec).value_or(0);
  if (usec <= 0) return std::nullopt;
  return std::chrono::microseconds(std::max<std::int64_t>(usec / 3, 1));
}

}  // namespace parley::daemon
