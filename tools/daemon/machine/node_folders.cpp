#include "tools/daemon/machine/node_folders.h"

#include <filesystem>
#include <fstream>

#include "base/replace_file.h"
#include "storage/disk/data_directory.h"

namespace parley::daemon {
namespace {

Status make_node_folder(const std::string& path) {
  Status made = storage::make_data_directory(path);
  storage::give_to_owner(path);
  return made;
}

}  // namespace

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

Status NodeFolders::make_root() const { return make_node_folder(root_); }

Status NodeFolders::add(NodeNumber number, std::uint64_t machine_id) const {
  Status made = make_root();
  if (made) made = make_node_folder(path(number));
  if (!made || (machine() == machine_id && list().contains(number))) return made;
  made = replace_file(root_ + "/machine", std::to_string(machine_id) + "\n", 0600);
  storage::give_to_owner(root_ + "/machine");
  return made;
}

bool NodeFolders::is_excluded() const {
  std::error_code unknown;
  return std::filesystem::exists(root_ + "/excluded", unknown);
}

Status NodeFolders::set_excluded(bool excluded) const {
  if (excluded) return replace_file(root_ + "/excluded", "", 0600);
  std::error_code code;
  std::filesystem::remove(root_ + "/excluded", code);
  if (code) return storage::refused_directory(root_, code.value());
  storage::sync_directory(root_);
  return Done{};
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
