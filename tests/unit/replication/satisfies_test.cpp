// Which copies are fresh enough for which tokens, and which tokens are taken at all.
#include "replication/read/satisfies.h"

#include "base/random.h"
#include "replication/version/context_token.h"
#include "replication/version/retry_log.h"
#include "tests/catch.h"

namespace parley::replication::satisfies_test {
namespace {

Dot dot(std::uint8_t actor, std::uint64_t counter) { return {{StorageId{{actor}}, 1}, counter}; }

VersionVector vector_of(const std::vector<Dot>& dots) {
  VersionVector vector;
  for (const Dot& one : dots) vector.add(one);
  return vector;
}

// Its only value is the write `last`, which has replaced `seen`.
VersionSet copy_of(const Dot& last, const std::vector<Dot>& seen = {}, Stamp stamp = 0) {
  VersionSet set;
  set.write(vector_of(seen), {last, false, OpId{{7}}, "v", stamp});
  return set;
}

CausalContext token_of(const std::vector<Dot>& seen, Stamp stamp = 0, std::vector<Dot> own = {}) {
  CausalContext token(vector_of(seen), stamp);
  token.own_dots = std::move(own);
  return token;
}

VersionSet with_retry(VersionSet set, const Dot& attempt, Stamp stamp) {
  set.add_unused_dot(attempt);
  set.merge_retries({{{write_id(set.siblings().front()), attempt, stamp, false, {1}}}});
  return set;
}

TEST_CASE("satisfies: a copy must have seen all of a token, unless it has a later stamp") {
  const Dot a1 = dot(1, 1), a2 = dot(1, 2), b1 = dot(2, 1), b2 = dot(2, 2);
  const struct {
    const char* name;
    VersionSet copy;
    CausalContext token;
    bool is_enough;
  } rows[] = {
      {"no record, no demand", {}, {}, true},
      {"no record", {}, token_of({a1}), false},
      {"the same write", copy_of(a1), token_of({a1}), true},
      {"an earlier write", copy_of(a1), token_of({a2}), false},
      {"a later write of that actor", copy_of(a2), token_of({a1}), true},
      {"what has replaced it", copy_of(b1, {a1}), token_of({a1}), true},
      {"a concurrent write", copy_of(b2), token_of({a1}), false},
      {"one of two actors", copy_of(a2), token_of({a1, b1}), false},
      {"without the own dot", copy_of(a1), token_of({a1}, 0, {b2}), false},
      {"before the own dot", copy_of(b1, {a1}), token_of({a1}, 0, {b2}), false},
      {"with the own dot", copy_of(b2, {a1}), token_of({a1}, 0, {b2}), true},
      {"lww: no record", {}, token_of({a1}, 5), false},
      {"lww: a greater stamp that has not seen it", copy_of(b1, {}, 6), token_of({a1}, 5), true},
      {"lww: a lower stamp that covers it", copy_of(a2, {}, 4), token_of({a1}, 5), false},
      {"lww: an equal stamp of another write", copy_of(b1, {}, 5), token_of({a1}, 5), false},
      {"lww: an equal stamp that has met it", copy_of(b1, {a1}, 5), token_of({a1}, 5), true},
      {"lww: a retry, whose greater stamp may fall", with_retry(copy_of(b1, {}, 6), b1, 6),
       token_of({a1}, 5), false},
      {"lww: a retry that has met it", with_retry(copy_of(b1, {a1}, 6), b1, 6), token_of({a1}, 5),
       true},
      {"lww: the first attempt of the token's retry", with_retry(copy_of(a1, {}, 4), b1, 5),
       token_of({b1}, 5), true},
  };
  for (const auto& row : rows) {
    INFO(row.name);
    CHECK(satisfies(row.copy, row.token) == row.is_enough);
  }
  const std::vector both = {token_of({a1}), token_of({b1})};
  CHECK_FALSE(satisfies(copy_of(a1), both));
  CHECK_FALSE(satisfies(copy_of(b1), both));
  CHECK(satisfies(copy_of(b1, {a1}), both));
}

TEST_CASE("satisfies: only up to four tokens of this cluster, keyspace and key are opened") {
  const Bytes secret(32, 'k');
  const KeyspaceId keyspace{{1}};
  const CausalContext context = token_of({dot(1, 1)});
  const Bytes good = seal_context(secret, keyspace, "k", context);
  const auto open = [&](const std::vector<Bytes>& tokens) {
    return open_at_least(secret, keyspace, "k", tokens);
  };
  CHECK(*open({good, "", good, good}) == std::vector(3, context));
  CHECK(open(std::vector(5, good)).error().code == ErrorCode::InvalidArgument);

  VersionVector many;
  for (std::uint64_t epoch = 1; epoch < 3000; ++epoch) many.add({{StorageId{{1}}, epoch}, 1});
  std::vector<Bytes> wrong = {seal_context(secret, keyspace, "other", context),
                              seal_context(secret, {{2}}, "k", context),
                              seal_context(Bytes(32, 'x'), keyspace, "k", context),
                              seal_context(secret, keyspace, "k", many), good + "x"};
  Random random(std::uint64_t{3});
  for (std::size_t i = 0; i < good.size(); ++i) {
    if (i > 0) wrong.push_back(good.substr(0, i));
    wrong.emplace_back(good)[i] ^= 1;
    wrong.push_back(Bytes(1, static_cast<char>(i % 8)).append(random.id<OpId>().view()) + good);
  }
  for (const Bytes& token : wrong) {
    const auto opened = open({good, token});
    REQUIRE_FALSE(opened.ok());
    CHECK(opened.error().code == ErrorCode::BadContext);
  }
}

}  // namespace
}  // namespace parley::replication::satisfies_test
