// The pages in docs/reference are what tools/dev/reference.py makes of today's programs.
#include <filesystem>
#include <map>

#include "tests/paths.h"
#include "tests/process/harness.h"

using namespace parley;
using namespace parley::process_test;

namespace {

std::map<std::string, std::string> reference_pages_in(const std::string& folder) {
  std::map<std::string, std::string> pages;
  for (const auto& file : std::filesystem::directory_iterator(folder))
    pages[file.path().filename().string()] = local::read_file(file.path().string());
  return pages;
}

}  // namespace

TEST_CASE("reference: its pages are current", "[reference]") {
  const local::ScratchDirectory scratch;
  const RunResult ran = local::run({"python3", source_dir() + "/tools/dev/reference.py",
                                    local::program_folder(), scratch.path()},
                                   {}, 300s);
  INFO(ran.err);
  REQUIRE(ran.exit_code == 0);
  auto kept = reference_pages_in(source_dir() + "/docs/reference");
  const auto current = reference_pages_in(scratch.path());
  CHECK(kept.size() == current.size());
  for (const auto& [name, text] : current) {
    if (kept[name] != text) FAIL_CHECK(name << " is stale: run ./dev reference");
  }
}
