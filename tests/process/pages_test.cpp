// The commands in the manual do what it shows. To run one page: test_process '[pages]' -c PATH
#include <filesystem>
#include <set>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/transcript.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// Those for users and operators that have commands. deploy_test.cpp follows that on containers.
std::set<std::string> pages_with_examples() {
  std::set<std::string> paths = {"README.md"};
  for (const std::string folder : {"start", "concepts", "use", "operate"}) {
    for (const auto& file : std::filesystem::directory_iterator(source_dir() + "/docs/" + folder)) {
      if (has_examples(local::read_file(file.path().string())))
        paths.insert(file.path().lexically_relative(source_dir()).string());
    }
  }
  paths.erase("docs/operate/containers.md");
  return paths;
}

}  // namespace

TEST_CASE("pages: their commands print what they show", "[pages]") {
  const auto paths = pages_with_examples();
  REQUIRE(paths.size() > 25);
  for (const std::string& path : paths) {
    DYNAMIC_SECTION(path) {
      for (const Mismatch& one : run_examples(local::read_file(source_dir() + "/" + path)))
        FAIL_CHECK(one.command << "\n" << one.problem);
    }
  }
}

TEST_CASE("pages: wrong numbers and exit codes are found (a planted page)", "[pages]") {
  const std::string page = R"page(
<!-- test: . cluster.sh --nodes 3 -->
```console
$ parley incr right 10
10
$ parley incr wrong-number 10
11
$ parley get right-code; echo "exit $?"
...
exit 1
$ parley get wrong-code; echo "exit $?"
...
exit 6
$ parley get hidden-code 2>/dev/null
$ parley put wrong-receipt v -c all
version c3a2dee22db112470a95b4b3392922e8:532170443450:1 level all (needed 2)
...
$ seq 2 # wrong order
2
1
$ seq 3 # a line is missing
1
...
2
```
```sh
parley get failure-in-a-block
parley get right
```
)page";
  std::vector<std::string> found;
  for (const Mismatch& one : run_examples(page)) found.push_back(one.command);
  CHECK(found == std::vector<std::string>{
                     "parley incr wrong-number 10", "parley get wrong-code; echo \"exit $?\"",
                     "parley get hidden-code 2>/dev/null", "parley put wrong-receipt v -c all",
                     "seq 2 # wrong order", "seq 3 # a line is missing",
                     "parley get failure-in-a-block\nparley get right\n"});
}
