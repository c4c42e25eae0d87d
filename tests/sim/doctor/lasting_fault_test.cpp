// One chosen fault for each rule about the doctor. The planted bugs of the doctor rely on these.
#include "tests/sim/doctor/lasting_fault.h"

#include "membership/layout/keyspace_edits.h"
#include "tests/sim/doctor/examination.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {
namespace {

std::string nth(int number) { return "127.0.0." + std::to_string(number); }

void must_pass(const NameSet& rules, std::size_t nodes, const std::function<void(Scene&)>& script) {
  RunOptions options = three_nodes();
  options.nodes = nodes;
  const RunReport report = run_doctor_script(options, script);
  for (const Violation& one : report.violations) FAIL(one.rule << ": " << one.what);
  INFO(report.counts.text());
  for (const std::string& rule : rules) CHECK(report.counts.text().find(rule) != std::string::npos);
}

void must_pass(const NameSet& rules, std::size_t nodes, const LastingFault& fault) {
  must_pass(rules, nodes, [&fault](Scene& scene) { hold(scene, fault); });
}

TEST_CASE("lasting fault: two crashed nodes of five cost keys") {
  must_pass({"names-down", "critical"}, 5, LastingFault{{.stopped = {nth(2), nth(3)}}});
}

TEST_CASE("lasting fault: one broken link is named in time") {
  must_pass({"link-time", "names-link"}, 3, LastingFault{{.cut = {{nth(1), nth(2)}}}});
}

TEST_CASE("lasting fault: a broken link is named beside a crashed node") {
  must_pass({"names-link", "names-down", "critical"}, 5,
            LastingFault{{.stopped = {nth(3)}, .blocked = {{nth(1), nth(2)}}}});
}

TEST_CASE("lasting fault: a node that can dial nobody is not ready") {
  must_pass({"readyz", "critical"}, 3,
            LastingFault{{.blocked = {{nth(1), nth(2)}, {nth(1), nth(3)}}}});
}

TEST_CASE("lasting fault: a full disk is named") {
  must_pass({"names-disk"}, 3, LastingFault{{.full = {nth(2)}}});
}

TEST_CASE("lasting fault: a wrong clock is named") {
  must_pass({"names-clock"}, 3, LastingFault{{.wrong_clock = {nth(2)}}});
}

TEST_CASE("lasting fault: a wrong clock is critical where no other owner can stamp a write") {
  must_pass({"critical"}, 3, [](Scene& scene) {
    REQUIRE(scene.layouts->must_choose(
        [id = scene.draw("lone").id<KeyspaceId>(),
         name = keyspace_name(scene.layouts->keyspaces() + 1)](auto& layout) {
          return create_keyspace(layout, name, id, {1, membership::ConflictRule::LastWriterWins});
        }));
    hold(scene, {{.wrong_clock = {nth(2)}}});
  });
}

TEST_CASE("lasting fault: lost runs are named until that is cleared") {
  must_pass({"names-loss"}, 3, LastingFault{{.salvaged = {nth(2)}}});
}

TEST_CASE("healthy: a lost disk justifies records_lost only if it may have had an only copy") {
  RunOptions options = three_nodes();
  options.faults = {Fault::Keyspaces};
  Quiet cluster(options);
  Scene& scene = cluster.scene;
  for (auto& [keyspace, replicas] : scene.history.replicas) replicas.min = 3;
  const auto create = [&scene](const std::string& name, std::uint32_t factor) {
    REQUIRE(scene.layouts->must_choose([=, id = scene.draw(name).id<KeyspaceId>()](auto& layout) {
      return create_keyspace(layout, name, id, {factor});
    }));
  };
  const auto may_blame = [&scene](int node) {
    client::Diagnosis diagnosis;
    diagnosis.severity = "warning";
    diagnosis.findings = {{"records_lost", "warning", "", "", {nth(node)}, {}}};
    return std::ranges::all_of(check_diagnosis(situation_of(scene), nth(1), diagnosis),
                               [](const Judgement& one) { return one.complaint.empty(); });
  };
  scene.disk_losses[nth(2)] = 1;
  create("tmp1", 2);
  CHECK_FALSE(may_blame(2));
  create("tmp2", 1);
  CHECK(may_blame(2));
  CHECK_FALSE(may_blame(3));
}

TEST_CASE("lasting fault: a decommission names the link that holds it") {
  must_pass({"names-change"}, 5,
            LastingFault{.broken = {.cut = {{nth(1), nth(2)}, {nth(2), nth(1)}}},
                         .change = LastingFault::Change::Leave,
                         .mover = nth(1)});
}

TEST_CASE("lasting fault: a joiner behind a closed port owns nothing") {
  LastingFault fault{.change = LastingFault::Change::Join, .mover = nth(5)};
  for (int member = 1; member < 5; ++member) fault.broken.blocked.emplace(nth(member), nth(5));
  must_pass({"joiner", "names-change"}, 5, fault);
  // The member with the lowest id leads the change, and needs only its own link to go on.
  must_pass({"joiner", "names-change"}, 5, [&fault](Scene& scene) {
    const auto members = scene.witness().view()->members;
    const auto& leader = members[members[0].record.address == nth(5) ? 1 : 0];
    fault.broken.blocked.erase(std::pair(leader.record.address, nth(5)));
    hold(scene, fault);
  });
}

TEST_CASE("lasting fault: load and a slow disk break no link") {
  must_pass({"link-load"}, 3, [](Scene& scene) { hold_load(scene, {nth(2)}); });
}

}  // namespace
}  // namespace parley::sim
