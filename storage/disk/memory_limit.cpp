#include "storage/disk/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <limits>

namespace parley::storage {
namespace {

std::atomic<std::uint32_t> memory_sharers = 1;

// A container may have its own group at the top of the mount, whatever that group is called.
std::uint64_t lowest_cgroup_limit(const std::string& mount, std::string group, const char* file) {
  std::uint64_t lowest = std::numeric_limits<std::uint64_t>::max();
  while (true) {
    std::ifstream in(mount + group + "/" + file);
    std::uint64_t limit = 0;
    if (in >> limit) lowest = std::min(lowest, limit);  // else it is "max", or missing
    const auto slash = group.rfind('/');
    if (slash == std::string::npos) return lowest;
    group.resize(slash);
  }
}

}  // namespace

std::uint64_t memory_limit(const std::string& root) {
  std::uint64_t limit = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::string mount = root + "/sys/fs/cgroup";
  std::ifstream lines(root + "/proc/self/cgroup");
  for (std::string number, controllers, group; std::getline(lines, number, ':') &&
                                               std::getline(lines, controllers, ':') &&
                                               std::getline(lines, group);) {
    if (controllers.empty()) {
      limit = std::min({limit, lowest_cgroup_limit(mount, group, "memory.max"),
                        lowest_cgroup_limit(mount, group, "memory.high")});
    } else if (controllers.find("memory") != std::string::npos) {
      limit =
          std::min(limit, lowest_cgroup_limit(mount + "/memory", group, "memory.limit_in_bytes"));
    }
  }
  return limit / memory_sharers;
}

void share_memory(std::uint32_t nodes) { memory_sharers = nodes; }

}  // namespace parley::storage
