// Writes with several attempts, against an ideal model: a write is replaced as a whole once a
// logged attempt of it is. Every state that a history has had may be merged with any other.
#include <map>
#include <set>

#include "base/plain_op.h"
#include "base/random.h"
#include "replication/version/absorbing.h"
#include "replication/version/attempt_context.h"
#include "replication/version/expiry.h"
#include "replication/version/mint.h"
#include "replication/version/recent_writes.h"
#include "replication/version/write_context.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

class Origin final : EpochSource {
 public:
  MintDecision mint(const MintRequest& request) {
    auto decision = decide_mint({storage::Condition::Sound, set}, request, id_, *this, {64, 4_MiB});
    REQUIRE(decision);
    set = decision->set;
    return std::move(*decision);
  }
  void mark_as_absorbing(const Dot& dot) {
    for (Sibling& one : set.siblings_to_edit()) {
      if (one.dot == dot) set_absorbing(one);
    }
  }
  explicit Origin(std::uint8_t name) { id_.octets[0] = name; }
  VersionSet set;

 private:
  EpochBounds bounds() const override { return {0, 0, next_}; }
  std::optional<std::uint64_t> draw() override { return next_++; }
  StorageId id_;
  std::uint64_t next_ = 1;
};

MintRequest put_of(std::size_t number, const VersionVector& seen = {}) {
  MintRequest request{{}, std::to_string(number), seen, {}};
  request.op.octets = {1, static_cast<std::uint8_t>(number),
                       static_cast<std::uint8_t>(number >> 8)};
  return request;
}

MintRequest retry_of(MintRequest request) {
  request.retry.emplace();
  return request;
}

VersionSet joined(VersionSet a, const VersionSet& b) {
  a.merge(b);
  return a;
}

struct AttemptHistory {
  AttemptHistory(std::uint64_t seed, bool is_lww, bool repeats_read = false)
      : random(seed), reads_anew(repeats_read) {
    for (int step = 0; step < 20; ++step) {
      Origin& origin = origins[random.below(origins.size())];
      const std::uint64_t what = random.below(6);
      if (what < 2) origin.set.merge(any_state());
      if (what == 2) touch_values(origin.set, {100 + step}, any_time());
      if (what > 2) attempt(origin, what == 3 || writes.empty(), is_lww);
      states.push_back(origin.set);
    }
  }
  const VersionSet& any_state() { return states[random.below(states.size())]; }
  WallTime any_time() { return {static_cast<std::int64_t>(1 + random.below(50))}; }

  void attempt(Origin& origin, bool is_new, bool is_lww) {
    if (is_new) {
      const VersionSet& read = any_state();
      writes.push_back(put_of(writes.size(), context_of_read(read)));
      if (random.below(3) == 0) writes.back().value.reset();
      if (is_lww) writes.back().last_writer = LastWriter{{}, read.stamp()};
    }
    const std::size_t number = is_new ? writes.size() - 1 : random.below(writes.size());
    MintRequest request = random.below(2) == 0 ? writes[number] : retry_of(writes[number]);
    request.is_op_drawn = is_new || request.retry.has_value();
    if (reads_anew && !is_new && random.below(2) == 0) request.seen = context_of_read(any_state());
    if (request.last_writer) request.last_writer->wall = any_time();
    if (!is_lww && !request.value) request.written = next_stamp(any_time(), 0);
    const MintDecision minted = origin.mint(request);
    const Dot dot = minted.dot;
    if (!minted.again && request.written != 0 && random.below(2) == 0) {
      origin.mark_as_absorbing(dot);
      absorbing.insert(dot);
    }
    attempts[dot] = number;
    if (!minted.again) contexts[dot] = request.seen;
    if (request.retry) logged.insert(dot);
  }

  // With each dot, whether only the tombstone of a dropped attempt is left of it.
  std::map<Dot, bool> ideal_survivors() const {
    VersionVector seen;
    for (const MintRequest& write : writes) seen.merge(write.seen);
    std::set<std::size_t> replaced;
    for (const Dot& dot : logged) {
      if (seen.covers(dot)) replaced.insert(attempts.at(dot));
    }
    std::map<Dot, bool> out;
    for (const auto& [dot, number] : attempts) {
      if (!seen.covers(dot) && (!replaced.contains(number) || absorbing.contains(dot)))
        out[dot] = replaced.contains(number);
    }
    return out;
  }

  // Whether this attempt has read all attempts of its write that other writes have replaced, and
  // nothing has replaced it.
  bool has_last_word(const Dot& dot) const {
    for (const auto& [writer, seen] : contexts) {
      if (seen.covers(dot)) return false;
      if (attempts.at(writer) == attempts.at(dot)) continue;
      for (const auto& [other, number] : attempts) {
        if (number == attempts.at(dot) && seen.covers(other) && !contexts.at(dot).covers(other))
          return false;
      }
    }
    return true;
  }

  Random random;
  bool reads_anew;
  std::map<Dot, VersionVector> contexts;
  std::vector<Origin> origins{Origin(1), Origin(2), Origin(3)};
  std::vector<VersionSet> states{VersionSet()};
  std::vector<MintRequest> writes;
  std::map<Dot, std::size_t> attempts;
  std::set<Dot> logged, absorbing;
};

TEST_CASE("retry log: merges equal the ideal in any order, and replicas converge", "[model]") {
  const bool is_lww = GENERATE(false, true);
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    INFO("seed " << seed << (is_lww ? ", lww" : ""));
    AttemptHistory history(seed, is_lww);
    VersionSet all;
    for (const VersionSet& a : history.states) {
      const VersionSet &b = history.any_state(), &c = history.any_state();
      const VersionSet both = joined(a, b);
      REQUIRE(both == joined(b, a));
      REQUIRE(joined(both, a) == both);
      REQUIRE(joined(a, a) == a);
      REQUIRE(*VersionSet::decode(both.encode()) == both);
      if (!is_lww) REQUIRE(joined(both, c) == joined(a, joined(b, c)));
      all.merge(a);
    }
    // Where the last writer wins, the order stops to matter once the confirmations are known.
    const VersionSet &b = history.any_state(), &c = history.any_state();
    REQUIRE(joined(joined(all, b), c) == joined(joined(all, c), b));
    std::vector<Origin>& ring = history.origins;
    for (std::size_t i = 0; i < 9; ++i) ring[(i + 1) % 3].set.merge(ring[i % 3].set);
    REQUIRE((ring[0].set == ring[1].set && ring[1].set == ring[2].set));
    std::map<Dot, bool> live;
    for (const Sibling& one : all.siblings()) live[one.dot] = is_dropped_attempt(one);
    if (!is_lww) REQUIRE(live == history.ideal_survivors());
  }
}

// Merges are not associative here. If another write has replaced an attempt that the repeat has not
// read, their order decides whether the repeat is replaced too.
TEST_CASE("retry log: no write drops itself and replicas converge (repeats read the key anew)",
          "[model]") {
  std::size_t new_writes = 0;
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    INFO("seed " << seed);
    AttemptHistory history(seed, false, true);
    VersionSet all;
    for (const VersionSet& a : history.states) {
      const VersionSet& b = history.any_state();
      const VersionSet both = joined(a, b);
      REQUIRE(both == joined(b, a));
      REQUIRE(joined(both, a) == both);
      REQUIRE(*VersionSet::decode(both.encode()) == both);
      all.merge(both);
    }
    std::vector<Origin>& ring = history.origins;
    for (std::size_t i = 0; i < 9; ++i) ring[(i + 1) % 3].set.merge(ring[i % 3].set);
    REQUIRE((ring[0].set == ring[1].set && ring[1].set == ring[2].set));
    std::set<std::size_t> live;
    for (const Sibling& one : all.siblings()) {
      if (!is_dropped_attempt(one)) live.insert(history.attempts.at(one.dot));
      new_writes += is_new_write(one) ? 1U : 0U;
    }
    for (const auto& [dot, number] : history.attempts)
      REQUIRE((live.contains(number) || !history.has_last_word(dot)));
  }
  CHECK(new_writes > 0);
}

// The first attempt has a twin at another origin. The repeat has read only the first, by a context
// without the log, and its origin knows neither.
struct RepeatThatHasRead {
  RepeatThatHasRead() {
    MintRequest repeat = retry_of(put_of(0));
    repeat.now = {10};
    const Dot earlier = first.mint(repeat).dot;
    repeat.now = {20};
    twin.mint(repeat);
    first.mint(put_of(1));
    repeat.seen.add(earlier);
    repeat.now = {30};
    dot = third.mint(repeat).dot;
  }
  bool holds_repeat(const VersionSet& set) const {
    return std::ranges::count(set.siblings(), dot, &Sibling::dot) == 1;
  }
  Origin first{1}, twin{2}, third{3};
  Dot dot;
};

TEST_CASE_METHOD(RepeatThatHasRead,
                 "retry log: a repeat that has read its write stays (the log forgets that one)") {
  VersionSet all = joined(joined(first.set, twin.set), third.set);
  CHECK(all.siblings().size() == 2);
  all.merge_retries({{}, {15}});
  REQUIRE(all.context().retries()->attempts.size() == 2);
  CHECK(holds_repeat(joined(all, third.set)));
}

TEST_CASE_METHOD(RepeatThatHasRead,
                 "retry log: a repeat that has read its write stays (its twin was touched)") {
  touch_values(twin.set, {1000}, {40});
  CHECK(holds_repeat(joined(joined(twin.set, third.set), first.set)));
}

TEST_CASE("retry log: only an attempt that may be a repeat keeps its context") {
  Origin origin(1);
  MintRequest request = put_of(1, context_of_read(origin.mint(put_of(0)).set));
  request.is_op_drawn = false;
  bool keeps = false;
  SECTION("under its caller's op-id") { keeps = true; }
  SECTION("under a drawn one") { request.is_op_drawn = true; }
  SECTION("without a context") { request.seen = {}; }
  SECTION("where the last writer wins") { request.last_writer.emplace(); }
  const Sibling made = origin.mint(request).set.siblings().back();
  CHECK(made.items.size() == (keeps ? 3 + 1 + 16 : 0));
  CHECK(made.is_understood());
}

TEST_CASE("retry log: a context that is too large to keep makes a new write") {
  const std::uint64_t actors = GENERATE(4095U, 4096U);
  VersionVector seen;
  for (std::uint64_t epoch = 1; epoch <= actors; ++epoch) seen.add({{{{9}}, epoch}, 1});
  const VersionSet set = Origin(1).mint(retry_of(put_of(0, seen))).set;
  CHECK(is_new_write(set.siblings().front()) == (actors == 4096));
  CHECK(*VersionSet::decode(set.encode()) == set);
}

// A retried delete was replaced by a put, and then its first attempt turns up, which has absorbed.
struct DroppedDelete {
  DroppedDelete() {
    MintRequest erase = put_of(0);
    erase.value.reset();
    erase.written = kWritten;
    erase.replaces_until = {30'000};
    late = cut_off.mint(erase).dot;
    cut_off.mark_as_absorbing(late);
    busy.mint(retry_of(erase));
    busy.mint(put_of(1, context_of_read(busy.set)));
    both = joined(cut_off.set, busy.set);
  }
  static constexpr Stamp kWritten = Stamp{7} << 16U;
  Origin cut_off{1}, busy{2};
  Dot late;
  VersionSet both;
};

TEST_CASE_METHOD(DroppedDelete, "retry log: a dropped delete leaves only its date") {
  Sibling tombstone{late, true, {}, {}};
  set_expiry_item(tombstone, {kWritten, kNoExpiry});
  set_absorbing(tombstone);
  CHECK(both.siblings() == std::vector{tombstone, busy.set.siblings().front()});
  CHECK(tombstone.is_understood());
  CHECK(*VersionSet::decode(cut_off.set.encode()) == cut_off.set);
}

TEST_CASE_METHOD(DroppedDelete,
                 "retry log: a put that replaces its own attempt stays (beside a dropped delete)") {
  MintRequest first = put_of(2, context_of_read(busy.set));
  first.op = plain_op_of(first.op);
  busy.mint(retry_of(first));
  // The repeat has read the key anew, and its origin knows nothing of the first attempt.
  MintRequest repeat = retry_of(first);
  repeat.seen = busy.set.context();
  repeat.seen.set_retries({});
  Origin other(3);
  const Dot dot = other.mint(repeat).dot;
  const VersionSet merged =
      joined(joined(busy.set, other.set), GENERATE(false, true) ? both : cut_off.set);
  CHECK(std::ranges::count(merged.siblings(), dot, &Sibling::dot) == 1);
}

TEST_CASE_METHOD(DroppedDelete,
                 "retry log: the reply to a dropped delete's repeat covers no later value") {
  const CausalContext read_anew(context_of_read(busy.set));
  const CausalContext reply = context_after_write(read_anew, late, both);
  CHECK_FALSE(reply.vector.covers(busy.set.siblings().front().dot));
}

TEST_CASE("retry log: only retries fill it, and only a purge or its limit empties it") {
  Origin cut_off(1), busy(2);
  cut_off.mint(put_of(0));
  CHECK(cut_off.set.context().retries() == nullptr);
  busy.mint(retry_of(put_of(0)));
  std::size_t number = 1;
  const auto next = [&] { return put_of(number++, context_of_read(busy.set)); };
  const auto remembers = [&] { return joined(busy.set, cut_off.set).siblings().size() == 1; };
  while (number < 3 * RetryLog::kMaxAttempts) busy.mint(next());
  CHECK(context_of_read(busy.set).retries() == nullptr);
  SECTION("the limit") {
    for (std::size_t i = 1; i < RetryLog::kMaxAttempts; ++i) busy.mint(retry_of(next()));
    CHECK(remembers());
    busy.mint(retry_of(next()));
    CHECK(busy.set.context().retries()->attempts.size() == RetryLog::kMaxAttempts);
  }
  SECTION("a purge") {
    const VersionSet before = busy.set;
    const auto write_at = [&](std::int64_t now, std::int64_t horizon) {
      MintRequest request = next();
      request.now = {now};
      request.horizon = {horizon};
      busy.mint(request);
    };
    write_at(1000 * RetryLog::kMinAgeMs, 0);
    write_at(RetryLog::kMinAgeMs, 5);
    CHECK(remembers());
    write_at(2 * RetryLog::kMinAgeMs, 5);
    CHECK(joined(busy.set, before).context().retries()->attempts.empty());
  }
}

TEST_CASE("retry log: another write under the same op-id is not lost") {
  Origin first(1), second(2);
  first.mint(retry_of(put_of(0)));
  first.mint(put_of(1, context_of_read(first.set)));
  MintRequest reused = put_of(0);
  SECTION("another value") { reused.value = "other"; }
  SECTION("its context covers the earlier one") { reused.seen = context_of_read(first.set); }
  const Dot dot = first.mint(reused).dot;
  second.mint(put_of(2));
  CHECK(std::ranges::count(joined(first.set, second.set).siblings(), dot, &Sibling::dot) == 1);
}

TEST_CASE("retry log: damaged bytes are refused, or are canonical") {
  Origin origin(1);
  origin.mint(retry_of(put_of(0)));
  const Bytes bytes = origin.mint(retry_of(put_of(1))).set.encode();
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    CHECK_FALSE(VersionSet::decode(ByteView(bytes).substr(0, at)));
    for (const char byte : {'\0', '\2', '\xff'}) {
      Bytes bent = bytes;
      bent[at] = byte;
      if (const auto set = VersionSet::decode(bent)) CHECK(set->encode() == bent);
    }
  }
}

TEST_CASE("recent writes: what is not listed has arrived before the list began") {
  Origin origin(1);
  Sibling first = origin.mint(put_of(0)).set.siblings().back();
  const Sibling other = origin.mint(put_of(1)).set.siblings().back();
  RecentWrites recent(Instant{} + 2s);
  const auto is_after = [&](Duration time) {
    return recent.has_arrived_after(first, origin.set.context(), Instant{} + time);
  };
  CHECK_FALSE(is_after(1s).has_value());
  CHECK_FALSE(is_after(3s).value_or(true));
  recent.add(first, Instant{} + 4s);
  first.tombstone = GENERATE(false, true);  // it has expired
  CHECK(is_after(3s).value_or(false));
  for (std::size_t i = 0; i < RecentWrites::kMaxWrites; ++i) recent.add(other, Instant{} + 6s);
  CHECK_FALSE(is_after(3s).has_value());
  CHECK_FALSE(is_after(5s).value_or(true));
}

TEST_CASE("recent writes: the oldest one makes room") {
  Origin origin(1);
  const Sibling oldest = origin.mint(put_of(0)).set.siblings().back();
  const Sibling other = origin.mint(put_of(1)).set.siblings().back();
  RecentWrites recent;
  recent.add(oldest, {});
  for (std::size_t i = 1; i < RecentWrites::kMaxWrites; ++i) recent.add(other, {});
  CHECK(recent.find(write_id(oldest), origin.set.context()).size() == 1);
  CHECK(recent.find(write_id(oldest), {}).empty());
  recent.add(other, {});
  CHECK(recent.find(write_id(oldest), origin.set.context()).empty());
}

}  // namespace
}  // namespace parley::replication
