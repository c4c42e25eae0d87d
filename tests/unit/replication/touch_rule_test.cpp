// Touches whose clock is not confirmed.
#include "base/random.h"
#include "replication/expiry/touch.h"
#include "replication/replica_plan.h"
#include "replication/version/retry_log.h"
#include "tests/catch.h"
#include "tests/fake/fixed_time.h"

namespace parley::replication {
namespace {

using Step = TouchDecision::Step;

constexpr WallTime kWritten{1'000'000};
constexpr TouchRule kLone = TouchRule::Yielding;

WallTime after(Duration time) { return {kWritten.millis + to_millis(time)}; }

// One sibling for each time. Under lww there is only one.
VersionSet values_until(const std::vector<WallTime>& times, bool is_lww = false) {
  VersionSet set;
  const Stamp stamp = next_stamp(kWritten, 0);
  for (const WallTime expires : times) {
    Sibling one{{{{}, set.siblings().size() + 1}, 1}, false, {}, "v", is_lww ? stamp : 0};
    one.dot.actor.storage.octets[0] = 1;
    if (expires != kNoExpiry) set_expiry_item(one, {is_lww ? 0 : stamp, expires});
    set.write({}, one);
  }
  return set;
}

TouchDecision touched(const VersionSet& set, Expiry expiry, WallTime now, TouchRule rule,
                      WallTime mark = {}) {
  return decide_touch(set, Touch::Yes, expiry, *fake::fresh_time(now, mark).to_write(), rule);
}

VersionSet both(VersionSet a, const VersionSet& b) {
  a.merge(b);
  return a;
}

TEST_CASE("touch rule: below a majority it is confirmed only if one has answered its check") {
  using enum membership::ClusterTime::Source;
  fake::FixedClocks clocks;
  ReplicaPlan plan;
  plan.majority = 2;
  const Instant begun = clocks.world.now();
  const auto yields = [&](std::uint32_t required, auto source, Instant answered_until) {
    plan.required = required;
    clocks.agreed = {
        .now = kWritten, .source = source, .age = 9s, .answered_until = answered_until};
    return clocks.keeper.to_touch(plan, begun) == TouchRule::Yielding;
  };
  CHECK_FALSE(yields(1, OwnClock, begun));
  CHECK(yields(1, OwnClock, begun - 1ms));
  CHECK(yields(1, Remembered, begun));
  CHECK(yields(1, Unconfirmed, begun));
  CHECK_FALSE(yields(2, OwnClock, begun - 9s));
  CHECK_FALSE(yields(2, Remembered, begun - 1h));
}

TEST_CASE("unconfirmed touch: it lengthens or keeps a life, and never shortens one") {
  struct Row {
    std::vector<WallTime> held;
    Expiry asked;
    Step step;
    std::vector<WallTime> stored = {};
  };
  const std::vector<Row> rows = {
      {{after(1min)}, Expiry::after(30min), Step::Store, {after(30min)}},
      {{after(1min)}, Expiry::at(after(30min)), Step::Store, {after(30min)}},
      {{after(1min)}, Expiry::never(), Step::Store, {kNoExpiry}},
      {{kNoExpiry}, Expiry::never(), Step::Store, {kNoExpiry}},
      {{after(30min)}, Expiry::after(30min), Step::Store, {after(30min)}},
      {{after(1805s)}, Expiry::after(30min), Step::Store, {after(1805s)}},
      {{after(1min), after(1802s)},
       Expiry::after(30min),
       Step::Store,
       {after(30min), after(1802s)}},
      {{after(-1s), after(1min)}, Expiry::after(30min), Step::Store, {after(-1s), after(30min)}},
      {{after(3s)}, Expiry::after(2s), Step::Store, {after(3s)}},
      {{after(3001ms)}, Expiry::after(2s), Step::Refuse},
      {{after(1'805'001ms)}, Expiry::after(30min), Step::Refuse},
      {{kNoExpiry}, Expiry::after(30min), Step::Refuse},
      {{after(1min), after(1h)}, Expiry::after(30min), Step::Refuse},
      {{after(1ms)}, Expiry::at(kWritten), Step::Refuse},
      {{after(-1s)}, Expiry::at({1}), Step::Refuse},
      {{after(-1s)}, Expiry::after(30min), Step::Nothing},
      {{}, Expiry::at({1}), Step::Nothing},
  };
  for (const Row& row : rows) {
    CAPTURE(&row - rows.data());
    const TouchDecision decision = touched(values_until(row.held), row.asked, kWritten, kLone);
    CHECK(decision.step == row.step);
    std::vector<WallTime> stored;
    for (const Sibling& one : decision.set.siblings()) stored.push_back(expiry_item(one).expires);
    CHECK(stored == row.stored);
  }
}

TEST_CASE("unconfirmed touch: it saves no value that a purge covers (its clock is behind)") {
  CHECK(touched(values_until({after(1min)}), Expiry::never(), kWritten, kLone, after(1min)).step ==
        Step::Nothing);
}

TEST_CASE("unconfirmed touch: any number of them lose to one confirmed change (any clocks)") {
  const VersionSet start = values_until({after(1min)}, GENERATE(false, true));
  const WallTime now = after(GENERATE(-1s, 0s, 10s));
  VersionSet shortened = touched(start, Expiry::after(5s), now, TouchRule::Confirmed).set,
             lone = start;
  if (GENERATE(false, true)) drop_expired_values(shortened, fake::fresh_time(after(1h)).to_drop());
  for (int i = 0; i < 20; ++i) {
    lone = touched(lone, Expiry::after(1min), after(i * 1s + 1s), kLone).set;
    REQUIRE(both(lone, shortened) == shortened);
  }
}

// Both sides have stored an attempt of one put, and have logged it.
TEST_CASE(
    "unconfirmed touch: it lengthens a late retry, and loses to a change of another attempt") {
  const auto attempt = [](std::uint8_t node, WallTime written) {
    Sibling one{{{{}, 1}, 1}, false, {{7}}, "v"};
    one.dot.actor.storage.octets[0] = node;
    set_expiry_item(one, {next_stamp(written, 0), after(1min)});
    VersionSet set;
    set.write({}, one);
    log_attempt(set, {write_id(one), one.dot, 0, true}, written);
    return set;
  };
  VersionSet other = attempt(1, kWritten), lone = attempt(2, after(2s));
  const bool shortens = GENERATE(false, true);
  if (shortens) other = touched(other, Expiry::at(after(5s)), after(1s), TouchRule::Confirmed).set;
  if (!shortens && GENERATE(false, true)) lone.merge(other);
  const VersionSet before = lone;
  lone = touched(lone, Expiry::at(after(1h)), after(3s), kLone).set;
  if (GENERATE(false, true)) drop_expired_values(other, fake::fresh_time(after(2min)).to_drop());
  CHECK(both(lone, other) == both(other, lone));
  CHECK(both(both(before, other), lone) == both(before, both(other, lone)));
  CHECK(live_siblings(both(lone, other), after(3min)).empty() == shortens);
}

TEST_CASE("unconfirmed touch: the last confirmed change and the longest life after it count") {
  Random random(GENERATE(range(std::uint64_t{1}, std::uint64_t{21})));
  // The model of a replica has the number of its last confirmed change, and its expiry.
  struct Copy {
    VersionSet set;
    std::pair<int, WallTime> model{0, after(30s)};
  };
  std::vector<Copy> copies(4, {values_until({after(30s)}, GENERATE(false, true))});
  const auto any = [&]() -> Copy& { return copies[random.below(copies.size())]; };
  for (int step = 1; step < 300; ++step) {
    Copy& copy = any();
    const std::uint64_t what = random.below(10);
    const int skew = what == 0 ? 0 : static_cast<int>(random.below(40)) - 20;
    const WallTime now = after((step + skew) * 1s);
    const WallTime asked{now.millis + 1 + static_cast<std::int64_t>(random.below(90'000))};
    if (what < 5) {
      const auto decision =
          touched(copy.set, Expiry::at(asked), now, what == 0 ? TouchRule::Confirmed : kLone);
      if (decision.step != Step::Store) continue;
      copy.set = decision.set;
      copy.model = std::max(copy.model, {what == 0 ? step : copy.model.first, asked});
    } else if (what == 5) {
      drop_expired_values(copy.set, fake::fresh_time(after(step * 1s)).to_drop());
    } else {
      const Copy &other = any(), &third = any();
      REQUIRE(both(copy.set, other.set) == both(other.set, copy.set));
      REQUIRE(both(both(copy.set, other.set), third.set) ==
              both(copy.set, both(other.set, third.set)));
      copy = {both(copy.set, other.set), std::max(copy.model, other.model)};
    }
    const Sibling& value = copy.set.siblings().front();
    REQUIRE(expiry_item(value).expires == copy.model.second);
    REQUIRE((!value.tombstone || copy.model.second <= after(step * 1s)));
    REQUIRE(*VersionSet::decode(copy.set.encode()) == copy.set);
  }
}

}  // namespace
}  // namespace parley::replication
