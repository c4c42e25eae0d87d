// How a trace is shown to people.
#include "tools/cli/print/trace_output.h"

#include "tests/catch.h"

namespace parley::cli {
namespace {

TEST_CASE("trace table: the steps have plain names", "[cli]") {
  CHECK(trace_text("put", {{"a", "10.0.0.1", "pass on", 0, 900, "ok"},
                           {"a", "10.0.0.1", "mint", 100, 700, "ok"},
                           {"b", "10.0.0.2", "write", 200, -1, ""}}) ==
        "put\n"
        "ADDRESS   WHAT         SENT MS  ANSWERED  HOW\n"
        "10.0.0.1  forward      0.00     0.90      ok\n"
        "10.0.0.1  first write  0.10     0.70      ok\n"
        "10.0.0.2  write        0.20     -         not yet\n");
}

}  // namespace
}  // namespace parley::cli
