// After a yes of Admin.canStop, the stop costs no remaining node a default level or a serial key.
#include <random>

#include "tests/sim/cases/ask_admin.h"

namespace parley::sim {
namespace {

bool can_stop(DirectedCluster& cluster, char at, std::string_view names) {
  client::StopQuestion question;
  for (const char name : names)
    question.nodes.push_back(to_text(cluster.member(at, name).record.node));
  const auto verdict =
      ask_admin(cluster, cluster.door(at).core(),
                client::admin_ask(
                    &client::AdminClient::canStopRequest,
                    [question](auto& out) { client::write_struct(question, out.initQuestion()); },
                    [](auto in) { return client::read_struct(in.getVerdict()); }));
  REQUIRE(verdict.ok());
  return verdict->can_stop;
}

bool serves(DirectedCluster& cluster, char at, int keys) {
  for (int i = 0; i < keys; ++i) {
    const std::string key = at + std::to_string(i);
    if (!cluster.write(at, key, "") || cluster.read(at, key, "") != "value" ||
        cluster.door(at).apply("count-" + key, {{"INCR"}}).error)
      return false;
  }
  return true;
}

TEST_CASE("can-stop: either end of a cut link can stop, and the third node cannot") {
  for (const char stopped : {'A', 'B', 'C'}) {
    CAPTURE(stopped);
    DirectedCluster cluster("ABC");
    cluster.part("A", "B");
    CHECK(can_stop(cluster, 'C', {&stopped, 1}) == (stopped != 'C'));
    cluster.stop(stopped);
    for (const char at : {'A', 'B', 'C'}) {
      if (at != stopped) CHECK(serves(cluster, at, 3) == (stopped != 'C'));
    }
  }
}

TEST_CASE("can-stop: the next node stops at the first yes after a restart") {
  DirectedCluster cluster("ABC");
  for (const std::string_view turn : {"ABC", "BCA", "CAB"}) {
    for (int asked = 0; !can_stop(cluster, turn[0], turn.substr(0, 1)); ++asked)
      REQUIRE(asked < 5000);
    cluster.kill(turn.substr(0, 1));
    for (const char at : turn.substr(1)) CHECK(serves(cluster, at, 1));
    cluster.pass(20s);
    cluster.start(turn.substr(0, 1));
  }
}

TEST_CASE("can-stop: after a yes, all other nodes serve (random cuts, crashes and factors)") {
  int agreed = 0, refused = 0;
  for (unsigned seed = 1; seed <= 24; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::string running = "ABCDE";
    DirectedCluster cluster(running, seed % 2 == 0 ? 3 : 5);
    const auto draw = [&] { return running.substr(random() % running.size(), 1); };
    for (auto faults = 1 + random() % 2; faults > 0; --faults) {
      const std::string one = draw(), other = draw();
      if (one != other) {
        cluster.part(one, other);
      } else {
        cluster.kill(one);
        std::erase(running, one[0]);
      }
    }
    cluster.pass(random() % 2 == 0 ? 0s : 20s);
    for (int attempt = 0; attempt < 6; ++attempt) {
      const std::string stopped = draw(), asked = draw();
      CAPTURE(running, stopped, asked);
      if (!can_stop(cluster, asked[0], stopped)) {
        ++refused;
        continue;
      }
      ++agreed;
      cluster.stop(stopped[0]);
      std::erase(running, stopped[0]);
      for (const char at : running) CHECK(serves(cluster, at, 10));
    }
  }
  CHECK(agreed >= 15);
  CHECK(refused >= 15);
}

}  // namespace
}  // namespace parley::sim
