// What sessions check at the end of a run. The nodes of these clusters never purge.
#include "tests/sim/run/sessions.h"

#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

TEST_CASE("sessions: a deleted row may stay only if a wrong clock has dated it ahead") {
  const auto [skew, lead, is_excused] = GENERATE(
      table<Duration, Duration, bool>({{1h, 1h, true}, {0s, 1h, false}, {1h, 80s, false}}));
  RunOptions options = three_nodes();
  options.rule = membership::ConflictRule::LastWriterWins;
  Quiet quiet(options);
  Scene& scene = quiet.scene;
  const auto set_clocks = [&scene](Duration by) {
    for (const auto& node : scene.nodes) node->host().loop().set_wall_skew(by);
    scene.pass(5s);
  };
  set_clocks(skew);
  Sessions sessions(scene);
  sessions.stop();
  scene.ledger.on_session = [](const auto&, const auto&) {};  // so it sees no later clock
  set_clocks(lead);
  quiet.put(*scene.listings.others().begin(), "s0");
  set_clocks({});
  sessions.must_vanish();
  CHECK(quiet.found() == (is_excused ? "" : " unpurged"));
  CHECK(scene.history.excuses.uses("dated_ahead") == (is_excused ? 1U : 0U));
}

TEST_CASE("sessions: a disk may be taken for old only after a loss") {
  Quiet quiet;
  Scene& scene = quiet.scene;
  Sessions sessions(scene);
  sessions.stop();
  const bool has_loss = GENERATE(false, true);
  if (has_loss) scene.history.lost(scene.nodes[0]->name(), scene.world.now());
  scene.ledger.purges.has_kept_old_disk = true;
  sessions.must_vanish();
  CHECK(quiet.found() == (has_loss ? "" : "usurped"));
}

}  // namespace
}  // namespace parley::sim
