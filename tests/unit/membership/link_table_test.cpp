#include "membership/link_table.h"

#include "runtime/rpc/rpc_redial.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

// Each letter is one second of the link to B: f a failed dial, s the same while B is suspected, o
// an open connection, d B is dead, r it has restarted, and a dot nothing. # in the result is
// "broken".
std::string link_verdicts(const std::string& seconds, const std::string& reason = "timed out") {
  View view = lettered::view_of(lettered::layout_of("ABC"), "", 'A');
  Member& peer = view.members.at(1);
  LinkTable table;
  Instant now{};
  std::string out;
  for (const char event : seconds) {
    now += 1s;
    peer.liveness = event == 'd' ? Liveness::Dead : Liveness::Alive;
    if (event == 's') peer.liveness = Liveness::Suspect;
    if (event == 'r') ++peer.record.generation;
    table.on_view(view);
    event == 'o' ? table.on_open(now, peer.record.node) : table.on_closed(peer.record.node);
    if (event == 'f' || event == 's') table.on_dial_failed(now, peer, reason);
    out += table.broken().contains(peer.record.node) ? '#' : '.';
  }
  return out;
}

TEST_CASE("link table: three failures over five seconds break a link (member alive)") {
  CHECK(link_verdicts("ffffff") == ".....#");
  CHECK(link_verdicts("f......ff") == "........#");
  CHECK(link_verdicts("fffffofffff") == "...........");
  CHECK(link_verdicts("fssssssf") == ".......#");
  CHECK(link_verdicts("fssssssdff") == "..........");
}

TEST_CASE("link table: late hellos break no link (the member is suspected now and then)") {
  CHECK(link_verdicts("fffsfffsfff", runtime::kNoHello) == "...........");
  CHECK(link_verdicts("ffffff", runtime::kNoHello) == ".....#");
  const std::string calm(16, 'f');
  CHECK(link_verdicts("fs" + calm, runtime::kNoHello) == "................##");
  CHECK(link_verdicts("fd" + calm, runtime::kNoHello) == ".................#");
}

TEST_CASE("link table: only a lasting connection or a restart ends the verdict") {
  CHECK(link_verdicts("ffffffoooooo") == ".....######.");
  CHECK(link_verdicts("ffffffoooo.oooo") == ".....##########");
  CHECK(link_verdicts("ffffffdf") == ".....###");
  CHECK(link_verdicts("ffffffrf") == ".....#..");
}

TEST_CASE("node ids: a list is read back, and a cut one refused") {
  const std::vector<NodeId> nodes = {lettered::id('A'), lettered::id('B')};
  const Bytes bytes = "A" + Bytes(15, 0) + "B" + Bytes(15, 0);
  CHECK(encode_node_ids(nodes) == bytes);
  CHECK(*decode_node_ids(bytes) == nodes);
  CHECK_FALSE(decode_node_ids(bytes.substr(1)).ok());
}

}  // namespace
}  // namespace parley::membership
