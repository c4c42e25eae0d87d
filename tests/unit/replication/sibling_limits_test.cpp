// What counts towards the limits of a key, and what a write absorbs to keep the record small.
#include <array>

#include "base/plain_op.h"
#include "membership/layout/layout.h"
#include "replication/read/read_reply.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/mint.h"
#include "replication/version/purgeable.h"
#include "replication/version/recent_writes.h"
#include "replication/version/replaces_all.h"
#include "replication/version/write_context.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

constexpr WallTime kNow{100'000};

struct LimitedOwner : EpochSource {
  EpochBounds bounds() const override { return {0, 0, next}; }
  std::optional<std::uint64_t> draw() override { return next++; }

  Result<Dot> write(const MintRequest& request) {
    const auto minted = decide_mint({storage::Condition::Sound, set}, request, id, *this, limits);
    if (!minted) return minted.error();
    set = *VersionSet::decode(minted->set.encode());
    return minted->dot;
  }
  MintRequest put(std::optional<Bytes> value) {
    MintRequest request{{}, std::move(value), {}, random.id<OpId>()};
    request.now = kNow;
    return request;
  }
  MintRequest plain_put(const Bytes& value) {
    MintRequest request = put(value);
    request.op = make_plain_op(value, request.op);
    return request;
  }
  MintRequest erase() { return put(std::nullopt); }
  bool holds(const Dot& dot) const {
    return std::ranges::count(set.siblings(), dot, &Sibling::dot);
  }
  // The values that a read shows, each with its expiry.
  std::multiset<std::pair<Bytes, std::int64_t>> shown() const {
    std::multiset<std::pair<Bytes, std::int64_t>> values;
    for (const ReadValue& one : read_values(set, kNow))
      values.emplace(one.value, one.expires.millis);
    return values;
  }

  MintLimits limits{4, 100};
  StorageId id{{1}};
  Random random{1};
  std::uint64_t next = 1;
  VersionSet set;
};

TEST_CASE_METHOD(LimitedOwner, "limits: a key is created and deleted for ever (by its replies)",
                 "[mint]") {
  limits = {64, 4_MiB};
  for (int cycle = 0; cycle < 200; ++cycle) {
    const auto created = write(put("running"));
    REQUIRE(created.ok());
    const CausalContext context = context_after_write({}, *created, set);
    MintRequest deletion = erase();
    deletion.seen = context.vector;
    deletion.own_dots = context.own_dots;
    REQUIRE(write(deletion).ok());
    REQUIRE(shown().empty());
    REQUIRE(set.siblings().size() <= 16);
  }
}

TEST_CASE_METHOD(LimitedOwner, "limits: a full key takes deletes and equal puts, and no new value",
                 "[mint]") {
  limits = GENERATE(MintLimits{4, 1000}, MintLimits{64, 100});
  for (const char letter : {'a', 'b', 'c', 'd'}) {
    for (int i = 0; i < 20; ++i) {
      REQUIRE(write(plain_put(Bytes(25, letter))).ok());
      REQUIRE(write(erase()).ok());
    }
  }
  CHECK(shown().size() == 4);
  CHECK(set.siblings().size() == 5);
  const auto refused = write(plain_put("e"));
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ErrorCode::SiblingCap);
  if (limits.max_siblings == 4)
    CHECK(refused.error().message.starts_with("the key already has 4 "));
  // An equal value that a read shows separately is a new one.
  CHECK_FALSE(write(put(Bytes(25, 'a'))).ok());
}

TEST_CASE_METHOD(LimitedOwner,
                 "limits: a value that is too large by itself is told so (beside deletes)",
                 "[mint]") {
  REQUIRE(write(erase()).ok());
  CHECK(write(put(Bytes(101, 'v'))).error().code == ErrorCode::TooLarge);
}

TEST_CASE_METHOD(LimitedOwner, "limits: expired values count, and are not absorbed", "[mint]") {
  for (int i = 0; i < 4; ++i) {
    MintRequest request = plain_put("v");
    request.expires = {kNow.millis - 1};
    REQUIRE(write(request).ok());
  }
  if (GENERATE(false, true)) std::ranges::for_each(set.siblings_to_edit(), sweep_value);
  REQUIRE(write(erase()).ok());
  CHECK(set.siblings().size() == 5);
  CHECK(write(plain_put("v")).error().code == ErrorCode::SiblingCap);
}

TEST_CASE_METHOD(LimitedOwner, "absorbing: a value stays if it lives longer than the new one",
                 "[mint]") {
  const auto put_until = [this](WallTime expires) {
    MintRequest request = plain_put("v");
    request.expires = expires;
    return *write(request);
  };
  const Dot shorter = put_until({500'000});
  const Dot longest = put_until(GENERATE(false, true) ? kNoExpiry : WallTime{900'000});
  const Dot equal = put_until({200'000});
  put_until({200'000});
  CHECK(holds(longest));
  CHECK_FALSE(holds(shorter));
  CHECK_FALSE(holds(equal));
}

TEST_CASE_METHOD(LimitedOwner, "absorbing: a delete stays while it has more to say", "[mint]") {
  MintRequest first = erase(), second = erase();
  bool stays = true, has_unknown_item = false;
  SECTION("it may still replace all values of a serial key") {
    first.replaces_until = {kNow.millis + kReplacesAllMs};
    stays = GENERATE(false, true);
    if (!stays) second.replaces_until = first.replaces_until;
  }
  SECTION("that time is over") {
    first.replaces_until = {kNow.millis - 1000};
    stays = false;
  }
  SECTION("it has a later time, by which it is purged") {
    stays = GENERATE(false, true);
    first.written = next_stamp({900}, 0);
    second.written = next_stamp({stays ? 899 : 900}, 0);
  }
  SECTION("its repeat would read the key anew") { first.op = plain_op_of(first.op); }
  SECTION("a later release has given it an item") { has_unknown_item = true; }
  const Dot dot = *write(first);
  if (has_unknown_item) set.siblings_to_edit().front().items += Bytes("\xf0\x00\x00", 3);
  REQUIRE(write(second).ok());
  CHECK(holds(dot) == stays);
}

// The retry log drops all attempts of a write that was replaced, and with them what they absorbed.
// For a delete, that matters while the absorbed one may still replace all values of a serial key.
TEST_CASE_METHOD(LimitedOwner, "absorbing: no retry or late attempt takes another write with it",
                 "[mint]") {
  MintRequest first = plain_put("v"), second = plain_put("v");
  if (GENERATE(false, true)) {
    first = erase();
    second = erase();
    first.replaces_until = second.replaces_until = {kNow.millis + kReplacesAllMs};
  }
  RecentWrites recent;
  second.recent = &recent;
  const bool stays = GENERATE(false, true);
  second.first_sent = Instant{} + (stays ? 2499ms : 2500ms);
  SECTION("the new one is a retry") { second.retry.emplace(); }
  SECTION("the old one is") { first.retry.emplace(); }
  SECTION("the old one is, and the new one has no other attempt") {
    first.retry.emplace();
    if (!stays) second.first_sent.reset();
  }
  SECTION("the old one is, in a hint") {
    first.retry.emplace();
    second.recent = nullptr;
    second.now.millis += stays ? 500 : 501;
  }
  SECTION("the new one is late") { second.backdated_to = Instant{} + (stays ? 1999ms : 2s); }
  SECTION("the new one is late, and nothing tells when the old one came") {
    second.backdated_to = Instant{} + 3s;
    if (stays) second.recent = nullptr;
  }
  const Dot dot = *write(first);
  recent.add(set.siblings().front(), Instant{} + 2s);
  REQUIRE(write(second).ok());
  CHECK(holds(dot) == stays);
}

// An earlier purge would let the value return from a replica that has missed the newer delete.
TEST_CASE_METHOD(LimitedOwner,
                 "absorbing: a key is purged no earlier (a delete's repeat absorbs its successor)",
                 "[mint]") {
  const auto erase_at = [](MintRequest request, std::int64_t millis) {
    request.written = next_stamp({millis}, 0);
    return request;
  };
  MintRequest expired = put("expired");
  expired.expires = {1000};
  REQUIRE(write(expired).ok());
  const MintRequest older = erase();
  const Dot first_attempt = *write(erase_at(older, 2000));
  RecentWrites recent;
  recent.add(set.siblings().back(), {});
  const Dot newer = *write(erase_at(erase(), 3000));
  REQUIRE_FALSE(holds(first_attempt));

  // The other owner has never seen the first attempt, so it gives the repeat a dot of its own.
  LimitedOwner other;
  other.id = StorageId{{2}};
  other.set = set;
  MintRequest repeat = erase_at(older, 4000);
  repeat.retry.emplace();
  REQUIRE(other.write(repeat).ok());
  REQUIRE_FALSE(other.holds(newer));

  set = decide_merge({storage::Condition::Sound, set}, other.set, id, bounds(), &recent)->set;
  CHECK(std::ranges::count(set.siblings(), older.op, &Sibling::op) == 0);
  CHECK(purge_time(set) >= WallTime{3000});
}

TEST_CASE_METHOD(
    LimitedOwner,
    "absorbing: a deleted put stays deleted (its retry comes with that of an older delete)",
    "[mint]") {
  MintRequest value = put("v"), older = erase(), newer = erase();
  REQUIRE(write(value).ok());
  REQUIRE(write(older).ok());
  RecentWrites recent;
  recent.add(set, {}, {});
  newer.seen = context_of_read(set);
  REQUIRE(write(newer).ok());

  // The other owner has only the newer delete. The retries may reach the first one in any order.
  LimitedOwner other;
  other.id = StorageId{{2}};
  other.set = set;
  const auto retry = [&](MintRequest request) {
    request.retry.emplace();
    REQUIRE(other.write(request).ok());
  };
  const auto merge = [&] {
    set = decide_merge({storage::Condition::Sound, set}, other.set, id, bounds(), &recent)->set;
  };
  retry(older);
  if (GENERATE(false, true)) merge();
  retry(value);
  merge();
  CHECK(shown().empty());
}

TEST_CASE_METHOD(LimitedOwner, "limits: what cannot be absorbed has bounds of its own", "[mint]") {
  const bool is_large = GENERATE(false, true), is_crdt = GENERATE(false, true);
  limits.max_set_bytes = is_large ? 100 : 4_MiB;
  const auto next_put = [&] {
    MintRequest request = is_crdt ? put("1000000000") : plain_put("1000000000");
    if (is_crdt) request.type = ValueType::Counter;
    if (!is_crdt) request.first_sent = request.backdated_to = Instant{};
    return request;
  };
  for (int i = 0; i <= (is_large ? 10 : 1024); ++i) REQUIRE(write(next_put()).ok());
  CHECK(shown().size() == 1);
  CHECK(write(next_put()).error().code == ErrorCode::SiblingCap);
  CHECK(write(put("another")).ok());
  MintRequest cure = next_put();
  cure.seen = context_of_read(set);
  CHECK(write(cure).ok());
}

// The twin has so much room that it absorbs nothing.
TEST_CASE("absorbing: reads show the same as without it, and records stay small", "[mint][model]") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::array<LimitedOwner, 3> owners, twins;
    for (std::size_t i = 0; i < 3; ++i) {
      owners.at(i).id = twins.at(i).id = random.id<StorageId>();
      owners.at(i).random = random.fork(std::to_string(i));
      twins.at(i).limits = {1024, 4_MiB};
    }
    const bool expires = seed % 2 == 1;
    std::vector<VersionVector> contexts(3);
    for (int step = 0; step < 100; ++step) {
      const std::size_t at = random.below(3), other = random.below(3), what = random.below(8);
      LimitedOwner &owner = owners.at(at), &twin = twins.at(at);
      if (what == 0) contexts.push_back(context_of_read(owner.set));
      if (what == 1 || what == 2) {
        owner.set.merge(VersionSet(owners.at(other).set));
        twin.set.merge(VersionSet(twins.at(other).set));
      } else if (what > 2) {
        MintRequest request = what < 5 ? owner.erase() : owner.plain_put(std::to_string(what));
        request.seen = contexts[random.below(contexts.size())];
        if (request.value && expires && random.below(4) > 0)
          request.expires = {200'000 + step * 37 % 50};
        REQUIRE(owner.write(request).ok());
        REQUIRE(twin.write(request).ok());
      }
      REQUIRE(owner.shown() == twin.shown());
      REQUIRE(owner.set.context() == twin.set.context());
      // Each owner leaves one delete, and one put of each of the three values.
      if (!expires) REQUIRE(owner.set.siblings().size() <= 12);
    }
  }
}

TEST_CASE("limits: simultaneous deletes and equal puts are acknowledged (every kind of origin)",
          "[replication]") {
  Cluster c;
  const std::string level = GENERATE("quorum", "serial", "any");
  const bool deletes = GENERATE(false, true);
  CAPTURE(level, deletes);
  const std::size_t at = c.others("k").front();
  for (const std::size_t owner : level == "any" ? c.owners("k") : std::vector<std::size_t>())
    c.kill(owner);
  c.publish();
  Random random(1);
  std::vector<WriteReply> replies;
  for (int i = 0; i < 150; ++i) {
    WriteRequest request = c.request("k", "v", level, 5s);
    request.op = deletes ? random.id<OpId>() : make_plain_op("v", random.id<OpId>());
    if (deletes) request.value.reset();
    c.coordinator(at).write(request,
                            [&](WriteReply reply) { replies.push_back(std::move(reply)); });
  }
  REQUIRE(c.world.run_until([&] { return replies.size() == 150; }, 10s));
  for (const WriteReply& reply : replies)
    REQUIRE((reply.error ? reply.error->message : "").empty());
  const Bytes stored =
      level == "any" ? c.hints_of(at, "k").front().value : c.record(c.owners("k")[0], "k").value;
  CHECK(VersionSet::decode(stored)->siblings().size() <= 16);
}

}  // namespace
}  // namespace parley::replication::test
