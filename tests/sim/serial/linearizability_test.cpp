// The checker of serial keys, shown false histories beside true ones.
#include "tests/sim/serial/linearizability.h"

#include <algorithm>
#include <numeric>

#include "base/random.h"
#include "replication/version/serial_record.h"
#include "tests/catch.h"
#include "tests/sim/serial/key_history.h"

namespace parley::sim {
namespace {

using enum KeyOp::Kind;
using Answer = KeyOp::Answer;
using Verdict = Linearization::Verdict;

Instant at(std::int64_t ms) { return Instant{} + std::chrono::milliseconds(ms); }

// It takes 5 ms, and its argument is the version that it writes.
KeyOp ok(std::int64_t begun, KeyOp::Kind kind, std::int64_t argument,
         std::optional<std::int64_t> result = {}, std::int64_t expires = kNeverExpires) {
  return {.kind = kind,
          .argument = argument,
          .expires = expires,
          .answer = Answer::Ok,
          .result = result,
          .version = static_cast<VersionNumber>(argument),
          .begun = at(begun),
          .ended = at(begun + 5),
          .min_clock = begun,
          .max_clock = begun + 5};
}
KeyOp with(Answer answer, KeyOp op) {
  op.answer = answer;
  op.version = 0;
  return op;
}
KeyOp onto(VersionNumber version, KeyOp op) {
  op.versions = {version};
  return op;
}
KeyOp shows(std::int64_t begun, std::vector<SpecValue> values) {
  KeyOp op = ok(begun, Read, 0);
  op.shown = std::move(values);
  return op;
}
bool holds(const std::vector<KeyOp>& ops, bool last_writer_wins = false) {
  const Verdict verdict = linearize(ops, last_writer_wins).verdict;
  REQUIRE(verdict != Verdict::GaveUp);
  return verdict == Verdict::Found;
}

TEST_CASE("linearizability: only calls that overlap may change places") {
  CHECK(holds({ok(0, Increment, 1, 2), ok(3, Increment, 1, 1)}));
  CHECK_FALSE(holds({ok(0, Increment, 1, 2), ok(6, Increment, 1, 1)}));
  CHECK_FALSE(holds({ok(0, Increment, 1, 1), ok(3, Increment, 1, 1)}));
}

TEST_CASE("linearizability: an unknown call takes effect once or never, and not too early") {
  const KeyOp unknown = with(Answer::None, ok(10, Increment, 7));
  CHECK(holds({unknown, shows(20, {})}));
  CHECK(holds({unknown, shows(20, {}), shows(90, {{7, 1}})}));
  CHECK_FALSE(holds({unknown, shows(0, {{7, 1}})}));
  CHECK_FALSE(holds({unknown, shows(20, {{14, 1}})}));
  CHECK_FALSE(holds({unknown, shows(20, {{7, 1}}), shows(30, {})}));
  CHECK_FALSE(holds({unknown, shows(20, {{7, 1}}), shows(30, {{7, 2}})}));
}

TEST_CASE("linearizability: one of two racing conditions wins") {
  const KeyOp first = ok(0, PutIfAbsent, 1), swap = onto(1, ok(10, PutIfVersion, 2));
  const KeyOp erase = onto(1, ok(10, DeleteIfVersion, 0));
  CHECK_FALSE(holds({first, ok(0, PutIfAbsent, 2)}));
  CHECK(holds({first, swap, with(Answer::ConditionFailed, erase)}));
  CHECK_FALSE(holds({first, swap, erase}));
  CHECK_FALSE(holds({first, with(Answer::ConditionFailed, swap)}));
  CHECK(holds({first, ok(10, GetDelete, 0, 1), ok(10, GetDelete, 0)}));
  CHECK_FALSE(holds({first, ok(10, GetDelete, 0, 1), ok(10, GetDelete, 0, 1)}));
}

TEST_CASE("linearizability: a plain put replaces what the conflict rule says") {
  const bool lww = GENERATE(false, true);
  const KeyOp one = ok(0, Put, 1), two = ok(10, Put, 2);
  CHECK(holds({one, two, shows(20, {{2, 2}})}, lww) == lww);
  CHECK(holds({one, two, with(Answer::Conflict, ok(20, Increment, 1))}, lww) == !lww);
  CHECK(holds({one, onto(1, two), shows(20, {{2, 2}})}, lww));
}

TEST_CASE("linearizability: a value lives until its time") {
  const KeyOp put = ok(0, Put, 1, {}, 100), touch = ok(10, Touch, 0, 1, 200);
  CHECK(holds({put, shows(98, {{1, 1, 100}}), shows(98, {})}));
  CHECK_FALSE(holds({put, shows(90, {})}));
  CHECK_FALSE(holds({put, shows(101, {{1, 1, 100}})}));
  CHECK(holds({put, touch, ok(150, Increment, 2, 3), ok(201, Increment, 2, 2)}));
  CHECK_FALSE(holds({put, touch, shows(150, {})}));
}

TEST_CASE("linearizability: a put shows with the later expiry (its caller has repeated it)") {
  const KeyOp put = ok(0, Put, 1), touch = ok(10, Touch, 0, 1, 500);
  KeyOp repeat = with(Answer::None, put);
  repeat.version = 2;
  CHECK(holds({put, repeat, touch, shows(20, {{1, 1, 500}}), shows(30, {{1, 1}})}));
  CHECK_FALSE(holds({put, repeat, touch, shows(20, {{1, 1}}), shows(30, {{1, 1, 400}})}));
  CHECK_FALSE(holds({put, touch, shows(30, {{1, 1}})}));
  CHECK_FALSE(holds({put, touch, ok(20, Put, 2), shows(30, {{1, 1}, {2, 2}})}));
}

TEST_CASE("linearizability: a lock has one holder, and tokens and ids rise") {
  const KeyOp lock = ok(0, Lock, 1, 50, 100);
  CHECK(holds({lock, ok(10, Lock, 1, 50, 100), ok(120, Lock, 2, 51, 100)}));
  CHECK_FALSE(holds({lock, ok(90, Lock, 2, 51, 100)}));
  CHECK_FALSE(holds({lock, ok(120, Lock, 2, 50, 100)}));
  CHECK_FALSE(holds({lock, ok(50, Renew, 50, {}, 100), ok(120, Lock, 2, 51, 100)}));
  CHECK_FALSE(holds({lock, ok(10, Renew, 50, {}, 1), ok(90, Lock, 2, 51, 100)}));
  CHECK(holds({lock, ok(10, Unlock, 50), ok(20, Lock, 2, 51, 100)}));
  CHECK_FALSE(holds({lock, ok(10, Unlock, 49)}));
  CHECK(holds({ok(0, Ids, 10, 1), ok(10, Clear, 0), ok(20, Ids, 1, 11)}));
  CHECK_FALSE(holds({ok(0, Ids, 10, 1), ok(10, Clear, 0), ok(20, Ids, 1, 10)}));
}

TEST_CASE("linearizability: a fence holds without a value, and rises only with a success") {
  const auto fenced = [](std::int64_t token, KeyOp op) {
    op.fence = token;
    return op;
  };
  const KeyOp fence = fenced(5, ok(0, Fence, 0)), stale = fenced(4, ok(20, Increment, 1, 1));
  CHECK_FALSE(holds({fence, ok(10, Clear, 0), stale}));
  CHECK(holds({fence, with(Answer::ConditionFailed, stale), ok(30, Increment, 1, 1)}));
  CHECK(holds({fence, fenced(5, ok(10, Unfence, 0)), stale}));
  CHECK(holds({fenced(5, with(Answer::ConditionFailed, onto(1, ok(0, PutIfVersion, 2)))), stale}));
}

TEST_CASE("linearizability: a put that replaces all takes one step") {
  const KeyOp first = ok(0, PutIfAbsent, 1), both = shows(10, {{1, 1}, {2, 2}});
  const KeyOp put = ok(10, Replace, 2), alone = shows(20, {{2, 2}});
  CHECK(holds({first, put, alone}));
  CHECK_FALSE(holds({first, put, both}));
  CHECK(holds({first, onto(1, put), both}));
  CHECK_FALSE(holds({first, onto(1, put), both, alone}));
}

TEST_CASE("linearizability: a search that is too long gives up") {
  std::vector<KeyOp> ops = {shows(10, {{-1, 1}})};
  for (int bit = 0; bit < 8; ++bit) ops.push_back(with(Answer::None, ok(0, Increment, 1 << bit)));
  CHECK(linearize(ops, false, 100).verdict == Verdict::GaveUp);
  CHECK(linearize(ops, false, 300).verdict == Verdict::Impossible);
}

// Of increments. An unknown one that comes last has never happened.
bool some_permutation_holds(const std::vector<KeyOp>& ops) {
  std::vector<std::size_t> order(ops.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    std::int64_t sum = 0;
    Instant now{};
    const auto fits = [&](std::size_t i) {
      sum += ops[i].argument;
      now = std::max(now, ops[i].begun);
      return ops[i].answer == Answer::None || (now <= ops[i].ended && ops[i].result == sum);
    };
    if (std::ranges::all_of(order, fits)) return true;
  } while (std::next_permutation(order.begin(), order.end()));
  return false;
}

TEST_CASE("linearizability: the search agrees with trying all orders") {
  Random random(std::uint64_t{1});
  const auto below = [&](std::uint64_t end) {
    return static_cast<std::int64_t>(random.below(end));
  };
  int found = 0;
  for (int round = 0; round < 500; ++round) {
    std::vector<KeyOp> ops(5);
    for (KeyOp& op : ops) {
      const std::int64_t begun = below(12), amount = 1 + below(2);
      op = ok(begun, Increment, amount, 1 + below(6));
      if (below(2) == 0) op.answer = Answer::None;
    }
    const bool expected = some_permutation_holds(ops);
    REQUIRE(holds(ops) == expected);
    found += expected ? 1 : 0;
  }
  CHECK((found > 100 && found < 400));
}

// Calls one after the other, where the last writer wins.
struct Calls {
  static replication::Dot plain(std::uint64_t number) { return {{{}, number}, 1}; }
  static replication::Dot led(std::uint64_t number) {
    return {replication::serial_actor(), number};
  }

  void store(std::uint8_t value, const replication::Dot& dot, replication::Stamp stamp) {
    replication::VersionSet set;
    set.write({}, {dot, false, OpId{{value}}, std::to_string(value), stamp});
    history.stored(set, at(now));
  }
  KeyCall& call(KeyOp::Kind kind, std::uint8_t value, const client::ApplyResult& result) {
    KeyCall& made = history.add({with(Answer::None, ok(++now, kind, value)), level});
    made.id = OpId{{value}};
    history.attempt_began(made, "", at(now));
    history.attempt_ended(made, result, at(++now));
    return made;
  }
  static client::ApplyResult acked(const replication::Dot& dot) {
    client::ApplyResult result;
    result.outcome = client::Outcome::Ok;
    result.version = to_text(dot);
    return result;
  }
  void put(std::uint8_t value, const replication::Dot& dot, replication::Stamp stamp) {
    store(value, dot, stamp);
    call(Put, value, acked(dot));
  }
  bool may_show(int value, const replication::Dot& dot) {
    client::ApplyResult result = acked(dot);
    result.values = {{std::to_string(value), to_text(dot)}};
    call(Read, 0, result);
    return holds(history.operations({}), true);
  }

  KeyHistory history{true};
  std::string level = "quorum";
  std::int64_t now = 0;
};

TEST_CASE_METHOD(Calls, "key history: only an unled put may lose, by its stamp or its level") {
  const bool is_led = GENERATE(false, true), is_older = GENERATE(false, true);
  put(1, plain(1), 20);
  level = GENERATE("quorum", "one");
  put(2, is_led ? led(2) : plain(2), is_older ? 10 : 30);
  CHECK(may_show(1, plain(1)) == (!is_led && (is_older || level == "one")));
}

TEST_CASE_METHOD(Calls, "key history: no stamp excuses a lost put once the key is serial") {
  const bool is_led = GENERATE(false, true);
  const auto first = is_led ? led(1) : plain(1);
  put(1, first, 20);
  if (!is_led) call(Fence, 3, acked(first));
  put(2, plain(2), 10);
  CHECK_FALSE(may_show(1, first));
}

TEST_CASE_METHOD(Calls,
                 "key history: a put returns only after a purge, or if its caller repeats it") {
  const bool is_led = GENERATE(false, true), is_purged = GENERATE(false, true);
  const bool is_repeated = GENERATE(false, true);
  store(1, led(1), 10);
  KeyCall& first = call(Put, 1, acked(led(1)));
  if (is_repeated) history.attempt_began(first, "", at(now));
  put(2, led(2), 20);
  if (is_purged) history.stored({}, at(now));
  const auto again = is_led ? led(3) : plain(3);
  store(1, again, 30);
  CHECK(may_show(1, again) == (is_led ? is_purged : is_repeated));
}

TEST_CASE_METHOD(Calls, "key history: the stamp of its other attempt excuses no lost put") {
  put(1, plain(1), 10);
  store(2, plain(2), 30);
  put(2, plain(3), 20);
  CHECK_FALSE(may_show(1, plain(1)));
}

TEST_CASE_METHOD(Calls, "key history: a call that was not written has no effect") {
  const KeyCall& refused = call(GENERATE(Put, PutIfAbsent), 1, {});
  store(1, led(1), 10);
  CHECK(history.ghost() == nullptr);
  replication::VersionVector context;
  context.add(led(1));
  history.committed(context);
  CHECK(history.ghost() == &refused);
  CHECK_FALSE(may_show(1, led(1)));
}

TEST_CASE_METHOD(Calls, "key history: all attempts get one answer") {
  KeyCall& first = call(Increment, 1, acked(led(1)));
  CHECK(history.attempt_ended(first, acked(led(1)), at(++now)));
  CHECK_FALSE(history.attempt_ended(first, acked(led(2)), at(++now)));
}

}  // namespace
}  // namespace parley::sim
