// A caller repeats a write under its op-id, without a mark, at a replica that has got the copies in
// another order than they were written in.
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test {
namespace {

// Writes at `first`, replaces that at `second`, and later repeats the write at `repeater`.
void check_repeat(Cluster& c, const std::string& level, std::size_t first, std::size_t second,
                  std::size_t repeater) {
  const bool is_delete = GENERATE(false, true);
  WriteRequest write = c.request("k", "old", level), next = c.request("k", "new", level);
  write.op.octets[0] = 7;
  (is_delete ? write : next).value.reset();
  const WriteReply written = c.write(first, write);
  REQUIRE(outcome_text(written) == "ok");
  next.context = c.get(second, "k", level).context;
  REQUIRE(outcome_text(c.write(second, next)) == "ok");
  c.world.run_for(2s);
  const std::uint64_t digest = c.record(repeater, "k").digest;

  write.deadline = c.world.now() + 2s;
  const WriteReply repeated = c.write(repeater, write);
  CHECK(outcome_text(repeated) == "ok");
  CHECK(repeated.version == written.version);
  CHECK(c.record(repeater, "k").digest == digest);
  CHECK(c.get(second, "k", "all").found == is_delete);
}

TEST_CASE("repeat: changes nothing (its copy has come after what replaced it)", "[replication]") {
  Cluster c;
  if (GENERATE(false, true)) c.let_the_last_writer_win();
  const auto owners = c.owners("k");
  c.world.rules(c.address(owners[0]), c.address(owners[2])) = {80ms, 80ms};
  check_repeat(c, "quorum", owners[0], owners[1], owners[2]);
}

TEST_CASE_METHOD(WanCluster, "repeat: changes nothing (a relay had replaced it before it went on)",
                 "[dc]") {
  if (GENERATE(false, true)) let_the_last_writer_win();
  const auto east = owners_in(kEast), west = owners_in(kWest);
  for (const std::size_t node : west) world.rules(address(east[0]), address(node)) = {180ms, 180ms};
  check_repeat(*this, "local_quorum", east[0], east[1], west[GENERATE(0U, 1U, 2U)]);
}

TEST_CASE_METHOD(WanCluster, "repeat: changes nothing (it came late, and lost at its own origin)",
                 "[dc][lww]") {
  let_the_last_writer_win();
  WriteRequest late = request("k", "old", GENERATE("local_quorum", "all"));
  late.op.octets[0] = 7;
  late.sent = world.now();
  world.run_for(300ms);
  REQUIRE(outcome_text(put(kEast, "k", "new", "all")) == "ok");
  const WriteReply written = write(kEast, late);
  REQUIRE(outcome_text(written) == "ok");
  world.run_for(1s);
  late.sent.reset();
  for (std::size_t node = 0; node < nodes.size(); ++node) {
    late.deadline = world.now() + 2s;
    CHECK(write(node, late).version == written.version);
  }
  CHECK(text(kEast, "k", "all") == "new");
}

}  // namespace
}  // namespace parley::replication::test
