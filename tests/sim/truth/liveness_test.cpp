// The excuses of a healed core that refuses a write, and where each of them ends.
#include "tests/sim/truth/liveness.h"

#include "tests/sim/history/story.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

struct HealedCore : Quiet {
  explicit HealedCore(bool is_lww) : Quiet(options_under(is_lww)) {
    scene.history.set_owners(write.key, three_owners());
    liveness.begin();
    scene.injector->heal();
  }
  static RunOptions options_under(bool is_lww) {
    RunOptions options = three_nodes();
    options.faults.emplace();
    options.rule =
        is_lww ? membership::ConflictRule::LastWriterWins : membership::ConflictRule::Siblings;
    return options;
  }
  bool excuses(ErrorCode code) {
    liveness.judge_refusal(*liveness.core().front(), write, Error{code, "refused"});
    return std::exchange(scene.report.violations, {}).empty();
  }

  Liveness liveness{scene};
  WriteRecord write = scene.history.write(0);
};

TEST_CASE("serves: a key is full only with enough siblings that the writer has not seen") {
  const bool is_lww = GENERATE(false, true);
  HealedCore core(is_lww);
  for (const auto& node : core.scene.nodes)
    REQUIRE(node->config().replication.max_siblings.set(16).ok());
  const auto store_version = [&core](const std::string& key, std::uint64_t counter,
                                     std::size_t bytes) {
    replication::VersionSet set;
    set.write({}, {dot_of(1, counter), false, {}, Bytes(bytes, 'v')});
    core.scene.ledger.judge_hint("127.0.0.1", {{}, {1, 0, key}}, {}, set);
  };
  for (std::uint64_t counter = 2; counter < 16; ++counter)
    store_version(core.write.key, counter, 1);
  store_version("other", 16, 1);
  replication::VersionSet deleted;
  deleted.write({}, {dot_of(2, 1), true, {}, {}});
  core.scene.ledger.judge_hint("127.0.0.1", {{}, {1, 0, core.write.key}}, {}, deleted);
  CHECK_FALSE(core.excuses(ErrorCode::SiblingCap));
  store_version(core.write.key, 16, 1);
  CHECK(core.excuses(ErrorCode::SiblingCap) == !is_lww);
  CHECK_FALSE(core.excuses(ErrorCode::Unavailable));
  core.write.seen = vector_with({dot_of(1, 16)});
  CHECK_FALSE(core.excuses(ErrorCode::SiblingCap));
  store_version(core.write.key, 17, core.scene.nodes[0]->config().replication.max_set_bytes());
  CHECK(core.excuses(ErrorCode::SiblingCap) == !is_lww);
  CHECK(core.scene.history.excuses.uses("sibling_cap") == (is_lww ? 0 : 2));
}

TEST_CASE("serves: clocks excuse only a write that needs a stamp, and only while they differ") {
  const bool is_lww = GENERATE(false, true);
  HealedCore core(is_lww);
  for (const char* level : {"any", "quorum"}) {
    core.write.level = level;
    Duration skew{};
    for (SimProcess* node : core.liveness.core()) node->host().loop().set_wall_skew(skew += 100s);
    CHECK(core.excuses(ErrorCode::ClockSkew) == is_lww);
    core.liveness.core().back()->host().loop().set_wall_skew(100s);
    CHECK_FALSE(core.excuses(ErrorCode::ClockSkew));
  }
  CHECK(core.scene.history.excuses.uses("no_sound_clock") == (is_lww ? 2 : 0));
}

}  // namespace
}  // namespace parley::sim
