#include "replication/version/write_context.h"

#include "replication/read/satisfies.h"
#include "replication/version/context_token.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/retry_log.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

Dot dot(std::uint8_t storage, std::uint64_t counter) {
  StorageId id;
  id.octets[0] = storage;
  return {Actor{id, 2}, counter};
}
OpId op(std::uint8_t n) {
  OpId id;
  id.octets[0] = n;
  return id;
}
VersionVector seen(const std::vector<Dot>& dots) {
  VersionVector out;
  for (const Dot& d : dots) out.add(d);
  return out;
}
std::size_t sealed_bytes(const CausalContext& context) {
  return seal_context("secret", {}, "key", context).size();
}
// The value of the last writer, after each of `nodes` has written under so many epochs.
VersionSet after_restarts(std::uint8_t nodes, std::uint64_t epochs,
                          ValueType type = ValueType::String) {
  VersionSet set;
  for (std::uint8_t node = 1; node <= nodes; ++node) {
    for (std::uint64_t epoch = 1; epoch <= epochs; ++epoch) {
      Sibling one{{{dot(node, 1).actor.storage, epoch}, 2}, false, {}, "7"};
      one.set_type(type);
      set.write(set.context(), one);
    }
  }
  return set;
}

}  // namespace

TEST_CASE("write context: covers what was seen and the write", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, {}, "a"});
  const VersionVector first = set.context();
  set.write(first, {dot(1, 2), false, {}, "b"});
  CHECK(context_after_write(first, dot(1, 2), set) == seen({dot(1, 2)}));
}

TEST_CASE("write context: never covers a sibling that the writer did not see", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, {}, "unseen"});
  set.write({}, {dot(1, 2), false, {}, "mine"});
  // 1:2 says that 1:1 was seen too: the dot is left out.
  const VersionVector context = context_after_write({}, dot(1, 2), set).vector;
  CHECK(context.empty());
  VersionSet next = set;
  next.write(context, {dot(1, 3), false, {}, "next"});
  CHECK(next.siblings().size() == 3);
  // of another actor the unseen sibling is in no danger
  VersionSet other;
  other.write({}, {dot(2, 1), false, {}, "unseen"});
  other.write({}, {dot(1, 1), false, {}, "mine"});
  CHECK(context_after_write({}, dot(1, 1), other) == seen({dot(1, 1)}));
}

TEST_CASE("write context: never covers a write that lives on in an unseen CRDT", "[replication]") {
  const ValueType type = GENERATE(ValueType::Counter, ValueType::CrdtSet, ValueType::String);
  const bool has_expired = GENERATE(false, true);
  Sibling unseen{dot(2, 1), false, {}, "12"};
  unseen.set_type(type);
  if (has_expired) {
    set_expiry_item(unseen, {0, {5}});
    sweep_value(unseen);
  }
  VersionSet set;
  set.write({}, {dot(1, 1), false, {}, "5"});
  set.write(seen({dot(1, 1)}), unseen);
  set.write({}, {dot(1, 2), true, {}, {}});
  const CausalContext after = context_after_write({}, dot(1, 2), set);
  CHECK_FALSE(after.vector.covers(dot(1, 1)));
  CHECK(std::ranges::count(after.own_dots, dot(1, 2)) == 1);
  // A writer that has seen the earlier write needs no own dot.
  CHECK(context_after_write(seen({dot(1, 1)}), dot(1, 2), set) == seen({dot(1, 2)}));
}

TEST_CASE("write context: makes no stale copy look fresh (it would skip a replaced write)",
          "[replication]") {
  VersionSet stale;
  stale.write({}, {dot(2, 1), false, {}, "old"});
  VersionSet set = stale;
  set.write(stale.context(), {dot(1, 1), false, {}, "read by a session"});
  const CausalContext session = set.context();
  set.write(session.vector, {dot(3, 1), false, {}, "unseen"});
  set.write({}, {dot(1, 2), false, {}, "blind"});
  stale.write(context_after_write({}, dot(1, 2), set).vector, {dot(2, 2), false, {}, "next"});
  REQUIRE(stale.siblings().front().value == "old");
  CHECK_FALSE(satisfies(stale, session));
}

TEST_CASE("write context: keeps an own dot that only this origin has replaced", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, {}, "unseen"});
  set.write({}, {dot(1, 2), false, {}, "first"});
  const CausalContext first = context_after_write({}, dot(1, 2), set);
  set.remove(first.own_dots);
  set.write(first.vector, {dot(2, 1), false, {}, "second"});
  const CausalContext second = context_after_write(first, dot(2, 1), set);
  CHECK(second.vector == seen({dot(2, 1)}));
  CHECK(second.own_dots == std::vector{dot(1, 2)});
}

TEST_CASE("write context: covers the retries of its own op-id", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, op(7), "v"});
  set.write({}, {dot(2, 1), false, op(7), "v"});
  set.write({}, {dot(3, 1), false, op(8), "other"});
  CHECK(context_after_write({}, dot(1, 1), set) == seen({dot(1, 1), dot(2, 1)}));
  // another value under the same op-id is somebody's write that this one has not seen
  VersionSet reused;
  reused.write({}, {dot(1, 1), false, op(7), "v"});
  reused.write({}, {dot(2, 1), false, op(7), "w"});
  CHECK(context_after_write({}, dot(1, 1), reused) == seen({dot(1, 1)}));
  // without an op-id there are no retries
  VersionSet plain;
  plain.write({}, {dot(1, 1), false, {}, "v"});
  plain.write({}, {dot(2, 1), false, {}, "w"});
  CHECK(context_after_write({}, dot(1, 1), plain) == seen({dot(1, 1)}));
}

TEST_CASE("write context: of a retry that has seen more than the first try", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, {}, "other"});
  set.write({}, {dot(1, 2), false, op(7), "mine"});
  CHECK(context_after_write(seen({dot(1, 1)}), dot(1, 2), set) == seen({dot(1, 2)}));
}

TEST_CASE("write context: of a write that was replaced meanwhile", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, op(7), "v"});
  set.write(set.context(), {dot(2, 1), false, {}, "w"});
  CHECK(context_after_write({}, dot(1, 1), set) == seen({dot(1, 1)}));
}

TEST_CASE("write context: of a repeat whose new read was cut", "[replication]") {
  VersionSet set;
  set.write({}, {dot(1, 1), false, op(7), "v"});
  set.write(set.context(), {dot(2, 1), false, {}, "unseen by the caller"});
  CHECK(context_after_write(seen({dot(2, 1)}), dot(1, 1), set) == seen({dot(1, 1)}));
}

TEST_CASE("read context: is whole while it fits, and then keeps each node's latest epochs",
          "[replication]") {
  const VersionSet fits = after_restarts(1, 47);
  CHECK(context_of_read(fits) == fits.context());
  const VersionSet set = after_restarts(3, 100);
  const VersionVector context = context_of_read(set);
  CHECK(context.entries().size() == 47);
  for (std::uint8_t node = 1; node <= 3; ++node) {
    for (std::uint64_t epoch = 86; epoch <= 100; ++epoch)
      CHECK(context.covers({{dot(node, 1).actor.storage, epoch}, 2}));
  }
  // The reply of the next write loses none of them.
  VersionSet next = set;
  next.write(context, {dot(9, 1), false, {}, "next"});
  CHECK(context_after_write(context, dot(9, 1), next).vector.covers(context));
}

TEST_CASE("read context: is short and replaces all 16 siblings (any history)", "[replication]") {
  const auto nodes = GENERATE(std::uint8_t{1}, std::uint8_t{3}, std::uint8_t{200});
  const std::uint64_t attempts = GENERATE(0U, 1U, 10U);
  const VersionSet old = after_restarts(nodes, 600 / nodes);
  VersionSet set = old;
  for (std::uint8_t write = 1; write <= 16; ++write) {
    for (std::uint64_t i = 1; i <= std::max<std::uint64_t>(attempts, 1); ++i) {
      const Sibling one{{{dot(write, 1).actor.storage, 0}, i}, false, op(write), "v"};
      set.write(old.context(), one);
      if (attempts > 0) log_attempt(set, {write_id(one), one.dot}, {1});
    }
  }
  const VersionVector context = context_of_read(set);
  CHECK(sealed_bytes({context, 1}) <= kMaxReadTokenBytes);
  CHECK(decode_context(encode_context(context)).ok());
  CHECK(set.context().covers(context));
  if (attempts == 1) CHECK(context.retries()->attempts.size() == 16);

  // An origin that lags may keep what was replaced long ago, but only until it meets the set.
  VersionSet current = set, lagging = old;
  for (VersionSet* origin : {&current, &lagging})
    origin->write(context, {dot(250, 1), false, {}, "next"});
  CHECK(current.siblings().size() == 1);
  lagging.merge(set);
  CHECK(lagging.siblings() == current.siblings());

  // A token that an earlier release has given gets a short reply too.
  const CausalContext after = context_after_write(whole_context(set), dot(250, 1), current);
  CHECK(sealed_bytes(after) <= kMaxWriteTokenBytes);
  CHECK(after.vector.covers(dot(250, 1)));
}

TEST_CASE("read context: covers all siblings, however many actors they have", "[replication]") {
  VersionSet set = after_restarts(3, 100);
  for (std::uint8_t node = 101; node <= 200; ++node) set.write({}, {dot(node, 1), false, {}, "v"});
  const VersionVector context = context_of_read(set);
  CHECK(context.entries().size() == set.siblings().size());
  for (const Sibling& sibling : set.siblings()) CHECK(context.covers(sibling.dot));
}

TEST_CASE("read context: that of a CRDT is not cut", "[replication]") {
  const ValueType type = GENERATE(ValueType::Counter, ValueType::CrdtSet);
  VersionSet set = after_restarts(3, 700, type);
  const VersionVector whole = context_of_read(set);
  CHECK(whole == set.context());

  Sibling put{dot(9, 1), false, {}, "8"};
  put.set_type(type);
  set.write(whole, put);
  CHECK(context_after_write(whole, put.dot, set).vector == set.context());
}

}  // namespace parley::replication
