#include "node/store_state_keeper.h"

#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::node {
namespace {

TEST_CASE("saved state: the newest one is stored, and all who wait hear of it", "[api]") {
  fake::World world;
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  fake::TempStore store(loop);
  StoreStateKeeper keeper(*store, loop, Logger());
  int saved = 0;
  for (const char* state : {"first", "second", "third"}) keeper.save(state, [&saved] { ++saved; });
  world.run_for(1s);
  CHECK(saved == 3);
  CHECK(keeper.stored() == "third");
}

}  // namespace
}  // namespace parley::node
