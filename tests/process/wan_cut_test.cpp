// Two secured data centres in network namespaces. The steps are in deploy/wan_cut.py.
#include "tests/process/deploy.h"

using namespace parley::process_test;

TEST_CASE("data centres: both sides work in a lasting cut, and converge after it (secured)",
          "[wan_cut]") {
  check_deployment("wan_cut.py", "east,west");
}
