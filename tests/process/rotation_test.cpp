// The secret of a running cluster is replaced.
#include <filesystem>

#include "base/crypto/secret.h"
#include "tests/process/operated_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

Json fingerprints_of(const std::string& file) {
  const auto secrets = crypto::parse_secrets(file);
  REQUIRE(secrets.ok());
  Json out = Json::array();
  for (const auto& secret : *secrets) out.push_back(secret.fingerprint());
  return out;
}

// Until `parley status` shows that they have read it.
void hand_out(OperatedCluster& cluster, const std::vector<std::size_t>& nodes,
              const std::string& secrets) {
  for (const std::size_t i : nodes) cluster.give_node(i, secrets);
  const Json wanted = fingerprints_of(secrets);
  REQUIRE(eventually(20s, [&] {
    Json shown = cluster.shown("fingerprints");
    return std::ranges::all_of(nodes, [&](std::size_t i) { return shown[i] == wanted; });
  }));
  cluster.give_operator(secrets);
  cluster.let_load_work();
}

// What is left of the old secret's connections is closed 2 s after its removal.
void outlast_old_connections(OperatedCluster& cluster) {
  const auto node = cluster.client({0}, 20s, false);
  const auto uptime = [&node] { return node->info().value().uptime_ms; };
  const auto removed_at = uptime();
  REQUIRE(eventually(20s, [&] { return uptime() > removed_at + 2000; }));
  cluster.let_load_work();
}

}  // namespace

TEST_CASE("rotation: no request fails, and the old secret is worth nothing afterwards",
          "[rotation]") {
  OperatedCluster cluster(3);
  cluster.start_members(Security::Secured);
  const std::string& old = cluster.first_secret;
  const std::string next = OperatedCluster::new_secret(), app = cluster.add_user("app");
  const auto old_operator = cluster.client({0}, 20s, false);
  REQUIRE(old_operator->users().ok());
  cluster.trust(old + next);
  cluster.run_load_as(app);
  for (const std::string& secrets : {old + next, next + old, next}) {
    hand_out(cluster, {0}, secrets);
    hand_out(cluster, {1, 2}, secrets);
  }
  outlast_old_connections(cluster);
  cluster.wait_until_whole();
  cluster.stop_load();

  const auto refused = old_operator->users();
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::Unauthenticated);
  cluster.trust(next);
  for (const std::size_t i : cluster.members) CHECK(cluster.answer_to(app, i) == "ok");
  cluster.trust(old);
  CHECK(eventually(20s, [&] { return says(cluster.answer_to(app, 0, 500ms), "not trusted"); }));
}

TEST_CASE("rotation: a node that missed it is shut out until it has the present file",
          "[rotation]") {
  const bool is_running = GENERATE(false, true);
  CAPTURE(is_running);
  OperatedCluster cluster(3);
  cluster.start_members(Security::Secured);
  const std::string& old = cluster.first_secret;
  const std::string next = OperatedCluster::new_secret();
  const auto left_behind = cluster.client({2}, 500ms, false);
  cluster.trust(old + next);
  cluster.run_load_as(cluster.add_user("app"));
  if (is_running) {
    cluster.stop_load();  // to its clients this node will be on the small side of a partition
  } else {
    REQUIRE(cluster.terminate(2) == 0);
  }
  for (const std::string& secrets : {old + next, next + old, next})
    hand_out(cluster, {0, 1}, secrets);
  const std::string late = cluster.add_user("late");
  if (is_running) {
    REQUIRE(cluster.wait_sees_up(0, {0, 1}, 60s));
    CHECK(eventually(20s, [&] { return says(cluster.log(2), "it has another secret"); }));
    const std::string cut = cluster.peer_endpoint(2) + " reason=\"the secret of this";
    for (const std::size_t i : {0U, 1U})
      CHECK(eventually(20s, [&] { return says(cluster.log(i), cut); }));
    Expected unseen;
    write_all(*cluster.client({0}, 20s, false), "after-", 1, "value ", unseen);
    CHECK(left_behind->get("after-0", read_at("one")).values.empty());
    CHECK(left_behind->get("after-0", read_at("quorum")).outcome != client::Outcome::Ok);
    CHECK(left_behind->put("old", "x", write_at("quorum")).outcome != client::Outcome::Ok);
    CHECK(says(cluster.answer_to(late, 2), "knows no user"));
  }
  outlast_old_connections(cluster);
  cluster.give_node(2, next);
  if (!is_running) cluster.launch(2);
  cluster.wait_until_whole();
  REQUIRE(eventually(20s, [&] { return cluster.answer_to(late, 2) == "ok"; }));
  cluster.run_load_as(late);
  cluster.stop_load();
}

TEST_CASE("rotation: a damaged file changes nothing, and a lost secret costs no data or users",
          "[rotation]") {
  OperatedCluster cluster(3);
  cluster.start_members(Security::Secured);
  const std::string next = OperatedCluster::new_secret();
  const std::string app = cluster.add_user("app"), gone = cluster.add_user("gone");
  REQUIRE(cluster.client({0}, 20s)->remove_user("gone").ok());
  cluster.run_load_as(app);
  cluster.give_node(0, next + cluster.first_secret.substr(0, 30));
  cluster.give_node(1, "");
  std::filesystem::remove(cluster.secret_file(2));
  for (const std::size_t i : cluster.members) {
    REQUIRE(eventually(20s, [&] { return says(cluster.log(i), "security.not_reloaded"); }));
    CHECK(cluster.answer_to(app, i) == "ok");
  }
  const Json unchanged(3, fingerprints_of(cluster.first_secret));
  CHECK(eventually(20s, [&] { return cluster.shown("fingerprints") == unchanged; }));
  CHECK_FALSE(says(cluster.log(0), cluster.first_secret.substr(0, 30)));
  cluster.let_load_work();
  cluster.stop_load();

  for (const std::size_t i : cluster.members) REQUIRE(cluster.terminate(i) == 0);
  for (const std::size_t i : cluster.members) {
    cluster.give_node(i, next);
    cluster.launch(i);
  }
  cluster.give_operator(next);
  cluster.trust(next);
  cluster.wait_until_whole();
  for (const std::size_t i : cluster.members)
    CHECK(says(cluster.answer_to(gone, i), "was removed"));
  cluster.run_load_as(app);
  cluster.stop_load();
}
