// The folders of the nodes in a data directory that no parleyd runs on.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/disk/data_directory.h"

namespace parley::cli {

struct StoppedMachine {
  std::vector<std::string> folders;    // the directory itself, and then those of further nodes
  std::vector<std::string> left = {};  // the folders of nodes that have left
  std::uint64_t id = 0;                // 0: it has never had further nodes
  storage::DirectoryLock lock = {};    // keeps the supervisor from starting

  std::string folder_of(std::uint32_t seat) const {
    return folders.front() + "/nodes/" + std::to_string(seat);
  }
};

// InvalidArgument: its supervisor runs, or the folder `nodes` cannot be read.
Result<StoppedMachine> hold_stopped_machine(const std::string& data_dir);

}  // namespace parley::cli
