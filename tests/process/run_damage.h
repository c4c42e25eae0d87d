// Damage to the runs of a stopped node.
#pragma once

#include <filesystem>
#include <fstream>
#include <set>

#include "tests/process/harness.h"

namespace parley::process_test {

inline std::set<std::string> run_files(const std::string& data_dir) {
  std::set<std::string> out;
  for (const auto& file : std::filesystem::directory_iterator(data_dir + "/runs")) {
    if (file.path().extension() == ".db") out.insert(file.path());
  }
  return out;
}

// Changes a bit of `text` in the one run that has it, and gives that run's path. In a key this
// makes a block unreadable, and in a short value it damages a record. No start notices either.
inline std::string rot_in_run(const std::string& data_dir, const std::string& text) {
  for (const std::string& file : run_files(data_dir)) {
    std::string bytes = local::read_file(file);
    const std::size_t at = bytes.find(text, 4096);
    if (at == std::string::npos) continue;
    bytes[at] ^= 1;
    std::ofstream(file, std::ios::binary) << bytes;
    return file;
  }
  FAIL("no run has " << text);
  return {};
}

}  // namespace parley::process_test
