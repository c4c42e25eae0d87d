// How much memory this process may use, the kernel's cache of its files included.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace parley::storage {

// The folders that may have this controller's limits for the process.
std::vector<std::string> cgroup_folders(const std::string& controller, const std::string& root);

// The machine's memory in bytes, or the lowest limit of the process's cgroup (v1 or v2) and of
// those above it. `root` is the folder that has /proc and /sys.
std::uint64_t memory_limit(const std::string& root = "");
// So many nodes share that memory, and memory_limit() returns this one's part from now on.
void share_memory(std::uint32_t nodes);

}  // namespace parley::storage
