#include "tools/local/process_tree.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

namespace parley::local {
namespace {

std::map<pid_t, std::vector<pid_t>> children_by_parent() {
  std::map<pid_t, std::vector<pid_t>> children;
  std::error_code error;
  // In the /proc of another namespace, the numbers would mean other processes.
  if (std::filesystem::read_symlink("/proc/self", error) != std::to_string(getpid())) return {};
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.find_first_not_of("0123456789") != std::string::npos) continue;
    std::string stat;  // "PID (NAME) STATE PARENT ...", where NAME may hold anything
    std::getline(std::ifstream(entry->path() / "stat"), stat, '\0');
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children[parent].push_back(std::stoi(name));
  }
  return children;
}

}  // namespace

std::vector<pid_t> descendants(pid_t root, const std::vector<pid_t>& except) {
  auto children = children_by_parent();
  std::vector<pid_t> found = {root};
  for (std::size_t i = 0; i < found.size(); ++i) {
    const auto below = children.extract(found[i]);
    if (below.empty()) continue;
    for (const pid_t child : below.mapped()) {
      if (std::ranges::find(except, child) == except.end()) found.push_back(child);
    }
  }
  found.erase(found.begin());
  return found;
}

}  // namespace parley::local
