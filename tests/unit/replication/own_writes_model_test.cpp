// Writers that pass on the contexts of their receipts, against an ideal in which each knows exactly
// what it has read or written. And what readers see of equal plain puts.
#include <array>
#include <set>

#include "base/plain_op.h"
#include "base/random.h"
#include "base/text.h"
#include "replication/version/context_token.h"
#include "replication/version/expiry.h"
#include "replication/version/mint.h"
#include "replication/version/write_context.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

struct Owner : EpochSource {
  EpochBounds bounds() const override { return {0, 0, next, 0}; }
  std::optional<std::uint64_t> draw() override { return next++; }
  std::uint64_t next = 1;
  VersionSet set;
};

struct Writer {
  CausalContext context;
  std::set<Dot> knows;
};

VersionSet merged(VersionSet one, const VersionSet& other) {
  one.merge(other);
  return one;
}

struct Key {
  void put(Writer& writer, std::size_t at) {
    Owner& owner = owners.at(at);
    MintRequest request{{}, "value", writer.context.vector, random.id<OpId>()};
    request.own_dots = writer.context.own_dots;
    const StorageId storage{{static_cast<std::uint8_t>(at + 1)}};
    const auto minted =
        decide_mint({storage::Condition::Sound, owner.set}, request, storage, owner, {64, 4_MiB});
    REQUIRE(minted.ok());
    sent.push_back(owner.set = minted->set);
    for (const Dot& dot : writer.knows) unseen.erase(dot);
    unseen.insert(minted->dot);
    writer.knows.insert(minted->dot);
    writer.context = *decode_context(
        encode_context(context_after_write(writer.context, minted->dot, owner.set)));
  }
  void read(Writer& writer, std::size_t at) {
    writer = {context_of_read(owners.at(at).set), {}};
    for (const Sibling& one : owners.at(at).set.siblings()) writer.knows.insert(one.dot);
  }
  const VersionSet& any_sent() { return sent[random.below(sent.size())]; }
  const VersionSet& repair() {
    const VersionSet all = merged(merged(owners[0].set, owners[1].set), owners[2].set);
    for (Owner& owner : owners) owner.set = all;
    return owners[0].set;
  }

  Random random;
  std::array<Owner, 3> owners = {};
  std::vector<VersionSet> sent = {};
  std::set<Dot> unseen = {};  // by the writers of all later writes
};

TEST_CASE("own writes: each writer that passes on its receipts leaves one value", "[model]") {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    Key key{Random(seed)};
    std::array<Writer, 3> writers;
    for (std::uint64_t i = 0; i < 100; ++i) {
      key.put(writers.at(key.random.below(i < 5 ? 3 : 2)), key.random.below(1 + seed % 3));
      if (i % (1 + seed % 5) == 0) key.repair();  // so copies lag by up to four writes
    }
    key.repair();
    for (Writer& writer : writers) key.put(writer, key.random.below(3));
    REQUIRE(key.repair().siblings().size() == writers.size());
  }
}

TEST_CASE("own writes: no unseen write is lost, and merges keep their laws", "[model]") {
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    CAPTURE(seed);
    Key key{Random(seed)};
    std::array<Writer, 3> writers;
    for (int i = 0; i < 20; ++i) {
      Writer& writer = writers.at(key.random.below(3));
      if (key.random.below(6) == 0) key.read(writer, key.random.below(3));
      key.put(writer, key.random.below(3));
      key.owners.at(key.random.below(3)).set.merge(key.any_sent());
    }
    const VersionSet &a = key.any_sent(), &b = key.any_sent(), &c = key.any_sent();
    REQUIRE(merged(merged(a, b), c) == merged(merged(c, b), a));
    REQUIRE((!a.replaces(b) || merged(b, a) == a));
    for (const Sibling& one : key.repair().siblings()) key.unseen.erase(one.dot);
    REQUIRE(key.unseen.empty());
  }
}

TEST_CASE("own writes: a token stays within its bounds, and has one form") {
  const std::size_t actors = GENERATE(0U, 54U, 2047U);
  const Actor origin{{{1}}, 2}, far{{{2}}, 2};
  CausalContext before;
  for (std::size_t i = 0; i < actors; ++i) before.vector.add({{{{3}}, i}, 1});
  for (std::size_t i = 1; i <= CausalContext::kMaxOwnDots; ++i) before.own_dots.push_back({far, i});
  VersionSet set;
  set.write({}, {{origin, 1}, false, {}, "unseen"});
  set.write({}, {{origin, 2}, false, {}, "own"});
  const CausalContext after = context_after_write(before, {origin, 2}, set);
  const auto opened = open_context("secret", {}, "key", seal_context("secret", {}, "key", after));
  REQUIRE(opened.ok());
  CHECK(*opened == after);
  CHECK(std::ranges::count(after.own_dots, Dot{origin, 2}) == 1);
  CHECK(after.own_dots.size() == CausalContext::kMaxOwnDots);
  CHECK(to_base64url(seal_context("secret", {}, "key", after)).size() <= 3072);

  const Bytes one = encode_context(context_after_write({}, {origin, 2}, set));
  CHECK(to_hex(one) ==
        "0401"
        "01000000000000000000000000000000"
        "0200000000000000"
        "0200000000000000"
        "0100000000");
  for (std::size_t size = 0; size < one.size(); ++size)
    CHECK_FALSE(decode_context(one.substr(0, size)));
}

TEST_CASE("plain puts: only equal ones are shown as one (also without their values)") {
  Random random(1);
  const auto put = [&](std::uint64_t counter, const Bytes& value) {
    return Sibling{{{{{1}}, 2}, counter}, false, make_plain_op(value, random.id<OpId>()), value};
  };
  Sibling first = put(1, "online"), second = put(2, "online");
  CHECK(to_hex(make_plain_op("", {}).view()) == "d71a9e5cc294d3380000000000000000");
  std::size_t shown = 2;
  SECTION("equal, and the longer expiry counts") {
    set_expiry_item(first, {1, {1000}});
    shown = 1;
  }
  SECTION("another value") { second = put(2, "away"); }
  SECTION("another value with the same digest") { second.value = "away"; }
  SECTION("another type") { second.set_type(ValueType::Hash); }
  SECTION("an update") { second.op = random.id<OpId>(); }
  SECTION("the op-ids of callers") {
    first.op = plain_op_of({{1}});
    second.op = plain_op_of({{2}});
  }
  VersionSet set;
  set.write({}, first);
  set.write({}, second);
  CHECK(set.visible().size() == shown);
  CHECK(live_siblings(set.without_values(), {1}).size() == shown);
  const auto live = live_siblings(set, {1});
  REQUIRE(live.size() == shown);
  CHECK(expiry_item(live.front()).expires == kNoExpiry);
}

}  // namespace
}  // namespace parley::replication
