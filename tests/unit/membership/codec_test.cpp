// Golden bytes and hostile bytes of everything that membership sends or keeps.
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>

#include "base/hash.h"
#include "base/random.h"
#include "membership/membership_codec.h"
#include "membership/records/record_codec.h"
#include "membership/records/records.h"
#include "membership/swim/gossip_codec.h"
#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::membership {
namespace {

template <typename Id>
Id some(std::uint8_t n) {
  Id out;
  for (std::size_t i = 0; i < 16; ++i) out.octets[i] = static_cast<std::uint8_t>(n + i);
  return out;
}
Claim some_claim() {
  return {some<NodeId>(1), 7, 3, Liveness::Suspect, some<NodeId>(9), 42, false, 6};
}
NodeRecord some_record() {
  const auto node = some<NodeId>(1);
  return {
      node, 7,    2,    "127.0.0.5", 7400,
      7401, 7402, "r1", "d1",        {node, 4, ring::RingStatus::Normal, "r1", {1, 500, 65535}}};
}
NodeRecord some_spread_record() {
  NodeRecord out = some_record();
  out.ring.spreads = true;
  return out;
}
// A later version says more of itself.
NodeRecord some_record_with_items() {
  NodeRecord out = some_record();
  out.version |= std::uint64_t{1} << NodeRecord::kFeaturesAt;
  out.items = Bytes("\x01\x02\0ab\x80\0\0", 8);
  return out;
}
HeldKeyspace some_keyspace() {
  return {{some<KeyspaceId>(5), "default", 3, 3, ConflictRule::Siblings, 1, 17}, 3, 3};
}
HeldKeyspace keyspace_set_by_halves() {
  HeldKeyspace out = some_keyspace();
  out.write_version = 2;
  return out;
}
const GossipCluster kCluster{some<ClusterId>(3), 77};

Datagram some_datagram() {
  Datagram d;
  d.kind = DatagramKind::PingReq;
  d.sequence = 11;
  d.sender = some<NodeId>(1);
  d.generation = 2;
  d.incarnation = 3;
  d.nonce = 4;
  d.health = 5;
  d.view_digest = 6;
  d.ring_digest = 7;
  d.target = some<NodeId>(8);
  d.updates = {some_claim()};
  d.wall = {1'780'000'000'123};
  d.target_generation = 12;
  d.target_mark = {13, 14};
  d.commits = 15;
  d.relayed = d.introducing = true;
  return d;
}
JoinAskReply some_reply() {
  return {true,
          some<NodeId>(1),
          true,
          some<ClusterId>(2),
          "c",
          Bytes(32, 'k'),
          {some_record()},
          {some_keyspace()},
          PlaceVerdict::Free,
          9,
          true};
}
MemberSync some_sync() {
  return {some<NodeId>(1),           true,
          {{some_claim(), 1, 2, 3}}, {{some<KeyspaceId>(4), 5, 6}},
          {some_record()},           {some_keyspace()},
          {some<NodeId>(7)},         {some<KeyspaceId>(8)}};
}
template <typename Message>
Message with_layout(Message message) {
  message.layout = {{1, 12}, 99};
  return message;
}
SavedState some_state() {
  return {some<ClusterId>(2),
          "c",
          Bytes(32, 'k'),
          true,
          {some_record()},
          {some_keyspace()},
          {{some<NodeId>(9), {10, 5}}},
          SavedBoots{3, 7, {6, 12}, {{{4, 11}, 0}, {{6, 12}, 8}, {{6, 13}, 0}}}};
}
SavedState state_in_doubt() {
  SavedState state = some_state();
  state.tried_at = {"127.0.0.12", 7401};
  return state;
}
// As every version has sent it until pings named the boot that they are meant for.
Datagram first_datagram() {
  Datagram d = some_datagram();
  d.target_generation = d.commits = 0;
  d.target_mark = {};
  for (Claim& claim : d.updates) claim.commits = 0;
  d.relayed = d.introducing = false;
  return d;
}

struct Form {
  const char* name;
  Bytes bytes;
  std::function<bool(ByteView)> reads;  // decodes, and gives back the same value
};

template <typename T, typename Decode>
std::function<bool(ByteView)> same(T value, Decode decode) {
  return [value, decode](ByteView bytes) {
    const auto read = decode(bytes);
    return static_cast<bool>(read) && *read == value;
  };
}

std::vector<Form> forms() {
  const JoinAsk ask{some<NodeId>(1), "c", true, "127.0.0.5:7401", "db-3", 1, "its turn"};
  const Greeting greeting{some<ClusterId>(2), some_record()};
  const auto gossip = [](ByteView b) { return decode_datagram(kCluster, b); };
  return {
      {"datagram", encode_datagram(kCluster, some_datagram()), same(some_datagram(), gossip)},
      {"join ask", encode_join_ask(ask), same(ask, decode_join_ask)},
      {"join ask reply", encode_join_ask_reply(some_reply()),
       same(some_reply(), decode_join_ask_reply)},
      // Nodes of 0.6 know the greeting by this name.
      {"join done", encode_greeting(greeting), same(greeting, decode_greeting)},
      {"member sync", encode_member_sync(some_sync()), same(some_sync(), decode_member_sync)},
      {"join ask reply, with a layout", encode_join_ask_reply(with_layout(some_reply())),
       same(with_layout(some_reply()), decode_join_ask_reply)},
      {"member sync, with a layout", encode_member_sync(with_layout(some_sync())),
       same(with_layout(some_sync()), decode_member_sync)},
      {"stream probe", encode_stream_probe(some_claim()), same(some_claim(), decode_stream_probe)},
      {"node record", encode_record(some_record()), same(some_record(), decode_record)},
      {"node record, spread over racks", encode_record(some_spread_record()),
       same(some_spread_record(), decode_record)},
      {"node record, with features and items", encode_record(some_record_with_items()),
       same(some_record_with_items(), decode_record)},
      {"keyspace record", encode_keyspace(some_keyspace()), same(some_keyspace(), decode_keyspace)},
      {"saved state", encode_state(some_state()), same(some_state(), decode_state)},
      {"saved state, in doubt", encode_state(state_in_doubt()),
       same(state_in_doubt(), decode_state)},
      {"keyspace record, a version for each level", encode_keyspace(keyspace_set_by_halves()),
       same(keyspace_set_by_halves(), decode_keyspace)},
  };
}

// Frozen: bytes that other nodes or older disks may hold. "name: hex" lines.
std::map<std::string, Bytes> golden_forms() {
  std::ifstream in(source_dir() + "/tests/golden/membership_forms.txt");
  std::map<std::string, Bytes> out;
  for (std::string line; std::getline(in, line);) {
    const auto colon = line.find(": ");
    if (colon == std::string::npos) continue;
    out[line.substr(0, colon)] = from_hex(line.substr(colon + 2)).value_or("");
  }
  return out;
}

TEST_CASE("codec: a node that rebuilds itself says so in its record", "[membership][codec]") {
  NodeRecord record = some_record();
  const Bytes serving = encode_record(record);
  record.serves = false;
  const Bytes rebuilding = encode_record(record);
  CHECK(decode_record(serving)->serves);
  REQUIRE(decode_record(rebuilding).has_value());
  CHECK(*decode_record(rebuilding) == record);
  CHECK(hash64(serving) != hash64(rebuilding));  // so the others find the difference
  record.ring.spreads = true;                    // which shares a byte with that
  CHECK(*decode_record(encode_record(record)) == record);
}

TEST_CASE("codec: every message reads back, and its bytes are frozen",
          "[membership][golden][gossip.capnp][membership.capnp]") {
  auto golden = golden_forms();
  CHECK(golden.size() == forms().size() + 7);  // and earlier forms
  for (const Form& form : forms()) {
    INFO("GOLDEN " << form.name << ": " << to_hex(form.bytes));
    CHECK(form.reads(form.bytes));
    CHECK(form.reads(golden[form.name]));
    CHECK(form.bytes == golden[form.name]);
  }
}

TEST_CASE("codec: a greeting has the record of its sender, and no other", "[membership]") {
  Bytes bytes = encode_greeting({some<ClusterId>(2), some_record()});
  ++bytes.at(bytes.find(some_record().node.view()));
  CHECK_FALSE(decode_greeting(bytes).ok());
}

TEST_CASE("codec: a state keeps a boot that is later than its member's record", "[membership]") {
  SavedState state = some_state();
  const NodeRecord& member = state.nodes.back();
  state.marks.erase(member.node);
  state.later_boots[member.node] = {member.generation + 2, {77, 1234}};
  CHECK(*decode_state(encode_state(state)) == state);
}

// A node names the members that run one, and refuses them with the reason.
TEST_CASE("codec: messages of an earlier version are read", "[membership][golden]") {
  const auto read = decode_datagram(kCluster, golden_forms()["datagram, first"]);
  REQUIRE(read.ok());
  CHECK(*read == first_datagram());
  Claim claim = some_claim();
  claim.commits = 0;
  const auto probe = decode_stream_probe(golden_forms()["stream probe, first"]);
  REQUIRE(probe.ok());
  CHECK(*probe == claim);
  MemberSync expected = some_sync();
  expected.nodes.front().claim = claim;
  const JoinAsk ask{some<NodeId>(1), "c", true, {}, {}, 0};
  const auto asked = decode_join_ask(golden_forms()["join ask, first"]);
  REQUIRE(asked.ok());
  CHECK(*asked == ask);
  JoinAskReply reply = some_reply();
  reply.place = PlaceVerdict::None;
  reply.place_generation = 0;
  reply.holds_data = false;
  const auto replied = decode_join_ask_reply(golden_forms()["join ask reply, first"]);
  REQUIRE(replied.ok());
  CHECK(*replied == reply);
  const auto sync = decode_member_sync(golden_forms()["member sync, first"]);
  REQUIRE(sync.ok());
  CHECK(*sync == expected);
  CHECK(same(some_reply(), decode_join_ask_reply)(golden_forms()["join ask reply, second"]));
  CHECK(same(some_sync(), decode_member_sync)(golden_forms()["member sync, second"]));
}

TEST_CASE("codec: what later versions say of a node is kept as it is", "[membership]") {
  const auto reads = [](const Bytes& items) {
    NodeRecord record = some_record();
    record.items = items;
    return decode_record(encode_record(record)) == record;
  };
  CHECK(reads({}));
  CHECK(reads(Bytes("\x07\x01\0z", 4)));
  CHECK_FALSE(reads(Bytes("\x07\x02\0z", 4)));                        // cut off
  CHECK_FALSE(reads(Bytes("\x08\0\0\x07\0\0", 6)));                   // not by tag
  CHECK_FALSE(reads(Bytes("\x07\x00\x20", 3) + Bytes(0x2000, 'z')));  // too many
  Bytes without = encode_record(some_record_with_items());
  without.resize(without.size() - some_record_with_items().items.size());
  CHECK_FALSE(decode_record(without));  // the form promises some
}

TEST_CASE("codec: a removal is told from a leave", "[membership]") {
  NodeRecord record = some_record();
  record.ring.status = ring::RingStatus::Dropped;
  CHECK(decode_record(encode_record(record)) == record);
}

TEST_CASE("codec: a node that shifts says where it goes", "[membership]") {
  NodeRecord record = some_record();
  for (const auto status : {ring::RingStatus::Shifting, ring::RingStatus::Shifted}) {
    record.ring.status = status;
    record.ring.way = {{"r2", {}}, {"r2", {3, 9}}};
    CHECK(decode_record(encode_record(record)) == record);
    record.ring.way.emplace_back();
    CHECK_FALSE(decode_record(encode_record(record)));
    record.ring.way.clear();
    CHECK_FALSE(decode_record(encode_record(record)));
  }
}

TEST_CASE("codec: cut, flipped and random bytes harm nothing", "[membership][property]") {
  Random random(1);
  for (const Form& form : forms()) {
    for (std::size_t length = 0; length < form.bytes.size(); length += 3) {
      (void)form.reads(ByteView(form.bytes).substr(0, length));
    }
    for (int i = 0; i < 2000; ++i) {
      Bytes bent = form.bytes;
      const auto bit = random.below(bent.size() * 8);
      bent[bit / 8] = static_cast<char>(bent[bit / 8] ^ (1 << (bit % 8)));
      (void)form.reads(bent);
    }
    for (int i = 0; i < 300; ++i) {
      Bytes noise(random.below(200), '\0');
      for (char& c : noise) c = static_cast<char>(random.next());
      CHECK_FALSE(form.reads(noise));
    }
  }
}

TEST_CASE("codec: any flipped bit of a datagram or of the saved state is found",
          "[membership][property]") {
  const auto finds_all = [](const Bytes& good, const auto& decode) {
    REQUIRE(decode(good).ok());
    for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
      Bytes bent = good;
      bent[bit / 8] = static_cast<char>(bent[bit / 8] ^ (1 << (bit % 8)));
      REQUIRE_FALSE(decode(bent).ok());
    }
  };
  finds_all(encode_datagram(kCluster, some_datagram()),
            [](ByteView bytes) { return decode_datagram(kCluster, bytes); });
  finds_all(encode_state(some_state()), decode_state);
}

TEST_CASE("codec: a foreign cluster's datagram is its own error", "[membership][bugs]") {
  const Bytes bytes = encode_datagram(kCluster, some_datagram());
  CHECK(decode_datagram({some<ClusterId>(4), 77}, bytes).error().code == ErrorCode::WrongCluster);
  CHECK(decode_datagram({some<ClusterId>(3), 78}, bytes).error().code == ErrorCode::WrongCluster);
  Bytes bent = bytes;
  bent.back() = static_cast<char>(bent.back() ^ 1);
  CHECK(decode_datagram(kCluster, bent).error().code == ErrorCode::Damaged);
  CHECK(decode_datagram(kCluster, "PLYG").error().code == ErrorCode::InvalidArgument);
  CHECK(decode_datagram(kCluster, Bytes(2000, 'x')).error().code == ErrorCode::InvalidArgument);
}

TEST_CASE("codec: a datagram whose wall clock makes no sense tells no time",
          "[membership][codec]") {
  const auto read = [](std::int64_t millis) {
    Datagram d = some_datagram();
    d.wall = {millis};
    const auto out = decode_datagram(kCluster, encode_datagram(kCluster, d));
    REQUIRE(out.ok());
    d.wall = out->wall;
    CHECK(*out == d);  // all else is told
    return out->wall.millis;
  };
  CHECK(read(1) == 1);
  CHECK(read(kWallMost.millis) == kWallMost.millis);
  CHECK(read(0) == 0);
  for (const std::int64_t odd : {std::int64_t{-1}, kWallMost.millis + 1, INT64_MIN, INT64_MAX}) {
    CHECK(read(odd) == 0);
  }
}

TEST_CASE("codec: a hostile segment count is refused", "[membership]") {
  Bytes bytes = encode_join_ask({some<NodeId>(1), "c", true});
  for (int i = 0; i < 4; ++i) bytes[static_cast<std::size_t>(i)] = '\xff';
  CHECK_FALSE(decode_join_ask(bytes).ok());
}

TEST_CASE("records: merge is commutative, idempotent and keeps the newest",
          "[membership][property]") {
  Random random(3);
  for (int round = 0; round < 100; ++round) {
    std::vector<NodeRecord> all;
    for (int i = 0; i < 12; ++i) {
      NodeRecord record = some_record();
      record.node = record.ring.node = some<NodeId>(static_cast<std::uint8_t>(random.below(3) + 1));
      record.generation = random.below(3);
      record.version = random.below(3);
      record.client_port = static_cast<std::uint16_t>(random.below(3));
      all.push_back(record);
    }
    Records forward, backward;
    for (const auto& record : all) forward.merge(record);
    for (auto at = all.rbegin(); at != all.rend(); ++at) backward.merge(*at);
    REQUIRE(forward.all_nodes() == backward.all_nodes());
    REQUIRE(forward.view_digest() == backward.view_digest());
    REQUIRE(forward.ring()->digest() == backward.ring()->digest());
    for (const auto& record : all) REQUIRE_FALSE(forward.merge(record));
  }
}

}  // namespace
}  // namespace parley::membership
