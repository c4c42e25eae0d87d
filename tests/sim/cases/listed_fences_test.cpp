// What a scan tells of fences, on which a backup relies.
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {
namespace {

using FenceList = std::map<Bytes, std::uint64_t>;

TEST_CASE("listed fences: a scan tells all, and only if asked (also those that an owner missed)") {
  DirectedCluster cluster("ABC");
  cluster.stop('C');
  cluster.is_lost = [](const auto& request) {
    return request.verb == runtime::Verb::SyncCompare ||
           request.verb == runtime::Verb::DeliverHints;
  };
  REQUIRE(cluster.write('A', "live", "quorum", Bytes(4_KiB, 'v')));
  for (const char* key : {"live", "unwritten"})
    REQUIRE_FALSE(cluster.door('A').apply(key, {{"FENCE", "5"}}).error);
  cluster.start("C");
  REQUIRE(cluster.settles("ABC"));
  cluster.stop('A');
  const auto wants = GENERATE(client::ScanWants::Keys, client::ScanWants::Values);
  const auto list = [&](const char* level, bool with_fences) {
    client::ScanOptions options;
    options.wants = wants;
    options.level = level;
    options.with_fences = with_fences;
    FenceList out;
    do {
      const client::ScanPage page = cluster.door('C').list(options);
      REQUIRE_FALSE(page.error);
      CHECK(page.has_fences == with_fences);
      for (const auto& row : page.rows) out[row.key] = row.fence;
      options.from = page.next;
    } while (options.from != 0);
    return out;
  };
  REQUIRE(list("one", true).empty());
  for (const char* level : {"quorum", "one"}) {
    CHECK(list(level, true) == FenceList{{"live", 5}, {"unwritten", 5}});
    CHECK(list(level, false) == FenceList{{"live", 0}});
  }
}

}  // namespace
}  // namespace parley::sim
