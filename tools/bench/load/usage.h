// What servers on this machine have used so far, as the kernel counts it.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace parley::bench {

struct Used {
  double cpu = 0;       // seconds, of all threads, also of those that have ended
  double resident = 0;  // bytes, now
  double peak = 0;      // the highest resident bytes that one process has had
  double disk = 0;      // bytes handed to the disk
};

Used used_by(const std::vector<pid_t>& processes);

// Gives this process, and those that it will start, a loopback of their own, on which nobody else's
// bytes are counted. Before the first thread starts. False: the system does not let us.
bool enter_own_network();
// Bytes that passed through the loopback; nullopt: it is not ours alone.
std::optional<double> loopback_bytes();

}  // namespace parley::bench
