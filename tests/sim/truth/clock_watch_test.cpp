#include "tests/sim/run/clock_watch.h"

#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

TEST_CASE("clock watch: two clocks count only while they are far off at once") {
  Scene scene(three_nodes());
  scene.make_nodes();
  ClockWatch clocks(scene);
  const auto look_with = [&](Duration first, Duration second) {
    scene.world.run_for(17s);
    scene.nodes[0]->host().loop().set_wall_skew(first);
    scene.nodes[1]->host().loop().set_wall_skew(second);
    clocks.look();
    return clocks.two_are_far_off();
  };
  CHECK_FALSE(look_with(100s, 0s));
  CHECK_FALSE(look_with(0s, 100s));
  CHECK(look_with(100s, -100s));
  CHECK_FALSE(look_with(0s, 0s));
  CHECK(look_with(100s, 100s));
  CHECK(clocks.two_far_off().size() == 2);
}

}  // namespace
}  // namespace parley::sim
