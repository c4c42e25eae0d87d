// Watchdog: a process of its own that runs the command of `parley lock`, and ends it with all its
// descendants before the lease is over. So that also happens if parley hangs, is stopped or is
// killed. The command stays in parley's process group, and so keeps the terminal.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/units.h"

namespace parley::cli {

// It never goes back, and goes on while the machine is suspended.
Duration time_since_boot();

struct CommandEnd {
  enum class Cause : std::uint8_t { Exited, NotStarted, LockLost, WatchdogKilled };
  Cause cause = Cause::Exited;
  int exit_code = 0;           // as a shell gives it
  bool has_survivors = false;  // SIGKILL did not end all processes
};

class Watchdog {
 public:
  // Forks, so there must be no other thread. The command gets the signal mask of this moment.
  static Result<std::unique_ptr<Watchdog>> make(const std::vector<std::string>& program,
                                                Duration lease);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // These four may be called from any thread. `asked`: time_since_boot() before the request that
  // began or renewed the lease was sent.
  void extend(Duration asked) const;
  void start(std::uint64_t token) const;  // after the first extend()
  void forward(int signal) const;
  void stop() const;  // the lock is lost

  // It becomes readable when the command and its descendants have ended.
  int descriptor() const { return socket_; }
  CommandEnd wait();

 private:
  Watchdog(pid_t pid, int socket, std::vector<pid_t> inherited)
      : pid_(pid), socket_(socket), inherited_(std::move(inherited)) {}

  const pid_t pid_;
  const int socket_;
  const std::vector<pid_t> inherited_;  // children from before parley was executed
};

}  // namespace parley::cli
