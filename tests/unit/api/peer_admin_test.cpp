#include "api/admin/peer_calls.h"

#include "base/random.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

NodeId node(std::uint8_t n) {
  NodeId id;
  for (auto& octet : id.octets) octet = n;
  return id;
}

const std::vector<PeerHintTotal> kTotals{{node(1), 5, 2, 300, 4000}};
const std::vector<PeerSyncRow> kRows{{node(2), 7, 8, 9, true, false}};

KeyspaceId keyspace_of(std::uint8_t n) {
  KeyspaceId id;
  for (auto& octet : id.octets) octet = n;
  return id;
}
const ConflictQuestion kQuestion{keyspace_of(4), "after", 7, std::chrono::milliseconds(250)};
const ConflictPart kPart{{{"key", "set"}, {"other", "more"}}, "scanned", true};

// Frozen: nodes of different versions talk to each other.
TEST_CASE("peer admin: golden bytes", "[api][golden][peer_admin.capnp]") {
  CHECK(to_hex(kPeerHints.reply.encode(kTotals)) ==
        "000000000a0000000000000000000100010000002f00000004000000040001000500000000000000"
        "02000000000000002c01000000000000a00f00000000000001000000820000000101010101010101"
        "0101010101010101");
  CHECK(to_hex(encode_drop_request(node(3))) ==
        "00000000040000000000000000000100010000008200000003030303030303030303030303030303");
  CHECK(to_hex(encode_drop_request(std::nullopt)) ==
        "000000000200000000000000000001000000000000000000");
  CHECK(to_hex(kPeerDropHints.reply.encode(6)) ==
        "000000000200000000000000010000000600000000000000");
  CHECK(to_hex(kPeerRepair.request.encode(true)) ==
        "000000000200000000000000010000000100000000000000");
  CHECK(to_hex(kPeerRepair.reply.encode(11)) == "000000000200000000000000010000000b00000000000000");
  CHECK(to_hex(kPeerRepairStatus.reply.encode(kRows)) ==
        "000000000c0000000000000000000100010000003f00000004000000060001000700000000000000"
        "08000000000000000900000000000000010000000000000000000000000000000000000000000000"
        "010000008200000002020202020202020202020202020202");
  CHECK(to_hex(kPeerLoad.reply.encode({12, 3, {}, 5, 9})) ==
        "000000001500000000000000060007000c0000000000000003000000000000000500000000000000"
        "0900000000000000000000000000000000000000000000001900000007000000190000000a000000"
        "190000000a000000190000000a000000190000000a00000019000000070000001900000007000000"
        "00000000000004000000000000000000000000000000000000000000000000000000000000000000"
        "00000000000003000000000001000200");
  CHECK(to_hex(kPeerConflicts.request.encode(kQuestion)) ==
        "0000000007000000000000000100020007000000fa0000000500000082000000090000002a000000"
        "040404040404040404040404040404046166746572000000");
  CHECK(to_hex(kPeerConflicts.reply.encode(kPart)) ==
        "000000000e000000000000000100020001000000000000000500000027000000250000003a000000"
        "08000000000002000d0000001a0000000d0000001a0000000d0000002a0000000d00000022000000"
        "6b6579000000000073657400000000006f746865720000006d6f7265000000007363616e6e656400");
}

TEST_CASE("peer admin: what was encoded comes back", "[api]") {
  CHECK(*kPeerHints.reply.decode(kPeerHints.reply.encode(kTotals)) == kTotals);
  CHECK(kPeerHints.reply.decode(kPeerHints.reply.encode({}))->empty());
  CHECK(*decode_drop_request(encode_drop_request(node(3))) == std::optional(node(3)));
  CHECK(*decode_drop_request(encode_drop_request(std::nullopt)) == std::nullopt);
  CHECK(*kPeerDropHints.reply.decode(kPeerDropHints.reply.encode(6)) == 6);
  CHECK(*kPeerRepair.request.decode(kPeerRepair.request.encode(true)));
  CHECK_FALSE(*kPeerRepair.request.decode(kPeerRepair.request.encode(false)));
  CHECK(*kPeerRepair.reply.decode(kPeerRepair.reply.encode(11)) == 11);
  CHECK(*kPeerRepairStatus.reply.decode(kPeerRepairStatus.reply.encode(kRows)) == kRows);
  CHECK(*kPeerLoad.reply.decode(kPeerLoad.reply.encode({12, 3})) == PeerLoad{12, 3});
  const PeerLoad with_waiting{12, 3, {{"127.0.0.8", "n8", "its turn"}}, 5, 9};
  CHECK(*kPeerLoad.reply.decode(kPeerLoad.reply.encode(with_waiting)) == with_waiting);
  // As it was before the room was told, before those who wait were, and before faults were.
  CHECK(*kPeerLoad.reply.decode(*from_hex(
            "000000000500000000000000020001000c0000000000000003000000000000000100000007000000"
            "0000000000000300")) == PeerLoad{12, 3});
  CHECK(*kPeerLoad.reply.decode(
            *from_hex("000000000300000000000000020000000c000000000000000300000000000000")) ==
        PeerLoad{12, 3});
  CHECK(*kPeerLoad.reply.decode(*from_hex("000000000200000000000000010000000c00000000000000")) ==
        PeerLoad{12, 0});
}

TEST_CASE("peer admin: what is said of changes of the ring comes back", "[api]") {
  for (const RingOrder& order :
       {RingOrder{RingWord::Tell, {}, {}}, RingOrder{RingWord::Leave, {}, {}},
        RingOrder{RingWord::Shift, {}, "r2", 96}, RingOrder{RingWord::Undo, {}, {}}}) {
    CHECK(*decode_change_request(encode_change_request(order)) == order);
  }
  CHECK_FALSE(decode_change_request(encode_change_request({RingWord::Remove, {}, {}})).ok());
  CHECK(*kPeerChange.reply.decode(kPeerChange.reply.encode("soon")) == "soon");
  const PeerTaken taken{true, 1, 2, 3, 4, 5s, 6};
  CHECK(*kPeerTaken.reply.decode(kPeerTaken.reply.encode(taken)) == taken);
  const std::vector<PeerRingEvent> events = {
      {WallTime{5}, client::RingEventKind::Removed, node(1), "127.0.0.1", "r1", 64, 5, 77}};
  CHECK(*kPeerRingHistory.reply.decode(kPeerRingHistory.reply.encode(events)) == events);
  const std::vector many(kMaxRingEvents + 1, events[0]);
  CHECK_FALSE(kPeerRingHistory.reply.decode(kPeerRingHistory.reply.encode(many)).ok());
}

TEST_CASE("peer admin: a question for conflicts and its answer come back", "[api]") {
  CHECK(*kPeerConflicts.request.decode(kPeerConflicts.request.encode(kQuestion)) == kQuestion);
  CHECK(*kPeerConflicts.reply.decode(kPeerConflicts.reply.encode(kPart)) == kPart);
  ConflictQuestion wrong = kQuestion;
  for (const std::size_t rows : {std::size_t{0}, kMaxConflictRows + 1}) {
    wrong.max_rows = rows;
    CHECK_FALSE(kPeerConflicts.request.decode(kPeerConflicts.request.encode(wrong)).ok());
  }
  CHECK_FALSE(
      kPeerConflicts.reply.decode(kPeerConflicts.reply.encode({{{"", "set"}}, "", true})).ok());
  ConflictPart many;
  many.rows.assign(kMaxConflictRows + 1, {"k", "s"});
  CHECK_FALSE(kPeerConflicts.reply.decode(kPeerConflicts.reply.encode(many)).ok());
}

TEST_CASE("peer admin: damaged, cut and hostile bytes are an error and nothing worse", "[api]") {
  const Bytes sound = kPeerHints.reply.encode(kTotals);
  CHECK_FALSE(kPeerHints.reply.decode("").ok());
  CHECK_FALSE(kPeerHints.reply.decode(Bytes(8, '\xff')).ok());
  CHECK_FALSE(kPeerHints.reply.decode(Bytes(64, '\xff')).ok());
  for (std::size_t cut = 0; cut < sound.size(); ++cut) {
    CHECK_FALSE(kPeerHints.reply.decode(ByteView(sound).substr(0, cut)).ok());
  }
  // A target that is no id.
  Bytes short_id = encode_drop_request(node(3));
  short_id[20] = static_cast<char>(short_id[20] ^ 0x08);  // the list's length
  CHECK_FALSE(decode_drop_request(short_id).ok());
  Random random(5);
  for (int round = 0; round < 20000; ++round) {
    Bytes bent = random.below(2) == 0 ? sound : kPeerRepairStatus.reply.encode(kRows);
    for (std::uint64_t i = 0; i <= random.below(4); ++i) {
      const std::size_t at = random.below(bent.size());
      bent[at] = static_cast<char>(bent[at] ^ (1 << random.below(8)));
    }
    // Any answer will do, as long as there is one; the sanitizers watch.
    const auto totals = kPeerHints.reply.decode(bent);
    const auto rows = kPeerRepairStatus.reply.decode(bent);
    const auto part = kPeerConflicts.reply.decode(bent);
    if (part) CHECK(part->rows.size() <= kMaxConflictRows);
    const auto question = kPeerConflicts.request.decode(bent);
    if (question) CHECK(question->max_rows <= kMaxConflictRows);
    if (totals) CHECK(totals->size() <= kMaxPeerRows);
    if (rows) CHECK(rows->size() <= kMaxPeerRows);
  }
}

}  // namespace
}  // namespace parley::api
