#include "storage/disk/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>

namespace parley::storage {
namespace {

std::atomic<std::uint32_t> memory_sharers = 1;

}  // namespace

// A container may have its own group at the top of the mount, whatever that group is called.
std::vector<std::string> cgroup_folders(const std::string& controller, const std::string& root) {
  std::vector<std::string> folders;
  std::ifstream lines(root + "/proc/self/cgroup");
  for (std::string number, controllers, group; std::getline(lines, number, ':') &&
                                               std::getline(lines, controllers, ':') &&
                                               std::getline(lines, group);) {
    const bool is_v1 = ("," + controllers + ",").find("," + controller + ",") != std::string::npos;
    if (!is_v1 && !controllers.empty()) continue;
    const std::string mount = root + "/sys/fs/cgroup" + (is_v1 ? "/" + controller : "");
    for (auto end = group.size(); end != std::string::npos; end = group.rfind('/')) {
      group.resize(end);
      folders.push_back(mount + group);
    }
  }
  return folders;
}

std::uint64_t memory_limit(const std::string& root) {
  std::uint64_t limit = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                        static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  for (const std::string& folder : cgroup_folders("memory", root)) {
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      std::uint64_t bytes = 0;
      if (std::ifstream(folder + file) >> bytes) limit = std::min(limit, bytes);  // or it is "max"
    }
  }
  return limit / memory_sharers;
}

void share_memory(std::uint32_t nodes) { memory_sharers = nodes; }

}  // namespace parley::storage
