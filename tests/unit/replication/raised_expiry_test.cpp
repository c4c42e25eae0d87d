// An attempt that finds an earlier one of its write, which a late clock may have dated.
#include "replication/version/epoch_range.h"
#include "replication/version/expiry.h"
#include "replication/version/mint.h"
#include "replication/version/serial_record.h"
#include "tests/catch.h"
#include "tests/fake/fixed_time.h"

namespace parley::replication {
namespace {

struct MisdatedPut {
  static constexpr WallTime kLate{1'000'000}, kTrue{1'020'000};
  static constexpr std::int64_t kTtlMs = 15'000;

  explicit MisdatedPut(bool lww) : is_lww(lww) {
    epochs.confirm(epochs.mark());
    set = first = mint(attempt(kLate)).set;
  }
  MintRequest attempt(WallTime now) const {
    MintRequest request;
    request.op.octets[0] = 1;
    request.value = "value";
    request.now = now;
    request.expires = request.min_expires = {now.millis + kTtlMs};
    if (is_lww) request.last_writer = LastWriter{now, 0};
    if (!is_lww) request.written = next_stamp(now, 0);
    return request;
  }
  MintDecision mint(const MintRequest& request) {
    const auto condition = set.empty() ? storage::Condition::Missing : storage::Condition::Sound;
    auto decision = decide_mint({condition, set}, request, {}, epochs, {64, 1000});
    REQUIRE(decision.ok());
    return *decision;
  }
  bool changes(const MintRequest& request) {
    const MintDecision decision = mint(request);
    REQUIRE(decision.has_raised == (decision.set.siblings() != set.siblings()));
    return decision.has_raised;
  }

  const bool is_lww;
  EpochRange epochs{EpochMark{10, 5}, 10};
  VersionSet set, first;
};

TEST_CASE("raised expiry: the attempt keeps its dot and stamp, and wins all merges (also swept)") {
  MisdatedPut put(GENERATE(false, true));
  VersionSet swept = put.first;
  REQUIRE(drop_expired_values(swept, fake::fresh_time(put.kTrue).to_drop()) == 1);
  if (GENERATE(false, true)) put.set = swept;
  MintRequest again = put.attempt(put.kTrue);
  if (GENERATE(false, true)) again.retry = Retry{true, {}};
  const MintDecision raised = put.mint(again);
  CHECK((raised.again && raised.has_raised));
  for (VersionSet other : {put.first, swept, raised.set}) {
    other.merge(raised.set);
    const auto live = live_siblings(other, put.kTrue);
    REQUIRE(live.size() == 1);
    CHECK(live[0].value == "value");
    CHECK(live[0].dot == put.first.siblings()[0].dot);
    CHECK(live[0].stamp == put.first.stamp());
    CHECK(expiry_item(live[0]).expires == again.expires);
  }
}

TEST_CASE("raised expiry: it is neither lowered nor removed, and another type leaves it alone") {
  MisdatedPut put(GENERATE(false, true));
  CHECK_FALSE(put.changes(put.attempt({put.kLate.millis - 1})));
  MintRequest lasting = put.attempt(put.kTrue);
  lasting.expires = lasting.min_expires = kNoExpiry;
  CHECK_FALSE(put.changes(lasting));
  MintRequest typed = put.attempt(put.kTrue);
  typed.type = ValueType::Hash;
  CHECK_FALSE(put.changes(typed));
  CHECK(put.changes(put.attempt(put.kTrue)));
}

TEST_CASE("raised expiry: a touch and a confirmed retry keep their time") {
  MisdatedPut put(GENERATE(false, true));
  if (GENERATE(false, true)) {
    touch_values(put.set, {put.kLate.millis + 5}, put.kLate);
  } else {
    MintRequest retry = put.attempt(put.kLate);
    retry.retry = Retry{true, {}};
    put.set = put.mint(retry).set;
  }
  CHECK_FALSE(put.changes(put.attempt(put.kTrue)));
}

TEST_CASE("raised expiry: a swept value that the log knows is not replaced by another one") {
  MisdatedPut put(GENERATE(false, true));
  MintRequest retry = put.attempt(put.kLate);
  retry.retry = Retry{false, {}};
  put.set = put.mint(retry).set;
  REQUIRE(drop_expired_values(put.set, fake::fresh_time(put.kTrue).to_drop()) == 1);
  MintRequest other = put.attempt(put.kTrue);
  other.value = "other";
  CHECK_FALSE(put.changes(other));
  CHECK(put.changes(put.attempt(put.kTrue)));
}

TEST_CASE("raised expiry: what a leader has written keeps its time") {
  MisdatedPut put(false);
  Sibling ordered = put.first.siblings()[0];
  ordered.dot.actor = serial_actor();
  put.set = {};
  put.set.write({}, ordered);
  CHECK_FALSE(raise_expiry(put.set, put.attempt(put.kTrue)));
}

TEST_CASE("raised expiry: a deleted value stays deleted") {
  MisdatedPut put(GENERATE(false, true));
  MintRequest retry = put.attempt(put.kLate);
  retry.retry = Retry{false, {}};
  put.set = put.mint(retry).set;
  MintRequest erase = put.attempt(put.kTrue);
  erase.op.octets[0] = 2;
  erase.value.reset();
  erase.expires = kNoExpiry;
  erase.seen = put.set.context();
  put.set = put.mint(erase).set;
  CHECK_FALSE(put.changes(put.attempt(put.kTrue)));
  CHECK(live_siblings(put.set, put.kLate).empty());
}

}  // namespace
}  // namespace parley::replication
