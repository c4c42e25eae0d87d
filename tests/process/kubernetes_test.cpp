// What Kubernetes does to the pods of the shipped manifest, under load: deploy/actions.py.
#include "tests/process/deploy.h"

using namespace parley::process_test;

TEST_CASE("kubernetes: no write is lost, and quorum is served within the budget", "[kubernetes]") {
  check_deployment("actions.py", "lose_volumes,move_all,update,update_wrongly,scale,drain");
}
