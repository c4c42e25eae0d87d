// Changes of a layout on whole nodes, with faults at moments that random runs hardly ever meet.
#include "membership/layout/layout_codec.h"
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/world/sim_pages.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

using ring::RingStatus;
using runtime::Verb;
using Request = DirectedCluster::Request;

constexpr Duration kNotice = 15s;  // by then all know who is down

membership::LayoutEdit creation(std::uint8_t number) {
  return [number](membership::Layout& layout) {
    return create_keyspace(layout, "ks" + std::to_string(number), KeyspaceId{{number}}, {});
  };
}

bool spreads_layouts(const Request& request) {
  return request.verb == Verb::LayoutLearn || request.verb == Verb::MemberSync;
}

// At `quorum`; 0 after an error.
std::size_t listed_keys(Door& door) {
  client::ScanOptions options;
  options.level = "quorum";
  std::size_t keys = 0;
  do {
    const client::ScanPage page = door.list(options);
    if (page.error) return 0;
    keys += page.rows.size();
    options.from = page.next;
  } while (options.from != 0);
  return keys;
}

TEST_CASE("hand-over: quorum goes on (any one node fails)") {
  const std::string change = GENERATE("join", "leave", "factor");
  const std::string victim = GENERATE("A", "B", "C", "D");
  CAPTURE(change, victim);
  DirectedCluster cluster(change == "join" ? "ABC" : "ABCD");
  cluster.hold_hand_over();
  if (change == "join") cluster.start("D");
  if (change == "leave") cluster['D'].leave([] {});
  if (change == "factor") cluster.alter_factor('A', 4);
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCD"); }));
  cluster.pass(1s);
  // It can neither end nor step back.
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::LayoutVote; };
  cluster.kill(victim, Death::PowerCut);
  std::string others = "ABC";
  std::erase(others, victim.front());
  constexpr std::size_t kKeys = 24;
  for (std::size_t key = 0; key < kKeys; ++key) {
    if (key == kKeys / 2) cluster.pass(kNotice);
    REQUIRE(cluster.write(others[key % 2], std::to_string(key), "quorum"));
    REQUIRE(cluster.read(others[1 - key % 2], std::to_string(key), "quorum") == "value");
    if (key == 0 || key == kKeys - 1) CHECK(listed_keys(cluster.door(others[0])) == key + 1);
  }
  REQUIRE(cluster.hands_over(others));
  cluster.heal();
  cluster.start(victim);
  REQUIRE(cluster.settles("ABC"));
  CHECK(cluster.status('A', 'D') == (change == "leave" ? RingStatus::Left : RingStatus::Normal));
  CHECK(listed_keys(cluster.door('A')) == kKeys);
}

TEST_CASE("hand-over: all includes the leaver (fewer nodes than N remain)") {
  DirectedCluster cluster("ABC");
  // No copy ever leaves C.
  cluster.is_lost = [&](const Request& request) {
    return request.verb == Verb::StoreCopy || request.verb == Verb::DeliverHints ||
           request.verb == Verb::SyncList || request.verb == Verb::SyncListSets;
  };
  cluster['C'].leave([] {});
  // The write comes after the copying, and before the hand-over.
  const auto copies = cluster.is_lost;
  REQUIRE(cluster.comes_true([&] { return cluster.status('C', 'C') == RingStatus::Leaving; }));
  bool is_proposed = false;
  cluster.is_lost = [&](const Request& request) {
    is_proposed = is_proposed || request.verb == Verb::LayoutVote;
    return request.verb == Verb::LayoutVote || copies(request);
  };
  REQUIRE(cluster.comes_true([&] { return is_proposed; }));
  REQUIRE(cluster.write('C', "key", "one"));
  cluster.is_lost = copies;
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABC"); }));
  cluster.is_lost = [&](const Request& request) {
    return request.verb != Verb::StoreCopy && copies(request);
  };
  CHECK(cluster.read('A', "key", "all") == "value");
}

// Otherwise A comes back as the only owner, and acknowledges a write that B and C never ask for.
TEST_CASE("hand-over: a source counts only once it has saved the layout") {
  bool disk_hangs = false;
  DirectedCluster cluster("ABC", 1);
  const std::string key = cluster.key_of("A");
  cluster.stop('A');
  cluster['A'].disk_delay = [&] { return disk_hangs ? Duration(1h) : Duration(1ms); };
  cluster.start("A");
  cluster.pass(5s);
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::SyncCompare; };
  cluster.alter_factor('B', 3);
  cluster.pass(1s);
  disk_hangs = true;
  cluster.heal();
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("A"); }));
  cluster.pass(10s);
  cluster.kill("A", Death::PowerCut);
  disk_hangs = false;
  cluster.cut_off('A');
  cluster.start("A");
  cluster.pass(kNotice);
  REQUIRE(cluster.write('A', key, "quorum"));
  REQUIRE(cluster.read('B', key, "quorum") == kRefused);
  cluster.heal();
  REQUIRE(cluster.settles("ABC"));
  cluster.kill("A");
  CHECK(cluster.read('B', key, "quorum") == "value");
}

TEST_CASE("hand-over: a damaged source does not count") {
  DirectedCluster cluster("ABCD");
  const std::string key = cluster.key_of("ABC");
  cluster.kill("BC");
  REQUIRE(cluster['B'].config().storage.memory_bytes.set(0).ok());  // it flushes at once
  cluster.start("B");
  REQUIRE(cluster.settles("ABD"));
  REQUIRE(cluster.write('A', key, "quorum"));
  cluster.kill("A");
  cluster.stop('B');
  Random random(1);
  REQUIRE(rot_record(cluster['B'].disk(), random));
  cluster.start("BC");
  cluster.pass(kNotice);
  cluster['B'].leave([] {});
  cluster.pass(kNotice);
  REQUIRE(cluster.read('D', key, "quorum") == kRefused);
  CHECK(cluster.status('D', 'B') == RingStatus::Leaving);
  cluster.start("A");
  REQUIRE(cluster.settles("DAC"));
  cluster.kill("A");
  CHECK(cluster.read('D', key, "quorum") == "value");
}

// Of the three that have the write, A is lost, B has a new disk, and C is down.
TEST_CASE("hand-over: a rebuilding source does not count") {
  DirectedCluster cluster("ABCDEFG", 5);
  const std::string key = cluster.key_of("ABCDE");
  cluster.kill("DE");
  REQUIRE(cluster.write('A', key, "quorum"));
  cluster.kill("ABC");
  cluster['B'].disk().wipe();
  cluster['B'].config().replace = cluster['B'].address();
  cluster.start("BDE");
  cluster.pass(kNotice);
  cluster['D'].remove(cluster['A'].address(), false);
  cluster.pass(kNotice);
  REQUIRE(cluster.read('D', key, "quorum") == kRefused);
  CHECK(cluster.status('D', 'A') == RingStatus::Removing);
  cluster.start("C");
  REQUIRE(cluster.settles("DBCEFG"));
  cluster.kill("C");
  CHECK(cluster.read('D', key, "quorum") == "value");
}

TEST_CASE("replacement: it waits for another owner that is absent") {
  const bool is_named = GENERATE(true, false);
  DirectedCluster cluster("ABC");
  cluster.kill("C");
  REQUIRE(cluster.write('A', "key", "quorum"));
  cluster.kill("AB");
  cluster['B'].disk().wipe();
  if (is_named) cluster['B'].config().replace = cluster['B'].address();
  cluster.start("CB");
  cluster.pass(90s);  // longer than membership.takeover_timeout
  REQUIRE(cluster.read('C', "key", "quorum") == kRefused);
  CHECK((cluster['B'].layout() != nullptr) == is_named);
  cluster.start("A");
  REQUIRE(cluster.settles("ABC"));
  cluster.kill("A");
  CHECK(cluster.read('C', "key", "quorum") == "value");
}

TEST_CASE("replacement: a restored disk fetches a keyspace that is newer than its layout") {
  DirectedCluster cluster("ABC");
  const DiskImage backup = cluster['B'].disk().durable_image();
  cluster.kill("B");
  cluster.start("B");  // the others learn of a start that the backup lacks
  cluster.pass(kNotice);
  REQUIRE(cluster.propose('A', creation(2)).ok());
  REQUIRE(cluster.write('A', "key@2", "all"));
  cluster.kill("B");
  cluster['B'].disk().restore(backup);
  cluster.is_lost = [](const Request& request) {
    return spreads_layouts(request) || request.verb == Verb::LayoutVote;
  };
  cluster.start("B");
  cluster.pass(kNotice);
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::SyncCompare; };
  cluster.pass(kNotice);
  REQUIRE(cluster.read('B', "key@2", "one") != "nothing");
  cluster.heal();
  REQUIRE(cluster.settles("ABC"));
  CHECK(cluster.read('B', "key@2", "one") == "value");
}

TEST_CASE("missed change: all is refused until the former owner has given up its writes") {
  DirectedCluster cluster("ABCD", 4);
  const std::string key = cluster.key_of("ABC"), unmoved = cluster.key_of("BCD");
  cluster.cut_off('D');
  REQUIRE(cluster.write('D', key, "one"));
  cluster.alter_factor('A', 3);
  REQUIRE(cluster.settles("ABC"));
  REQUIRE(cluster.read('A', key, "all") == kRefused);
  CHECK(cluster.read('A', key, "3") == kRefused);
  CHECK(cluster.read('A', key, "quorum") == "nothing");
  cluster.heal();
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::DeliverHints; };
  REQUIRE(cluster.settles("ABCD"));
  CHECK(cluster.read('A', key, "all") == "value");
  CHECK(cluster.write('A', unmoved, "all"));
}

TEST_CASE("missed change: the new owner answers no read at one before it has fetched") {
  DirectedCluster cluster("ABCD");
  const std::string key = cluster.key_of("ABC");
  REQUIRE(cluster.write('A', key, "all"));
  cluster.kill("D");
  cluster['A'].leave([] {});
  REQUIRE(cluster.comes_true([&] { return !cluster['A'].running(); }));
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::SyncCompare; };
  cluster.start("D");
  cluster.pass(kNotice);
  REQUIRE(cluster.status('D', 'A') == RingStatus::Left);
  REQUIRE(cluster.read('D', key, "one") == "value");
  cluster.heal();
  REQUIRE(cluster.settles("BCD"));
  cluster.kill("BC");
  CHECK(cluster.read('D', key, "one") == "value");
}

TEST_CASE("missed change: no purge runs until it is made up for") {
  DirectedCluster cluster("ABCD", 4);
  for (const char name : {'A', 'B', 'C', 'D'}) {
    cluster.stop(name);
    REQUIRE(cluster[name].config().purge.after.set(1s).ok());
    REQUIRE(cluster[name].config().replication.expiry_grace.set(1s).ok());
  }
  cluster.start("ABCD");
  cluster.pass(5s);
  const std::string key = cluster.key_of("ABC");
  REQUIRE(cluster.write('A', key, "all"));
  cluster.kill("D");
  cluster.alter_factor('A', 3);
  REQUIRE(cluster.settles("ABC"));
  REQUIRE(cluster.write('A', key, "quorum", std::nullopt));
  const auto is_purged = [&] { return cluster['A'].metrics().total("purged_records_total") > 0.0; };
  cluster.is_lost = [](const Request& request) { return request.verb == Verb::LayoutVote; };
  cluster.start("D");
  REQUIRE_FALSE(cluster.comes_true(is_purged, 60s));
  cluster.heal();
  REQUIRE(cluster.comes_true(is_purged, 60s));
  CHECK(cluster.read('D', key, "all") == "nothing");
}

// A and B have chosen a layout. B and C must not choose another one in its place.
TEST_CASE("agreement: a disk that has forgotten has no vote until a layout names it") {
  const std::string disk = GENERATE("replaced", "restored", "salvaged");
  CAPTURE(disk);
  DirectedCluster cluster("ABC");
  SimProcess& forgetful = cluster['B'];
  cluster.stop('B');
  const DiskImage backup = forgetful.disk().durable_image();
  forgetful.expects_bad_pages = true;
  cluster.start("B");  // the others learn of a start that the backup lacks
  cluster.pass(kNotice);
  cluster.kill("C");
  REQUIRE(cluster.propose('A', creation(1)).ok());
  cluster.kill("AB");
  Random random(1);
  if (disk == "replaced") forgetful.disk().wipe();
  if (disk == "replaced") forgetful.config().replace = forgetful.address();
  if (disk == "restored") forgetful.disk().restore(backup);
  if (disk == "salvaged")
    zero_pages(forgetful.disk(), "/" + forgetful.name(), PageLoss::NoRecord, random);
  cluster.start("CB");
  cluster.pass(kNotice);
  REQUIRE(forgetful.layout() != nullptr);
  const auto second = cluster.propose('C', creation(2));
  REQUIRE_FALSE(second.ok());
  CHECK(second.error().code == ErrorCode::Unavailable);
  cluster.start("A");
  REQUIRE(cluster.settles("ABC"));
  cluster.pass(5s);
  cluster.kill("A");
  const auto third = cluster.propose('C', creation(3));
  REQUIRE(third.ok());
  CHECK(find_keyspace(**third, "ks1") != nullptr);
  CHECK(find_keyspace(**third, "ks2") == nullptr);
}

TEST_CASE("agreement: an end that only a crashed disk knows holds nothing up") {
  const bool leaves = GENERATE(true, false);
  CAPTURE(leaves);
  DirectedCluster cluster("ABCDE");
  const std::string key = cluster.key_of("ABC");
  REQUIRE(cluster.write('A', key, "all"));
  const auto has_ended = [&] { return !cluster['A'].layout()->is_changing(); };
  // Only A can drive its change, and nobody hears of the end.
  cluster.is_lost = [](const Request& request) {
    return request.verb == Verb::PeerProgress && request.from != 'A';
  };
  leaves ? cluster['A'].leave([] {}) : cluster['A'].shift("", 16);
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCDE"); }));
  cluster.is_lost = [others_drive = cluster.is_lost](const Request& request) {
    return others_drive(request) || spreads_layouts(request);
  };
  REQUIRE(cluster.comes_true(has_ended));
  const ring::RingRecord end = cluster.member('A', 'A').record.ring;
  cluster.pass(50ms);
  cluster.kill("AB");
  REQUIRE(cluster.hands_over("CDE"));
  cluster.heal();
  REQUIRE(cluster.settles("CDE"));
  CHECK(cluster.member('C', 'A').record.ring == end);
  cluster.pass(kNotice);
  cluster['C'].remove(cluster['B'].address(), false);
  cluster.pass(1s);
  if (!leaves) cluster.start("A");
  REQUIRE(cluster.comes_true([&] { return cluster.status('C', 'B') == RingStatus::Removed; }));
  CHECK(cluster.read('C', key, "quorum") == "value");
}

TEST_CASE("agreement: a removal does not take effect late (its driver is cut off)") {
  const RingStatus step = GENERATE(RingStatus::Removing, RingStatus::Dropped, RingStatus::Removed);
  const bool is_chosen = GENERATE(false, true);
  CAPTURE(step, is_chosen);
  DirectedCluster cluster("ABCDE");
  const NodeId lost = cluster.member('A', 'E').record.node;
  cluster.kill("E");
  cluster.pass(kNotice);
  bool is_proposed = false;
  cluster.is_lost = [&](const Request& request) {
    if (request.verb == Verb::PeerProgress) return request.from != 'A';
    if (request.verb != Verb::LayoutVote) return is_proposed && spreads_layouts(request);
    const auto value = membership::decode<membership::VoteRequest>(request.body)->value;
    is_proposed = is_proposed || (value && value->find(lost)->record.ring.status == step);
    return is_proposed && !is_chosen;
  };
  cluster['A'].remove(cluster['E'].address(), false);
  REQUIRE(cluster.comes_true(
      [&] { return is_chosen ? cluster.status('A', 'E') == step : is_proposed; }));
  cluster.cut_off('A');
  cluster.is_lost = nullptr;
  cluster.start("E");
  cluster.pass(kNotice);
  // The others settle it without A, and its return changes nothing.
  const bool is_out = is_chosen && step == RingStatus::Removed;
  REQUIRE(cluster.settles(is_out ? "BCD" : "BCDE"));
  const RingStatus outcome = is_out ? RingStatus::Removed : RingStatus::Normal;
  CHECK(cluster.status('B', 'E') == outcome);
  cluster.heal();
  cluster.pass(2 * kNotice);
  REQUIRE(cluster.settles("ABCD"));
  CHECK(cluster.status('A', 'E') == outcome);
  CHECK(cluster['E'].failed().has_value() == is_out);
}

}  // namespace
}  // namespace parley::sim
