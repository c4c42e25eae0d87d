#include "tests/sim/eventual/feed_mirror.h"

#include "replication/version/expiry.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {
namespace {

// All versions are a leader's, so a context is the highest of their numbers.
struct FeedScript {
  static replication::VersionVector context_of(std::uint64_t number) {
    replication::VersionVector context;
    if (number > 0) context.add({replication::serial_actor(), number});
    return context;
  }
  // An empty value is a delete.
  static replication::VersionSet record(std::uint64_t number, const Bytes& value,
                                        WallTime expires = {}, ValueType type = {}) {
    replication::Sibling sibling{{replication::serial_actor(), number}, value.empty(), {}, value};
    set_expiry_item(sibling, {2, expires});
    if (is_crdt(type)) sibling.set_type(type);
    replication::VersionSet set;
    set.write({}, sibling);
    return set;
  }
  void propose(std::uint64_t sequence, const replication::VersionSet& set) {
    replication::SerialRecord serial;
    serial.proposal.id.sequence = sequence;
    serial.proposal.set = set;
    stored.add(replication::VersionSet(serial));
  }
  std::string gets(std::uint64_t number, const Bytes& value) {
    FeedMirror::Event event{key, {}, context_of(number), Period::at(now), is_local};
    if (!value.empty()) event.values = {{value, {}}};
    const auto violation = mirror.change(event, stored, {1s}, excuses);
    return violation ? violation->rule : "none";
  }

  FeedMirror mirror;
  StoredVersions stored;
  Excuses excuses;
  std::string key = "serial";
  Instant now{};
  bool is_local = false;
};

TEST_CASE_METHOD(FeedScript, "feed mirror: the end of a loss lets only its key go back, and once") {
  const bool is_its_key = GENERATE(false, true);
  CHECK(gets(3, "c") == "none");
  mirror.forget(is_its_key ? key : "other");
  CHECK(gets(2, "b") == (is_its_key ? "none" : "older"));
  CHECK(gets(1, "a") == "older");
}

TEST_CASE_METHOD(FeedScript, "feed mirror: a state may repeat or follow a purge, but not go back") {
  key = GENERATE("key", "batch", "serial", "row");
  CHECK(gets(2, "b") == "none");
  CHECK(gets(2, "b") == "none");
  CHECK(gets(1, "a") == "older");
  CHECK(gets(0, "") == (key == "key" ? "older" : "none"));
  if (key != "key") CHECK(gets(2, "b") == "older");
  CHECK(gets(3, "c") == "none");
}

TEST_CASE_METHOD(FeedScript, "feed mirror: a value returns only if it had expired when it went") {
  const Duration ttl = GENERATE(1000ms, 1001ms);
  const Bytes value = GENERATE("a", "other");
  stored.add(record(2, "a", fake::wall_at(now + ttl)));
  CHECK(gets(2, "") == "none");
  now += 1min;
  const bool may_return = ttl == 1s && value == "a";
  CHECK(gets(2, value) == (may_return ? "none" : "older"));
  CHECK(excuses.uses("expired_event") == (may_return ? 1 : 0));
  CHECK(gets(1, value) == "older");
}

TEST_CASE_METHOD(FeedScript, "feed mirror: an expired value does not return after its delete") {
  const std::uint64_t seen = GENERATE(1U, 2U);
  stored.add(record(1, "7", fake::wall_at(now), GENERATE(ValueType{}, ValueType::Counter)));
  stored.add(record(2, ""));
  CHECK(gets(seen, "") == "none");
  CHECK(gets(seen, "7") == (seen == 1 ? "none" : "older"));
}

TEST_CASE_METHOD(FeedScript,
                 "feed mirror: only a centre may take back a value, if it is not chosen") {
  is_local = GENERATE(false, true);
  const bool is_chosen = GENERATE(false, true);
  propose(1, record(1, "a"));
  propose(2, record(2, "b"));
  propose(3, is_chosen ? record(2, "b") : record(1, "a"));
  CHECK(gets(2, "b") == "none");
  CHECK(gets(1, "a") == (is_local && !is_chosen ? "none" : "older"));
}

TEST_CASE_METHOD(FeedScript, "feed mirror: an event has the prefix and a context") {
  CHECK(mirror.change({key, {}, std::nullopt}, stored, {}, excuses).value().rule == "phantom");
  mirror = FeedMirror("batch");
  CHECK(gets(1, "a") == "phantom");
}

TEST_CASE_METHOD(FeedScript, "feed mirror: the last state has to come, also after a reset") {
  CHECK(mirror.judge_final(key, {{"a", {}}}).value().rule == "unheard");
  gets(1, "a");
  CHECK(mirror.judge_final(key, {}).has_value());
  CHECK(mirror.judge_final(key, {{"a", {}, WallTime{5}}}).has_value());
  mirror.reset();
  const bool is_scanned = GENERATE(false, true);
  if (is_scanned) gets(1, "a");
  mirror.synced(now);
  CHECK(mirror.judge_final(key, {{"a", {}}}).has_value() == !is_scanned);
}

}  // namespace
}  // namespace parley::sim
