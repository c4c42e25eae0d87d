// Whole nodes with a secret, in situations that seeds do not judge; and the outsider's own checker.
#include "tests/sim/run/quiet.h"
#include "tests/sim/run/run_flags.h"
#include "tests/sim/security/users.h"

namespace parley::sim {
namespace {

struct Secured {
  Secured()
      : scene(parse_command("parley-sim --seed 1 --nodes 3 --faults none --features secured")
                  .value()) {
    scene.make_nodes();
    scene.start_nodes();
    REQUIRE(scene.form());
    scene.world.run_for(5s);
  }
  SimProcess& node(std::size_t index) { return *scene.nodes[index]; }
  Outsider& outsider() { return scene.security->outsider(); }
  Users::Account& add_user() {
    Users::Account& user = users.add(node(0));
    REQUIRE(scene.world.run_until([&] { return user.added.size() == 3; }, 5s));
    REQUIRE(users.await_call(user, node(2)) == Users::Answer::Served);
    return user;
  }
  std::string liveness_of_last() {
    const auto rows = scene.door(node(0)).gossip();
    REQUIRE(rows.ok());
    const auto row = std::ranges::find(*rows, node(2).address(), &client::GossipRow::address);
    return row == rows->end() ? "" : row->liveness;
  }
  std::string violation() const {
    return scene.report.violations.empty() ? "" : scene.report.violations.front().what;
  }

  Scene scene;
  Users users{scene};
};

TEST_CASE("secured: a dead node stays dead under replay (also after a restart)", "[security]") {
  Secured cluster;
  cluster.node(2).die(Death::PowerCut);
  const auto replay = [&cluster] {
    const std::uint64_t before = cluster.outsider().counts().injected;
    cluster.outsider().replay_all_from(cluster.node(2).address());
    REQUIRE(cluster.outsider().counts().injected > before);
    cluster.scene.world.run_for(500ms);
  };
  for (int life = 0; life < 2; ++life) {
    for (int i = 0; i < 120 && cluster.liveness_of_last() != "dead"; ++i) replay();
    for (int i = 0; i < 10; ++i) {
      replay();
      REQUIRE(cluster.liveness_of_last() == "dead");
    }
    cluster.node(0).die(Death::Kill);
    cluster.node(0).start();
    REQUIRE(cluster.scene.world.run_until([&] { return cluster.node(0).ready(); }, 120s));
  }
  CHECK(cluster.violation().empty());
}

TEST_CASE("secured: a node that missed a revocation asks before it serves users", "[security]") {
  for (const std::string_view how : {"killed", "stopped", "old disk", "empty disk"}) {
    INFO(how);
    Secured cluster;
    fake::World& world = cluster.scene.world;
    SimProcess& last = cluster.node(2);
    Users::Account &user = cluster.add_user(), &other = cluster.add_user();
    const Snapshot backup = last.snapshot();
    if (how == "killed") last.die(Death::Kill);
    if (how == "stopped") last.stop([] {});
    world.run_for(30s);
    cluster.users.remove(user, cluster.node(0));
    REQUIRE(world.run_until([&] { return user.removed.size() >= 2; }, 5s));
    if (last.running()) last.die(Death::Kill);
    if (how == "old disk") last.disk().restore(backup.disk);
    if (how == "empty disk") last.disk().wipe();
    for (const std::size_t peer : {0U, 1U}) {  // the user is nearer than they are
      fake::LinkRules& link = world.rules(cluster.node(peer).address(), last.address());
      link.latency_least = link.latency_most = 100ms;
    }
    last.start();
    for (const Instant end = world.now() + 10s; world.now() < end; world.run_for(20ms)) {
      REQUIRE(cluster.users.await_call(user, last) != Users::Answer::Served);
    }
    REQUIRE(world.run_until([&] { return last.ready(); }, 120s));
    world.run_for(2s);
    CHECK(cluster.users.await_call(user, last) == Users::Answer::Refused);
    CHECK(cluster.users.await_call(other, last) == Users::Answer::Served);
  }
}

TEST_CASE("secured: a rotation keeps users in and shuts the old secret out", "[security]") {
  Secured cluster;
  const Users::Account& user = cluster.add_user();
  cluster.scene.security->rotate();
  for (int i = 0; i < 200 && !cluster.scene.security->has_rotated(); ++i) {
    cluster.scene.world.run_for(100ms);
    REQUIRE(cluster.users.await_call(user, cluster.node(2)) == Users::Answer::Served);
  }
  REQUIRE(cluster.scene.security->has_rotated());
  const Outsider::Counts before = cluster.outsider().counts();
  const auto has_tried_all = [&before, &now = cluster.outsider().counts()] {
    return now.impostors_refused > before.impostors_refused + 1 &&
           now.replays_refused > before.replays_refused && now.delivered > before.delivered;
  };
  CHECK(cluster.scene.world.run_until(has_tried_all, 300s));
  CHECK(cluster.scene.door(cluster.node(0)).read("key", "all").outcome == client::Outcome::Ok);
  CHECK(cluster.violation().empty());
}

TEST_CASE("outsider: only the first delivery of a datagram in its place passes", "[security]") {
  fake::World world;
  std::string said;
  Outsider outsider(world, Random(1), [&said](const auto&, const auto& what) { said = what; });
  const Endpoint from{"127.0.0.1", 7401}, to{"127.0.0.2", 7401};
  REQUIRE(outsider.lets_pass(from, to, "ping"));
  const auto verdict = [&](const Endpoint& at, Duration bound_later, ByteView datagram) {
    outsider.judge_delivery(at, world.now() + bound_later, datagram);
    return std::exchange(said, "");
  };
  CHECK(verdict(to, 0s, "pong").ends_with("no node has sent"));
  CHECK(verdict(from, 0s, "ping").ends_with("meant for 127.0.0.2"));
  CHECK(verdict(to, 1s, "ping").ends_with("older than its process"));
  CHECK(verdict(to, 0s, "ping").empty());
  CHECK(verdict(to, 0s, "ping").ends_with("twice"));
}

TEST_CASE("outsider: a node that accepts its key is found (it has the secret)", "[security]") {
  Secured cluster;
  const crypto::Secrets& secrets = cluster.node(0).config().keys.secrets;
  cluster.outsider().pose_with(secrets.front(), crypto::peer_context(secrets)->peer_keys);
  cluster.scene.world.run_until([&] { return !cluster.violation().empty(); }, 300s);
  CHECK(cluster.violation().ends_with("accepted a peer that lacks the secret"));
}

TEST_CASE("outsider: a replayed stream may get a handshake and no more", "[security]") {
  const auto [port, records, is_served] = GENERATE(table<std::uint16_t, int, bool>(
      {{7400, 4, false}, {7400, 5, true}, {7401, 5, false}, {7401, 6, true}}));
  const auto record = [](char type) { return Bytes{type, 3, 3, 0, 1, 'x'}; };
  Bytes answer = record(0x16);
  for (int i = 0; i < records; ++i) answer += record(0x17);

  Secured cluster;
  fake::World& world = cluster.scene.world;
  const Endpoint mock{"127.0.0.9", port};
  Wiretap::Stream visitor;
  const auto listener =
      world.node(mock.address).network().listen(mock, [&](Wiretap::Stream stream) {
        if (visitor) return;
        visitor = std::move(stream);
        visitor->listen_to([](ByteView) {}, [](const Error&) {});
        visitor->send(answer);
      });
  REQUIRE(listener.ok());
  // The outsider draws among all tapes.
  for (int i = 0; i < 100; ++i)
    cluster.outsider().begin_tape({"127.0.0.1", 1}, mock)->record("hello");
  REQUIRE(world.run_until([&] { return visitor != nullptr; }, 300s));
  world.run_for(1s);
  CHECK(cluster.violation() == (is_served ? to_text(mock) + " served a replayed stream" : ""));
}

TEST_CASE("users: a node that serves a user after confirming the revocation is found") {
  Secured cluster;
  Users::Account& user = cluster.add_user();
  user.removed = user.added;  // no node has heard of that
  ++cluster.scene.disk_losses[cluster.node(0).name()];
  cluster.users.await_call(user, cluster.node(0));
  CHECK(cluster.violation().empty());
  CHECK(cluster.scene.history.excuses.uses("lost_user_change") == 1);
  cluster.users.await_call(user, cluster.node(1));
  CHECK(cluster.violation().ends_with("after it had confirmed the revocation"));
}

TEST_CASE("users: a confirmed user that is gone is found (on all nodes, or on some)") {
  Secured cluster;
  Users::Account& user = cluster.add_user();
  cluster.users.must_agree();
  REQUIRE(cluster.violation().empty());
  const bool is_cut = GENERATE(false, true);
  for (std::size_t i = 0; is_cut && i < 2; ++i)
    cluster.scene.world.cut(cluster.node(i).address(), cluster.node(2).address());
  Users::Account unrecorded = user;
  cluster.users.remove(unrecorded, cluster.node(0));
  cluster.scene.pass(3s);
  cluster.users.must_agree();
  CHECK(cluster.violation().starts_with(is_cut ? "user0 is served by"
                                               : "user0 was added, and is gone"));
}

}  // namespace
}  // namespace parley::sim
