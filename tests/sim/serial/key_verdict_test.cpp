// Each excuse of serial keys is shown a history that needs it, and one that lies just outside it.
#include "tests/sim/serial/key_verdict.h"

#include "replication/version/expiry.h"
#include "replication/version/retry_log.h"
#include "replication/version/serial_record.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

// The calls on one key. A value is also the op-id of its write, and the number of its version.
struct KeyScript {
  using Kind = KeyOp::Kind;
  using Dot = replication::Dot;

  static Dot plain(std::uint64_t number) { return {{StorageId{{1}}, number}, 1}; }
  static Dot led(std::uint64_t number) { return {replication::serial_actor(), number}; }
  static client::Value value(int number, const Dot& dot, WallTime expires = {}) {
    return {std::to_string(number), to_text(dot), expires};
  }

  void store(std::uint8_t number, const Dot& dot, replication::Stamp stamp = 0,
             WallTime expires = {}) {
    replication::Sibling sibling{dot, false, OpId{{number}}, std::to_string(number), stamp};
    if (expires.millis != 0) set_expiry_item(sibling, {1, expires});
    replication::VersionSet set;
    set.write({}, sibling);
    history.stored(set, now);
  }
  KeyCall& begin(Kind kind, std::uint8_t number, const std::string& level = "quorum") {
    KeyCall& call = history.add({{.kind = kind, .argument = number, .begun = now += 1ms}, level});
    call.id = OpId{{number}};
    history.attempt_began(call, "", now);
    return call;
  }
  void end(KeyCall& call, std::optional<Dot> dot = {}, std::vector<client::Value> values = {}) {
    client::ApplyResult result;
    result.outcome = client::Outcome::Ok;
    result.found = true;
    if (dot) result.version = to_text(*dot);
    result.values = std::move(values);
    history.attempt_ended(call, result, now += 1ms);
  }
  KeyCall& put(std::uint8_t number, const Dot& dot, replication::Stamp stamp = 0,
               const std::string& level = "quorum") {
    KeyCall& call = begin(Kind::Put, number, level);
    store(number, dot, stamp);
    end(call, dot);
    return call;
  }
  void read(std::vector<client::Value> values) { end(begin(Kind::Read, 0), {}, std::move(values)); }

  // The broken rule, or else the excuses that were needed.
  std::string verdict(const ClockDoubt& clocks = {}) const {
    if (const auto violation = judge_key(history, clocks, excuses)) return violation->rule;
    std::string used;
    for (const ExcuseRow& row : excuse_table()) {
      if (excuses.uses(row.name) > 0) used += row.name;
    }
    return used;
  }

  KeyHistory history{false};
  Excuses excuses = {};
  Instant now = {};
};

struct LwwKeyScript : KeyScript {
  LwwKeyScript() : KeyScript{KeyHistory(true)} {}
};

TEST_CASE_METHOD(KeyScript, "key verdict: a loss excuses only what follows it") {
  const bool is_lost_first = GENERATE(false, true);
  put(1, led(1));
  if (is_lost_first) history.lose();
  read({});
  history.lose();
  CHECK(verdict() == (is_lost_first ? "lost_key" : "linearizable"));
  CHECK(excuses.judged("serial") == (is_lost_first ? 1 : 2));
  CHECK(excuses.excused("serial") == (is_lost_first ? 1 : 0));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a loss excuses nothing after its end") {
  const bool has_ended = GENERATE(false, true);
  put(1, led(1));
  history.lose();
  read({});
  begin(Kind::PutIfAbsent, 2);
  if (has_ended) history.end_loss();
  end(begin(Kind::Clear, 3));
  std::string wanted = has_ended ? "linearizable" : "lost_key";
  SECTION("the lost value returns") { read({value(1, led(1))}); }
  SECTION("a call from the time of the loss takes effect") { read({value(2, led(2))}); }
  SECTION("a new value is lost") {
    put(4, led(4));
    read({});
  }
  SECTION("a new value stays") {
    put(4, led(4));
    read({value(4, led(4))});
    wanted = "lost_key";
  }
  CHECK(verdict() == wanted);
  CHECK((excuses.excused("serial") == 1) == has_ended);
}

TEST_CASE_METHOD(KeyScript, "key verdict: no loss excuses a ghost") {
  history.lose();
  history.attempt_ended(begin(Kind::Put, 1), {}, now);
  store(1, led(1));
  replication::VersionVector context;
  context.add(led(1));
  history.committed(context);
  CHECK(verdict() == "ghost");
}

TEST_CASE_METHOD(KeyScript, "key verdict: a delete spares a put only if its read did not show it") {
  const bool was_shown = GENERATE(false, true), stays = GENERATE(false, true);
  KeyCall& proposed_twice = begin(Kind::Put, 1);
  store(1, led(1));
  KeyCall& seen = begin(Kind::Read, 0);
  end(seen, {}, was_shown ? std::vector{value(1, led(1))} : std::vector<client::Value>{});
  replication::VersionVector context;
  context.add(led(2));
  seen.result.context = token_of(context);
  store(1, led(3));
  end(proposed_twice, led(3));
  KeyCall& erase = begin(Kind::Delete, 4);
  erase.read = &seen;
  store(4, led(4));
  end(erase, led(4));
  read(stays ? std::vector{value(1, led(3))} : std::vector<client::Value>{});
  CHECK(verdict() == (stays != was_shown ? "" : "linearizable"));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a search that gives up fails") {
  put(1, led(1));
  read({value(1, led(1))});
  CHECK(verdict().empty());
  CHECK(judge_key(history, {}, excuses, 1).has_value());
}

TEST_CASE_METHOD(KeyScript, "key verdict: wrong clocks excuse only the leases of their period") {
  const Instant taken = now += 60s;
  for (const std::uint8_t holder : {std::uint8_t{1}, std::uint8_t{2}}) {
    KeyCall& lock = begin(Kind::Lock, holder);
    lock.op.expires = 4000;
    end(lock);
    now += 1s;
  }
  CHECK(verdict({1s, {Period::up_to(taken), Period::since(now)}}) == "linearizable");
  SECTION("far off") { CHECK(verdict({1s, {{taken + 1s, now}}}) == "far_off_clocks"); }
  SECTION("a little off") { CHECK(verdict({2s}) == "clock_slack"); }
}

TEST_CASE_METHOD(KeyScript, "key verdict: only a purge by wrong clocks lets a command repeat") {
  const bool is_purged = GENERATE(false, true), has_jumped = GENERATE(false, true);
  KeyCall& first = begin(Kind::PutIfAbsent, 1);
  end(first, led(1));
  end(begin(Kind::Clear, 2));
  if (is_purged) history.stored({}, now);
  const ClockDoubt clocks{1s, {Period::since(has_jumped ? now : now + 1ms)}};
  history.attempt_began(first, "", now += 1s);
  history.note_expired_id(first, clocks);
  read({value(1, led(3))});
  CHECK(verdict(clocks) == (is_purged && has_jumped ? "expired_op_id" : "linearizable"));
  read({});
  CHECK(verdict(clocks) == "linearizable");
}

TEST_CASE_METHOD(KeyScript,
                 "key verdict: a context covers a repeated put unless its log was purged") {
  const bool is_purged = GENERATE(false, true), is_replaced = GENERATE(false, true);
  KeyCall& first = put(1, plain(1));
  KeyCall& seen = begin(Kind::Read, 0);
  end(seen, {}, {value(1, plain(1))});
  replication::VersionSet deleted;
  deleted.add_unused_dot(plain(1));
  seen.result.context = Bytes(17, '-') + replication::encode_context(deleted.context());
  end(begin(Kind::Clear, 2));
  log_attempt(deleted, {{first.id}, plain(1)}, {1});
  history.stored(deleted, now);
  if (is_purged) history.stored({}, now += 1s);

  history.attempt_began(first, "", now += 1s);
  store(1, plain(3));
  read({value(1, plain(3))});
  put(4, led(4)).read = &seen;
  std::vector values{value(4, led(4))};
  if (!is_replaced) values.push_back(value(1, plain(3)));
  read(values);
  CHECK(verdict() == (is_purged == is_replaced ? "linearizable" : "doubled_write"));
}

TEST_CASE_METHOD(LwwKeyScript, "key verdict: only the put that its caller repeats may be doubled") {
  const bool is_its_caller = GENERATE(false, true);
  KeyCall& first = put(1, plain(1), 10);
  KeyCall& second = put(2, plain(2), 20);
  history.attempt_began(is_its_caller ? first : second, "", now);
  store(1, plain(3), 30);
  read({value(1, plain(3))});
  CHECK(verdict() == (is_its_caller ? "doubled_write" : "linearizable"));
}

TEST_CASE_METHOD(LwwKeyScript,
                 "key verdict: a leader remembers an op-id for 16 writes and a minute") {
  const int writes = GENERATE(16, 17);
  const Duration pause = GENERATE(59s, 60s);
  KeyCall& first = put(1, led(1));
  for (int i = 2; i <= writes; ++i)
    put(static_cast<std::uint8_t>(i), led(static_cast<std::uint64_t>(i)));
  history.attempt_began(first, "", now += pause);
  store(1, led(99));
  read({value(1, led(99))});
  CHECK(verdict() == (writes == 17 && pause == 60s ? "forgotten_op_id" : "linearizable"));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a put below a majority may be missed until it is read") {
  const bool was_read = GENERATE(false, true);
  put(1, plain(1), 0, "one");
  if (was_read) read({value(1, plain(1))});
  read({});
  CHECK(verdict() == (was_read ? "linearizable" : "minority_ack"));
}

TEST_CASE_METHOD(LwwKeyScript, "key verdict: a lower stamp loses until a command is answered") {
  const bool is_serial = GENERATE(false, true);
  put(1, plain(1), 20);
  if (is_serial) end(begin(Kind::Fence, 9));
  put(2, plain(2), 10);
  read({value(1, plain(1))});
  CHECK(verdict() == (is_serial ? "linearizable" : "lower_stamp"));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a read may mix only the plain puts that it overlaps") {
  const bool overlaps_both = GENERATE(false, true);
  if (!overlaps_both) put(1, plain(1));
  KeyCall& get = begin(Kind::Read, 0);
  if (overlaps_both) put(1, plain(1));
  put(2, plain(2));
  end(get, {}, {value(2, plain(2))});
  CHECK(verdict() == (overlaps_both ? "overlapping_read" : "linearizable"));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a replace spares a leader's value only if it is late") {
  const bool is_led = GENERATE(false, true);
  const Duration length = GENERATE(14s, 15s);
  const Dot first = is_led ? led(1) : plain(1);
  put(1, first);
  KeyCall& replace = begin(Kind::Replace, 2);
  store(2, plain(2));
  now += length;
  end(replace, plain(2));
  read({value(1, first), value(2, plain(2))});
  CHECK(verdict() == (is_led && length == 14s ? "linearizable" : "partial_replace"));
}

TEST_CASE_METHOD(KeyScript, "key verdict: a plain touch may miss only the puts that it overlaps") {
  const bool overlaps = GENERATE(false, true);
  const WallTime expires = fake::wall_at(now + 1h);
  const auto put_both = [this] {
    put(1, plain(1));
    put(2, plain(2));
  };
  if (!overlaps) put_both();
  KeyCall& touch = begin(Kind::Touch, 9);
  touch.op.expires = expires.millis;
  if (overlaps) put_both();
  store(2, plain(2), 0, expires);
  end(touch);
  read({value(1, plain(1)), value(2, plain(2), expires)});
  CHECK(verdict() == (overlaps ? "partial_touch" : "linearizable"));
}

}  // namespace
}  // namespace parley::sim
