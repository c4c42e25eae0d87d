// A running cluster becomes secured, and a secured one changes its members and disks.
#include <filesystem>

#include "tests/process/operated_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

namespace fs = std::filesystem;

// Starts the node while a revoked user tries to get in, from before its port is open. The question
// is one that a node answers even while it rebuilds itself.
void start_beside_revoked(OperatedCluster& cluster, std::size_t i, const std::string& password) {
  std::atomic<int> admitted = 0;
  {
    const std::jthread revoked([&](const std::stop_token& stop) {
      eventually(120s, [&] {
        const auto info = cluster.client_as(password, {i}, 50ms)->info();
        if (info.ok() || info.error().code == ErrorCode::PermissionDenied) ++admitted;
        return stop.stop_requested();
      });
    });
    cluster.launch(i);
    cluster.wait_until_whole();
  }
  CHECK(admitted == 0);
  CHECK(says(cluster.answer_to(password, i), "was removed"));
}

void revoke_user(OperatedCluster& cluster, const std::string& name) {
  const auto removed = cluster.client({0}, 20s, false)->remove_user(name);
  REQUIRE(removed.ok());
  REQUIRE(removed->pending.empty());
}

}  // namespace

TEST_CASE("securing: a cluster is secured and opened again, and no request fails", "[securing]") {
  OperatedCluster cluster(3);
  cluster.start_members(Security::Plain);
  const auto first = cluster.client({0}, 20s)->put("kept", "first", write_at("quorum"));
  const auto app = cluster.client_as(cluster.become_secured(), cluster.members);

  // A causal context from before is still good.
  auto replacing = write_at("quorum");
  replacing.context = first.context;
  CHECK(app->put("kept", "second", replacing).outcome == client::Outcome::Ok);
  CHECK(count_wrong(*app, {{"kept", "second"}}) == 0);

  // The way back has no short cut, which a forgotten flag would take too.
  REQUIRE(cluster.terminate(0) == 0);
  cluster.configure(0, Security::Plain);
  cluster.launch(0);
  CHECK(cluster.process(0)->wait(20s).value_or(0) != 0);
  CHECK(says(cluster.log(0), "belongs to a secured cluster"));
  cluster.configure(0, Security::Both);
  cluster.launch(0);
  cluster.wait_until_whole();
  for (const std::size_t i : {1U, 2U}) cluster.restart(i, Security::Both);
  cluster.log_in_with("");
  cluster.run_load_as("");
  for (const std::size_t i : cluster.members) cluster.restart(i, Security::Plain);
  cluster.stop_load();
}

TEST_CASE("securing: a node that joins or replaces another knows the users", "[securing]") {
  OperatedCluster cluster(5);
  cluster.start_members(Security::Secured);
  const std::string app = cluster.add_user("app"), gone = cluster.add_user("gone");
  revoke_user(cluster, "gone");
  cluster.run_load_as(app);

  cluster.members = {0, 1, 2, 3};
  start_beside_revoked(cluster, 3, gone);
  CHECK(cluster.answer_to(app, 3) == "ok");

  const auto left = cluster.decommission(3, 0, {"--yes"});
  INFO(left.err);
  REQUIRE(left.exit_code == 0);
  cluster.members = {1, 2, 3};
  cluster.wait_until_whole();

  const std::string lost = info_of(cluster, 2).node;
  cluster.kill9(2);
  cluster.add_flags(4, {"--replace", lost});
  cluster.members = {1, 3, 4};
  start_beside_revoked(cluster, 4, gone);
  CHECK(info_of(cluster, 4).node == lost);
  CHECK(cluster.answer_to(app, 4) == "ok");
  cluster.stop_load({cluster.address(2)});
}

TEST_CASE("securing: an old or empty disk lets in no user who was revoked since", "[securing]") {
  OperatedCluster cluster(3);
  cluster.start_members(Security::Secured);
  const std::string gone = cluster.add_user("gone"), node = info_of(cluster, 2).node;
  const std::string disk = cluster.data_dir(2), backup = disk + ".backup";
  REQUIRE(cluster.terminate(2) == 0);
  fs::copy(disk, backup, fs::copy_options::recursive);
  cluster.launch(2);
  cluster.wait_until_whole();
  REQUIRE(cluster.answer_to(gone, 2) == "ok");
  revoke_user(cluster, "gone");
  const std::string app = cluster.add_user("app");
  cluster.run_load_as(app);

  for (const bool is_restored : {true, false}) {
    CAPTURE(is_restored);
    cluster.kill9(2);
    fs::remove_all(disk);
    if (is_restored) fs::rename(backup, disk);
    start_beside_revoked(cluster, 2, gone);
    CHECK(says(cluster.log(2), "node.old_copy"));
    CHECK(info_of(cluster, 2).node == node);
    CHECK(cluster.answer_to(app, 2) == "ok");
    CHECK(says(cluster.answer_to(gone, 0), "was removed"));
  }
  cluster.stop_load({cluster.address(2)});
}
