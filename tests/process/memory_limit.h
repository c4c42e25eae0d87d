// MemoryLimit: starts one parleyd with little memory. Where a cgroup can be made below the test's
// own, the kernel enforces the limit. Elsewhere the node learns it from `ulimit -m`, which nobody
// enforces, so the test has to look at the peak. Sanitizers take a multiple, and get the latter.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tools/local/process.h"

namespace parley::process_test {

class MemoryLimit {
 public:
  explicit MemoryLimit(std::size_t bytes) {
#ifndef PARLEY_SANITIZED
    make_cgroup(bytes);
#endif
    std::ofstream(program()) << "#!/bin/sh -e\n"
                             << (is_enforced() ? "echo $$ > '" + cgroup_ + "/cgroup.procs'"
                                               : "ulimit -m " + std::to_string(bytes / 1024))
                             << "\nexec '" << local::program_folder() << "/parleyd' \"$@\"\n";
    std::filesystem::permissions(program(), std::filesystem::perms::owner_all);
  }
  // After the process has ended.
  ~MemoryLimit() {
    if (is_enforced()) rmdir(cgroup_.c_str());
  }
  MemoryLimit(const MemoryLimit&) = delete;
  MemoryLimit& operator=(const MemoryLimit&) = delete;

  std::string program() const { return scratch_.path() + "/parleyd"; }
  bool is_enforced() const { return !cgroup_.empty(); }

  static std::size_t peak_bytes(pid_t pid) {
    const std::string status = local::read_file("/proc/" + std::to_string(pid) + "/status");
    const std::string name = "VmHWM:";
    return std::stoul(status.substr(status.find(name) + name.size())) * 1024;
  }

 private:
  void make_cgroup(std::size_t bytes) {
    std::ifstream lines("/proc/self/cgroup");
    for (std::string line; !is_enforced() && std::getline(lines, line);) {
      const bool is_v2 = line.starts_with("0::");
      if (!is_v2 && line.find(":memory:") == line.npos) continue;
      const std::string own =
          (is_v2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory") + line.substr(line.find('/'));
      const std::string group =
          own + "/" + std::filesystem::path(scratch_.path()).filename().string();
      std::error_code refused;
      if (!std::filesystem::exists(own + "/cgroup.procs", refused) ||
          !std::filesystem::create_directory(group, refused))
        continue;
      if (std::ofstream(group + (is_v2 ? "/memory.max" : "/memory.limit_in_bytes"))
          << bytes << std::flush) {
        cgroup_ = group;
      } else {
        rmdir(group.c_str());
      }
    }
  }

  local::ScratchDirectory scratch_;
  std::string cgroup_;
};

}  // namespace parley::process_test
