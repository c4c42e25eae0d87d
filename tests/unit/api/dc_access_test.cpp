// What Access makes of levels and of the centre that a client names.
#include "base/unknown_dc.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test {
namespace {

// The level of a read at the first node, or its refusal.
std::string planned_level(Cluster& c, const char* level, const char* dc,
                          const char* fallback = nullptr) {
  const api::ServeOptions serve;
  fake::KvParts parts{c.nodes[0].host->loop(), c.coordinator(0), [&c] { return c.nodes[0].view; }};
  const api::kv::Access access{parts.world(serve), {}};
  api::kv::Options options{.level = *parse_level(level), .dc = dc};
  if (fallback != nullptr) options.or_level = *parse_level(fallback);
  const auto plan = access.plan(api::kv::Caller(), "", api::kv::Operation::Read, options);
  return plan ? to_text(plan->level) : to_text(plan.error().code) + (": " + plan.error().message);
}

TEST_CASE("access: only local levels need the centre that the client names", "[dc]") {
  WanCluster c;
  CHECK(planned_level(c, "local_quorum", "east") == "local_quorum");
  for (const char* level : {"quorum", "each_quorum", "one"})
    CHECK(planned_level(c, level, "west") == level);
  for (const char* level : {"local_quorum", "2"})
    check_mentions(planned_level(c, level, "west"), {"unavailable", "a node in west"});
  check_mentions(planned_level(c, "quorum", "west", "local_quorum"), {"a node in west"});
  check_mentions(planned_level(c, "local_quorum", "wets"), {"the cluster has east, west"});
  CHECK(planned_level(c, "each_quorum", "", "local_quorum") == "each_quorum");
  check_mentions(planned_level(c, "local_quorum", "", "3"), {"demands more"});
}

TEST_CASE("access: an unknown centre is refused at every level", "[dc]") {
  WanCluster c;
  for (const char* level : {"local_quorum", "quorum", "one"})
    check_mentions(planned_level(c, level, kUnknownDc), {"unavailable", "not chosen"});
}

TEST_CASE("background: no local request waits behind those for a silent centre", "[dc]") {
  WanCluster c;
  fake::KvParts parts{c.nodes[0].host->loop(), c.coordinator(0), [&c] { return c.nodes[0].view; }};
  std::vector<std::string> answers;
  const std::function<void(WriteReply)> note = [&](const WriteReply& reply) {
    answers.push_back(outcome_text(reply));
  };
  c.cut_off(c.kWest);
  for (const char* level : {"each_quorum", "all", "local_quorum"})
    parts.background.submit(&Coordinator::write, c.request(level, "v", level), 700, note);
  c.world.run_for(100ms);
  CHECK(answers == std::vector<std::string>{"ok"});
}

TEST_CASE("access: the levels of centres are quorum (a cluster without centres)", "[dc]") {
  Cluster c;
  for (const char* level : {"local_quorum", "each_quorum"})
    CHECK(planned_level(c, level, "west", "quorum") == "quorum");
  CHECK(planned_level(c, "local_quorum", kUnknownDc) == "quorum");
}

}  // namespace
}  // namespace parley::replication::test
