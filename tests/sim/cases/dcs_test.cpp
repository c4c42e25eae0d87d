// Data centres on whole nodes, where each rule is the only thing that keeps a promise.
#include "tests/sim/cases/dc_cluster.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

using Request = DirectedCluster::Request;
using runtime::Verb;
constexpr const char* kLocal = "local_quorum";

TEST_CASE("centres: local_quorum counts no remote owner") {
  DcCluster cluster({"ABC", "DE"});
  cluster.connect("ADE");
  CHECK_FALSE(cluster.write('A', "key", kLocal));
  cluster.connect("AB");
  CHECK(cluster.write('A', "key", kLocal));
}

TEST_CASE("centres: reads at local_quorum do not go backwards (outside the home)") {
  DcCluster cluster({"ABC", "D"}, {"west"});
  cluster.connect("A");
  REQUIRE(cluster.write('A', "key", "one"));
  cluster.connect("AB");
  REQUIRE(cluster.read('A', "key", kLocal) == "value");
  cluster.connect("BC");
  CHECK(cluster.read('C', "key", kLocal) == "value");
}

TEST_CASE("centres: an owner outside the home has no vote") {
  DcCluster cluster({"ABC", "DE"});
  cluster.connect("BC");
  REQUIRE(cluster.increment('B', "key") == "1");
  cluster.connect("ADE");
  CHECK(cluster.increment('A', "key") == kRefused);
}

TEST_CASE("centres: a sole home leads its serial keys and batches without the WAN") {
  DcCluster cluster({"ABC", "DE"}, {"west"});
  const Instant begun = cluster.world().now();
  CHECK(cluster.increment('D', "key") == "1");
  CHECK(cluster.batch('E', {{"default", "a", "1"}, {"default", "b", "2"}}));
  CHECK(cluster.world().now() - begun < 2 * DcCluster::kDelay);
  CHECK(cluster.increment('A', "key") == "2");
}

TEST_CASE("centres: three homes count centres and not owners") {
  DcCluster cluster({"ABC", "D", "E"}, {"east", "west", "north"});
  cluster.connect("DE");
  CHECK(cluster.write('D', "key", "quorum"));
  cluster.connect("ABC");
  CHECK(cluster.read('A', "key", "quorum") == kRefused);
}

TEST_CASE("centres: three homes keep their order through the loss of one") {
  DcCluster cluster({"ABC", "DE", "FG"}, {"east", "west", "north"});
  cluster.connect("ABCDE");
  REQUIRE(cluster.increment('A', "key") == "1");
  cluster.kill("ABC", Death::PowerCut);
  cluster.connect("DEFG");
  cluster.pass(20s);
  CHECK(cluster.increment('F', "key") == "2");
  CHECK(cluster.batch('G', {{"default", "a", "1"}, {"default", "b", "2"}}));
}

TEST_CASE("centres: a leader among several homes gets the time for its rounds") {
  DcCluster cluster({"ABC", "D"}, {"east", "west"}, {{"replication.replica_timeout", "20ms"}});
  REQUIRE(cluster.write('D', "the round trip is measured", "all"));
  int own_rounds = 0;
  cluster.is_lost = [&](const Request& request) {
    if (request.verb == Verb::StoreCopy && request.from == 'D') ++own_rounds;
    return false;
  };
  CHECK(cluster.increment('D', "key") == "1");
  CHECK(own_rounds == 0);
}

TEST_CASE("centres: quorum needs both homes in the hand-over of a move") {
  DcCluster cluster({"ABC", "DE"});
  cluster.hold_hand_over();
  cluster.alter({3, 3}, {"west"});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over(cluster.all); }));
  for (const char* side : {"ABC", "DE"}) {
    cluster.connect(side);
    CHECK_FALSE(cluster.write(side[0], "key", "quorum"));
  }
  cluster.connect("ABDE");
  CHECK(cluster.write('A', "key", "quorum"));
}

TEST_CASE("centres: a node that has missed the move of the home is fenced off") {
  DcCluster cluster({"ABC", "DE"});
  cluster.cut_off('C');
  cluster.hold_hand_over();
  cluster.alter({3, 3}, {"west"});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABDE"); }));
  cluster.kill("C");  // with the requests that wait at the cut
  cluster.heal();
  cluster.connect("ABC");
  cluster.is_lost = [others = cluster.is_lost](const Request& request) {
    const bool tells_layout = request.verb >= Verb::MemberSync && request.verb <= Verb::LayoutLearn;
    return others(request) || (tells_layout && (request.from == 'C' || request.to == 'C'));
  };
  cluster.start("C");
  cluster.pass(15s);
  REQUIRE(cluster['C'].ready());
  REQUIRE_FALSE(cluster.hands_over("C"));
  CHECK_FALSE(cluster.write('C', "key", "quorum"));
}

TEST_CASE("centres: a new home is filled before it counts alone") {
  DcCluster cluster({"ABC", "DE"});
  cluster.connect("ABC");
  REQUIRE(cluster.write('A', "key", "quorum"));
  cluster.connect(cluster.all);
  cluster.alter({3, 3}, {"west"});
  cluster.pass(10s);
  CHECK(cluster.read('D', "key", "quorum") == "value");
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::DeliverHints; };
  REQUIRE(cluster.settles(cluster.all));
  cluster.connect("DE");
  CHECK(cluster.read('D', "key", "quorum") == "value");
}

TEST_CASE("centres: one that is dropped first hands over its local writes") {
  DcCluster cluster({"ABC", "DE"});
  cluster.connect("DE");
  REQUIRE(cluster.write('D', "key", kLocal));
  cluster.connect(cluster.all);
  cluster.alter({3, 0}, {"east"});
  cluster.pass(10s);
  CHECK(cluster['A'].layout()->is_changing());
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::DeliverHints; };
  REQUIRE(cluster.comes_true([&] { return !cluster['A'].layout()->is_changing(); }));
  cluster.kill("DE");
  CHECK(cluster.read('A', "key", "quorum") == "value");
}

TEST_CASE("centres: a new one serves no local level before it is whole") {
  DcCluster cluster({"ABC", "DE"});
  cluster.alter({3, 0}, {"east"});
  REQUIRE(cluster.settles(cluster.all));
  REQUIRE(cluster.write('A', "key", "each_quorum"));
  cluster.hold_hand_over();
  cluster.alter({3, 3}, {"east"});
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over(cluster.all); }));
  CHECK(cluster.read('D', "key", kLocal) == kRefused);
  CHECK(cluster.read('A', "key", kLocal) == "value");
  cluster.heal();
  REQUIRE(cluster.settles(cluster.all));
  CHECK(cluster.read('D', "key", kLocal) == "value");
}

TEST_CASE("centres: remote answers do not mend a damaged record") {
  DcCluster cluster({"ABC", "DE"}, {"east"}, {{"storage.memory_bytes", "0"}});
  REQUIRE(cluster.write('A', "key", "all", "old"));
  cluster.connect("AB");
  REQUIRE(cluster.write('A', "key", kLocal, "new"));
  cluster.kill("A");
  cluster.stop('B');
  Random random(1);
  REQUIRE(rot_record(cluster['B'].disk(), random));
  cluster.connect(cluster.all);
  cluster.start("B");
  for (int i = 0; i < 2; ++i) {
    cluster.pass(15s);
    CHECK(cluster.read('B', "key", kLocal) == kRefused);
  }
  cluster.start("A");
  cluster.pass(15s);
  CHECK(cluster.read('B', "key", kLocal) == "new");
}

TEST_CASE("centres: a rebuild waits for remote owners") {
  DcCluster cluster({"ABC", "D", "E"}, {"east", "west", "north"});
  cluster.connect("DE");
  REQUIRE(cluster.write('D', "key", "quorum"));
  cluster.kill("DE");
  cluster['E'].disk().wipe();
  cluster['E'].config().replace = cluster['E'].address();
  cluster.heal();
  cluster.start("E");
  cluster.pass(40s);
  CHECK(cluster.read('A', "key", "quorum") == kRefused);
  cluster.start("D");
  REQUIRE(cluster.settles(cluster.all));
  CHECK(cluster.read('E', "key", kLocal) == "value");
}

TEST_CASE("centres: a write crosses once and is passed on after its commit") {
  DcCluster cluster({"ABC", "DEF"});
  cluster.kill("DEF");
  for (const char name : {'D', 'E', 'F'}) cluster[name].disk_delay = [] { return 100ms; };
  cluster.start("DEF");
  REQUIRE(cluster.settles(cluster.all));
  cluster.pass(10s);
  int across = 0, within = 0;
  cluster.is_lost = [&](const Request& request) {
    if ((request.verb == Verb::StoreCopy || request.verb == Verb::RelayCopy) && request.to >= 'D')
      ++(request.from < 'D' ? across : within);
    return is_repair(request.verb);
  };
  REQUIRE(cluster.write('A', "key", kLocal));
  cluster.pass(DcCluster::kDelay + 50ms);
  CHECK(within == 0);
  cluster.pass(2s);
  CHECK(across == 1);
  CHECK(within == 2);
}

TEST_CASE("centres: the hint for one reaches it although its addressee has left") {
  DcCluster cluster({"ABC", "DE"});
  char addressee = 0;
  bool delivers = false;
  cluster.is_lost = [&](const Request& request) {
    if (request.verb == Verb::DeliverHints && addressee == 0) addressee = request.to;
    return (request.from < 'D') != (request.to < 'D') && is_about_keys(request.verb) &&
           !(delivers && request.verb == Verb::DeliverHints);
  };
  REQUIRE(cluster.write('A', "key", kLocal));
  REQUIRE(cluster.comes_true([&] { return addressee != 0; }));
  cluster.leave(addressee);
  cluster.pass(60s);
  delivers = true;
  cluster.pass(60s);
  CHECK(cluster.read(addressee == 'D' ? 'E' : 'D', "key", kLocal) == "value");
}

TEST_CASE("centres: a purge waits for one that is cut off") {
  DcCluster cluster({"ABC", "DE"}, {"east"},
                    {{"purge.after", "1s"},
                     {"replication.expiry_grace", "1s"},
                     {"replication.max_hint_age", "1s"}});
  REQUIRE(cluster.write('A', "key", "all"));
  cluster.part("ABC", "DE");
  cluster.pass(20s);
  REQUIRE(cluster.write('A', "key", kLocal, std::nullopt));
  const auto has_tombstone = [&] { return !cluster.door('A').read("key", kLocal).context.empty(); };
  cluster.pass(90s);
  REQUIRE(has_tombstone());
  cluster.heal();
  for (int i = 0; i < 20 && has_tombstone(); ++i) cluster.pass(10s);
  CHECK_FALSE(has_tombstone());
  CHECK(cluster.read('D', "key", "all") == "nothing");
}

TEST_CASE("centres: the clocks of one alone let no value be swept") {
  DcCluster cluster({"ABC", "DE"}, {"east"}, {{"replication.expiry_grace", "1s"}});
  cluster.write_level = "all";
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(1h)));
  cluster.part("ABC", "DE");
  cluster.kill("DE");
  cluster.set_clocks("DE", 2h);
  cluster.start("DE");
  cluster.pass(60s);
  REQUIRE(cluster.read('D', "key", kLocal) == "nothing");
  cluster.set_clocks("DE", 0s);
  cluster.pass(20s);
  CHECK(cluster.total("DE", "expired_values_total") == 0);
  cluster.heal();
  cluster.pass(30s);
  CHECK(cluster.read('D', "key", "all") == "value");
}

// One batch for each round trip would take 5 s, and the lower rate allows the values in 16 s.
TEST_CASE("centres: filling one keeps the link full within its rate") {
  constexpr std::size_t kValues = 1024, kBytes = 4_KiB;
  const bool is_limited = GENERATE(false, true);
  DcCluster::Settings settings;
  if (is_limited) settings["repair.max_wan_rate"] = std::to_string(256_KiB);
  DcCluster cluster({"A", "B"}, {"east"}, settings);
  cluster.alter({1, 0}, {"east"});
  REQUIRE(cluster.settles("AB"));
  for (std::size_t i = 0; i < kValues; ++i)
    REQUIRE(cluster.write('A', std::to_string(i), "quorum", Bytes(kBytes, 'v')));

  cluster.alter({1, 1}, {"east"});
  const Instant begun = cluster.world().now();
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("B"); }));
  const double seconds = to_seconds(cluster.world().now() - begun);
  CHECK(seconds > (is_limited ? 15 : 0));
  CHECK(seconds < (is_limited ? 24 : 3));
  REQUIRE(cluster.settles("AB"));
  CHECK(cluster.read('B', "0", kLocal).size() == kBytes);
}

}  // namespace
}  // namespace parley::sim
