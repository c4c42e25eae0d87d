// Every node is restarted in turn, under load: nobody who asks at quorum notices.
#include <fmt/format.h>

#include "tools/demo/demos.h"
#include "tools/demo/load.h"

namespace parley::demo {

void play_rolling_restart(Stage& stage) {
  constexpr std::size_t kShops = 4, kOrders = 100;
  Scene scene(stage, 5);
  if (!scene.start()) return;
  Load load(scene, 1, kShops);
  if (!load.open(kOrders)) return;
  scene.watch({load.acknowledged().begin()->first});
  for (const std::size_t node : scene.everybody()) {
    stage.title(Scene::name(node) + " is told to stop, and started again");
    if (!scene.claim_can_stop(node, node)) return;
    const std::size_t before = load.figures().gets_ok;
    stage.claim(scene.cluster.terminate(node) == 0, "it stopped cleanly");
    scene.bring_back({node});
    const bool went_on =
        eventually(seconds(10), [&] { return load.figures().gets_ok >= before + kOrders; });
    const std::size_t orders = load.figures().gets_ok - before;
    stage.claim(went_on, fmt::format("{} orders since it was told to stop", orders));
  }
  load.close();
  stage.say(
      fmt::format("The slowest took {:.0f} ms. The client library tries another node when one "
                  "goes, under the same op-id, so that no order is there twice.",
                  load.figures().slowest.count() * 1000));
  const auto client = scene.client();
  stage.claim(missing(*client, load.acknowledged()) == 0, "all are there in the end");
  stage.verdict(
      "One node of five may be away at any time: two replicas of every key are left, which is a "
      "quorum. A node that stops says so to the others and ends what was under way; the next one "
      "is stopped when `parley can-stop` says that the rest can do without it.");
}

}  // namespace parley::demo
