// The commands in the manual do what it shows. To run one page: test_process '[pages]' -c PATH
#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/transcript.h"

using namespace parley;
using namespace parley::process_test;

TEST_CASE("pages: their commands print what they show", "[pages]") {
  for (const std::string path :
       {"README.md", "docs/start/tour.md", "docs/start/local-cluster.md", "docs/use/cli.md",
        "docs/use/shell.md", "docs/use/staleness.md", "docs/start/faults.md", "docs/start/demos.md",
        "docs/use/http-api.md", "docs/use/keyspaces.md", "docs/use/conditions.md",
        "docs/use/locks.md", "docs/use/batches.md", "docs/use/watch.md", "docs/use/crdts.md"}) {
    DYNAMIC_SECTION(path) {
      const std::string page = local::read_file(source_dir() + "/" + path);
      REQUIRE(has_examples(page));
      for (const Mismatch& one : run_examples(page)) FAIL_CHECK(one.command << "\n" << one.problem);
    }
  }
}

TEST_CASE("pages: wrong numbers and exit codes are found (a planted page)", "[pages]") {
  const std::string page = R"page(
<!-- test: parley cluster up --nodes 3 && eval "$(parley cluster env)" -->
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
