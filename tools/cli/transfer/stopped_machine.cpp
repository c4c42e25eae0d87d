#include "tools/cli/transfer/stopped_machine.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace parley::cli {

Result<StoppedMachine> hold_stopped_machine(const std::string& data_dir) {
  StoppedMachine machine{.folders = {data_dir}};
  const std::string root = data_dir + "/nodes";
  std::error_code failed;
  if (!std::filesystem::exists(std::filesystem::symlink_status(root, failed))) return machine;
  auto lock = storage::share_directory(root);
  if (!lock) return lock.error();
  machine.lock = std::move(*lock);
  std::ifstream(root + "/machine") >> machine.id;
  for (std::filesystem::directory_iterator at(root, failed), end; !failed && at != end;
       at.increment(failed)) {
    const std::string name = at->path().filename();
    if (name.find_first_not_of("0123456789") == std::string::npos)
      machine.folders.push_back(at->path());
    if (name.find(".left") != std::string::npos) machine.left.push_back(at->path());
  }
  if (failed) return invalid(root + ": " + failed.message());
  std::ranges::sort(machine.folders);
  std::ranges::sort(machine.left);
  return machine;
}

}  // namespace parley::cli
