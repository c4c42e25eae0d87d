// The verdict on a disk from before a purge.
#include "tests/catch.h"
#include "tests/unit/repair/purged_members.h"

namespace parley::repair::purge_test {
namespace {

using ring::RingStatus;
using What = OldDiskVerdict::What;

TEST_CASE("old disk: is set aside (all co-owners are whole)", "[purge]") {
  Members all(6);
  all.report(0) = {};
  CHECK(all.verdict().what == What::SetAside);
  all.silence(3);  // shares no keys with n0
  CHECK(all.verdict().what == What::SetAside);
}

TEST_CASE("old disk: is kept (a co-owner is not whole)", "[purge]") {
  Members all(4);
  SECTION("it is old too") { all.report(1).numbers = {kFence - 1}; }
  SECTION("it rebuilds") { all.report(1).serves = all.record(1).serves = false; }
  SECTION("it is being removed") {
    all.set_status(1, GENERATE(RingStatus::Removing, RingStatus::Dropped));
    all.silence(1);
  }
  CHECK(all.verdict().what == What::Keep);
  CHECK(all.verdict().because_of == "n1");
}

TEST_CASE("old disk: is kept (nobody shares its keys)", "[purge]") {
  CHECK(Members(1).verdict().what == What::Keep);
  Members all(3);
  all.view.keyspaces[0].replication_factor = 1;
  CHECK(all.verdict().what == What::Keep);
}

TEST_CASE("old disk: every keyspace counts", "[purge]") {
  Members all(6);
  membership::KeyspaceRecord& other = all.view.keyspaces.emplace_back();
  other = {.id = {}, .name = "cache", .replication_factor = 1, .number = 7};
  CHECK(all.verdict().what == What::SetAside);  // the disk has nothing of it
  const OldDiskVerdict verdict = judge_old_disk(all.view, all.reports, kFence, {{7}, {}, {}, {}});
  CHECK(verdict.what == What::Keep);
  CHECK(verdict.keyspace == "cache");
  other.replication_factor = 4;
  all.silence(3);
  CHECK(all.verdict().what == What::Wait);
}

TEST_CASE("old disk: each keyspace is judged by itself", "[purge]") {
  Members all(6);
  membership::KeyspaceRecord& other = all.view.keyspaces.emplace_back();
  other = {.id = {}, .name = "other", .replication_factor = 1, .number = 7};
  storage::Inventory disk{{1, 7}, {}, {}, {}};
  std::set<storage::KeyspaceNumber> kept{7};
  SECTION("one has a single copy") {}
  SECTION("the disk has only hints of the rest") { disk = {{7}, {1}, {}, {}}; }
  SECTION("the disk has only hints of the one with a single copy") {
    disk = {{1}, {7}, {}, {}};
    kept.clear();
  }
  SECTION("only one is shared with a node that is not whole") {
    other.replication_factor = 4;
    all.report(3).serves = false;
  }
  SECTION("one is erased, and one is not heard of yet") {
    all.view.keyspaces.pop_back();
    all.layout->next_keyspace_number = 7;
    disk.with_records.insert(6);
  }
  const OldDiskVerdict verdict = judge_old_disk(all.view, all.reports, kFence, disk);
  CHECK(verdict.what == What::SetAside);
  CHECK(verdict.kept == kept);
}

TEST_CASE("old disk: waits for the word of every co-owner", "[purge]") {
  Members all(3);
  SECTION("one is silent") { all.silence(2); }
  SECTION("one knows another ring") { ++all.report(2).ring; }
  CHECK(all.verdict().what == What::Wait);
  CHECK(all.verdict().because_of == "n2");
}

TEST_CASE("old disk: is set aside (its node only began to join)", "[purge]") {
  Members all(4);
  all.set_status(0, RingStatus::Joining);
  all.report(1).serves = all.record(1).serves = false;
  CHECK(all.verdict().what == What::SetAside);
}

// Among these members, n0 has a disk whose records a purge has given to all owners.
struct ComparedMembers : Members {
  explicit ComparedMembers(std::size_t count) : Members(count) {
    report(2).numbers.horizon = {1000};
    report(2).compared_history = {{{{500}, {}, 1}}, {2000}, 70};
    restore(0);
    restore(1);
  }
  void restore(std::size_t i) {
    report(i).numbers = {};
    report(i).history = {{{{500}, {}, 1}, {{3000}, {}, 90, 50}}, {3500}, 60};
  }
  OldDiskVerdict judge() const {
    return judge_old_disk(view, reports, kFence, {{1}, {}, {}, {}}, MissedPurge{{1000}, meetings});
  }

  LastMeetings meetings;
};

TEST_CASE("old disk: one current owner is enough for each slot", "[purge]") {
  ComparedMembers all(6);
  all.report(1).compared_history = {{{{500}, {}, 1}}, {600}, 10};  // from an earlier purge
  all.meetings = {{all.record(1).node, 90}, {all.record(2).node, 1}};
  CHECK(all.judge().what == What::SetAside);
  CHECK_FALSE(all.judge().keeps_some());
  CHECK(all.judge().new_starts.size() == 2);
  all.report(3) = all.report(2);
  all.restore(2);
  const OldDiskVerdict verdict = all.judge();
  CHECK(verdict.keeps_some());
  REQUIRE(verdict.covered.size() == 1);
  for (const auto& vnode : all.view.ring->vnodes())
    CHECK(verdict.covered[0].slots.contains(vnode.slot) == (vnode.slot != 1));
}

TEST_CASE("old disk: is kept (the current owner may lack some of its records)", "[purge]") {
  ComparedMembers all(3);
  SECTION("it has had damage or a full disk") { all.report(2).may_lack_records = true; }
  SECTION("it rebuilds") { all.report(2).serves = false; }
  SECTION("an old disk cannot tell what it has written") {
    all.report(GENERATE(0U, 1U)).history.starts.clear();
  }
  SECTION("the purge has seen a copy of the disk that was made earlier") {
    all.report(2).compared_history.commits = 49;
  }
  SECTION("it has written to the restored disk, and has changed its own since") {
    all.meetings[all.record(2).node] = 90;
  }
  SECTION("nobody has noted which disks the purge saw") { all.report(2).compared_history = {}; }
  SECTION("only an earlier purge is known to have seen it") {
    all.report(2).numbers.horizon = {999};
  }
  SECTION("it owns other keys") { all.view.keyspaces[0].replication_factor = 1; }
  CHECK(all.judge().what == What::Keep);
  CHECK(all.judge().covered.empty());
}

TEST_CASE("old disk: its starts tell what it has written since its restore", "[purge]") {
  using replication::NodeStarts;
  const StorageId first{{1}}, second{{2}};
  const auto count_after = [](const NodeStarts& starts) {
    CHECK(replication::decode_starts(encode_starts(starts)) == starts);
    const auto later = starts_after(starts, {1000});
    return later ? std::ssize(*later) : -1;
  };
  CHECK(count_after({{{500}, first, 1, 7}, {{3000}, first, 90}, {{3001}, second, 200}}) == 2);
  // An earlier release may have run on it before its first start.
  CHECK(count_after({{{3000}, first, 90}}) == -1);
  // Its clock was far behind at first.
  CHECK(count_after({{{500}, first, 1}, {{5}, first, 90}, {{3000}, first, 200}}) == 2);
  // It has run all along.
  CHECK(count_after({{{500}, first, 1}, {{3000}, second, 90}}) == -1);
  // It has replaced a disk, or has forgotten some starts.
  CHECK(count_after({{{3000}, first, 1}}) == -1);
  CHECK(count_after(NodeStarts(replication::kMaxRecentStarts, {{3000}, first, 90})) == -1);
}

TEST_CASE("old disk: its starts tell whether another disk goes on from it", "[purge]") {
  using replication::NodeStart;
  const NodeStart first{{100}, {}, 1, 0}, second{{500}, {}, 90, 40};
  const replication::DiskHistory purged{{first, second}, {2000}, 70};
  const auto is_earlier = [&purged](const replication::NodeStarts& starts) {
    return replication::copied_in({starts, {9000}, 999}, purged).has_value();
  };
  const auto restored_with = [](std::uint64_t commits) {
    return NodeStart{{3000}, {}, 200, commits};
  };
  CHECK(is_earlier({first, restored_with(40)}));
  CHECK(is_earlier({first, second, restored_with(70), {{4000}, {}, 300, 80}}));
  // Its clock was far behind at first.
  CHECK(is_earlier({first, second, {{5}, {}, 200, 70}, {{3000}, {}, 300, 80}}));
  // It has gone on in a run from which the other disk was copied.
  CHECK_FALSE(is_earlier({first, restored_with(41)}));
  CHECK_FALSE(is_earlier({first, second, restored_with(71)}));
  CHECK_FALSE(is_earlier({first, second}));
  // Both were started before the purge, from one stopped directory.
  CHECK_FALSE(is_earlier({first, {{600}, {}, 90, 40}, restored_with(40)}));
  // They have no run in common.
  CHECK_FALSE(is_earlier({restored_with(0)}));
}

TEST_CASE("old disk: counts as compared only by a whole purge after its copy", "[purge]") {
  const runtime::PurgeNumbers purged{166, 166, {2000}, {2000}};
  CHECK(has_compared_since({}, purged));
  CHECK(has_compared_since({86, 86, {1000}, {1000}}, purged));
  CHECK(has_compared_since({164, 164, {2000}, {1000}}, purged));
  // The last comparison may have begun before the copy was made.
  CHECK_FALSE(has_compared_since({165, 164, {2000}, {1000}}, purged));
  // The purge was abandoned.
  CHECK_FALSE(has_compared_since({86, 86, {1000}, {1000}}, {163, 162, {2000}, {1000}}));
  // The disk was salvaged.
  CHECK_FALSE(has_compared_since({0, 0, {2000}, {2000}}, purged));
  CHECK_FALSE(has_compared_since({0, 0, {2000}, {1000}}, purged));
}

}  // namespace
}  // namespace parley::repair::purge_test
