// The descriptions of the calls of all floors, against what released nodes do.
#include "api/admin/peer_calls.h"

#include "api/pubsub/peer_calls.h"
#include "membership/peer_calls.h"
#include "migration/layout/peer_calls.h"
#include "repair/peer_calls.h"
#include "replication/peer_calls.h"
#include "tests/catch.h"

namespace parley::api::peer_calls_test {

using runtime::Admission, runtime::Channel, runtime::Verb;

struct Described {
  Admission admission;
  Channel channel;
};

template <typename... Calls>
std::multimap<Verb, Described> describe(const Calls&... calls) {
  return {{calls.verb, {calls.admission, calls.channel}}...};
}

std::multimap<Verb, Described> all_calls() {
  namespace m = membership;
  namespace r = replication;
  return describe(m::kJoinAsk, m::kMemberSync, m::kTcpProbe, m::kLayoutVote, m::kLayoutLearn,
                  m::kLayoutJoin, m::kClock, m::kDiskUse, m::kPeerProgress, m::kPeerLinks,
                  r::kCoordinatePut, r::kCoordinateExpiry, r::kStoreCopy, r::kRelayCopy,
                  r::kReadCopy, r::kConfirmCopies, r::kInspectCopy, r::kStoreHint, r::kFindHints,
                  r::kLead, r::kListCopies, r::kListRows, r::kListChanges, repair::kSyncCompare,
                  repair::kSyncIntervals, repair::kSyncList, repair::kSyncFetch, repair::kSyncStore,
                  repair::kDeliverHints, repair::kPurge, pubsub::kPeerPublish,
                  pubsub::kPeerSubscriptions, kPeerLoad, kPeerHints, kPeerDropHints, kPeerRepair,
                  kPeerRepairStatus, kPeerConflicts, kPeerChange, kPeerTaken, kPeerRingHistory,
                  kPeerSlotSums, kPeerIntervalSums, kPeerKeyspaceSizes, kPeerPartitions, kPeerSlow,
                  kPeerClear, kPeerCompact, kPeerSnapshot, kPeerUsers, repair::kSyncListSets,
                  m::kGreet, migration::kSavedRecords);
}

TEST_CASE("peer calls: every verb has one description", "[api]") {
  const auto calls = all_calls();
  for (std::uint16_t number = 0; number < 256; ++number) {
    const Verb verb{number};
    const std::string label = to_text(verb);
    CAPTURE(label);
    const bool is_call = label != "unknown" && verb != Verb::Hello && verb != Verb::Heartbeat;
    CHECK(calls.count(verb) == (is_call ? 1 : 0));
  }
}

TEST_CASE("peer calls: only these admit others than members, or use the bulk channel", "[api]") {
  std::string strangers, cluster, bulk;
  for (const auto& [verb, call] : all_calls()) {
    const std::string label = std::string(" ") + to_text(verb);
    if (call.admission == Admission::Strangers) strangers += label;
    if (call.admission == Admission::Cluster) cluster += label;
    if (call.channel == Channel::Bulk) bulk += label;
  }
  CHECK(strangers == " join_ask greet layout_join disk_use saved_records");
  CHECK(cluster == " member_sync tcp_probe layout_learn clock peer_users");
  CHECK(
      bulk ==
      " sync_list_sets sync_intervals sync_compare sync_list sync_fetch sync_store deliver_hints");
}

TEST_CASE("peer calls: the bodies without a schema keep their bytes", "[api][golden]") {
  const auto check = [](const auto& codec, const auto& value, const std::string& hex) {
    CHECK(to_hex(codec.encode(value)) == hex);
    CHECK(to_hex(codec.encode(*codec.decode(*from_hex(hex)))) == hex);
  };
  check(kPeerClear.reply, true, "31");
  check(kPeerClear.reply, false, "30");
  check(kPeerTaken.request, Done{}, "000000000200000000000000010000000000000000000000");
  check(kPeerCompact.request, std::uint64_t{258}, "0201000000000000");
  check(kPeerKeyspaceSizes.request, std::vector<std::uint32_t>{1, 7}, "020000000100000007000000");
  check(kPeerSnapshot.request, SnapshotRequest{SnapshotAction::Finish, {"ab", 5}},
        "0205000000020000006162");
  check(kPeerCompleteSnapshot.reply, SnapshotMarks{1, 2, 3},
        "010000000000000002000000000000000300000000000000");
  CHECK_FALSE(kPeerCompact.request.decode("short").ok());
  CHECK_FALSE(kPeerKeyspaceSizes.request.decode(*from_hex("ffffffff")).ok());
  for (const std::string action : {"01", "07"})
    CHECK_FALSE(kPeerSnapshot.request.decode(*from_hex(action + "05000000020000006162")).ok());
  CHECK_FALSE(kPeerCompleteSnapshot.reply.decode("short").ok());
}

TEST_CASE("peer calls: a reply may have as many rows as its limit, and no more", "[api]") {
  const auto fits = [](const auto& codec, const auto& value) {
    return codec.decode(codec.encode(value)).ok();
  };
  std::vector<client::SlowRequest> slow(kMaxSlowRows);
  for (client::SlowRequest& row : slow) row.key.assign(1024, 'k');
  CHECK(fits(kPeerSlow.reply, slow));
  slow.emplace_back();
  CHECK_FALSE(fits(kPeerSlow.reply, slow));
  CHECK_FALSE(fits(kPeerSnapshot.reply, std::vector<client::SnapshotRow>(kMaxPeerRows + 1)));
  PeerTaken taken;
  taken.broken_links.resize(kMaxPeerRows + 1);
  CHECK_FALSE(fits(kPeerTaken.reply, taken));
}

}  // namespace parley::api::peer_calls_test
