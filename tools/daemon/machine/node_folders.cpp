#include "tools/daemon/machine/node_folders.h"

#include <filesystem>
#include <fstream>

#include "base/replace_file.h"
#include "storage/disk/data_directory.h"

namespace parley::daemon {

// A link to another disk counts also while that is not mounted.
std::set<NodeNumber> NodeFolders::list() const {
  std::set<NodeNumber> numbers;
  std::error_code unknown;
  if (!std::filesystem::exists(root_ + "/machine", unknown)) return numbers;
  for (NodeNumber number = kFirstNode + 1; number <= kMaxNodes; ++number) {
    if (std::filesystem::exists(std::filesystem::symlink_status(path(number), unknown)))
      numbers.insert(number);
  }
  return numbers;
}

std::uint64_t NodeFolders::machine() const {
  std::uint64_t machine_id = 0;
  std::ifstream(root_ + "/machine") >> machine_id;
  return machine_id;
}

Status NodeFolders::add(NodeNumber number, std::uint64_t machine_id) const {
  Status made = storage::make_data_directory(path(number), storage::sync_directory);
  if (!made || (machine() == machine_id && list().contains(number))) return made;
  return replace_file(root_ + "/machine", std::to_string(machine_id) + "\n", 0600);
}

Result<std::string> NodeFolders::set_aside(NodeNumber number) const {
  std::error_code code;
  std::string aside = path(number) + ".left";
  for (int copy = 2; std::filesystem::exists(aside, code); ++copy)
    aside = path(number) + ".left." + std::to_string(copy);
  std::filesystem::rename(path(number), aside, code);
  if (code) return storage::refused_directory(path(number), code.value());
  storage::sync_directory(root_);
  return aside;
}

}  // namespace parley::daemon
