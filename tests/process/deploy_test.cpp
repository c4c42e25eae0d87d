// The files in tools/package/containers, used as docs/operate/containers.md says. They are YAML, so
// the steps are in Python: deploy/scenario.py.
#include "tests/process/deploy.h"

using namespace parley::process_test;

TEST_CASE("deploy: three secured nodes serve by name, also after restarts (Compose)", "[deploy]") {
  check_deployment("scenario.py", "Docker Compose");
}

TEST_CASE("deploy: three secured nodes serve by name, also after restarts (Kubernetes)",
          "[deploy]") {
  check_deployment("scenario.py", "Kubernetes");
}
