#include "tests/process/client_program.h"

#include <chrono>
#include <fstream>
#include <sstream>
#include <vector>
#include "tests/paths.h"

namespace parley::process_test {

local::RunResult build_client_program(const std::string& source, const std::string& folder) {
  std::ofstream(folder + "/program.cpp") << source;
  std::vector<std::string> compile = {"c++",
                                      "-std=c++20",
                                      "-Wall",
                                      "-Wextra",
                                      "-Werror",
                                      "-I",
                                      source_dir(),
                                      "-I",
                                      binary_dir() + "/generated",
                                      "-L",
                                      binary_dir(),
                                      folder + "/program.cpp",
                                      "-o",
                                      folder + "/program"};
  std::istringstream flags(PARLEY_EXAMPLE_LINK);
  for (std::string flag; flags >> flag;) compile.push_back(flag);
  return local::run(compile, {}, std::chrono::seconds(120));
}

}  // namespace parley::process_test
