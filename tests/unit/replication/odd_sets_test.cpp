// Sets that no node would make: the decoder refuses them, or they reach no assertion.
#include "replication/batch/batch_record.h"
#include "replication/serial/execution.h"
#include "replication/version/batch_dot.h"
#include "replication/version/retry_log.h"
#include "replication/version/serial_record.h"
#include "replication/version/set_format.h"
#include "tests/catch.h"
#include "tests/fake/fixed_time.h"
#include "tests/unit/base/mutated.h"

namespace parley::replication {
namespace {

constexpr WallTime kNow{1'800'000'000'000};
constexpr Actor kOne{StorageId{{1}}, 2}, kOther{StorageId{{2}}, 2};

VersionSet written(const Dot& dot, const Dot& seen = {}, Stamp stamp = 0) {
  VersionSet set;
  set.write({}, {dot, false, {}, "v", stamp});
  set.add_unused_dot(seen);
  return set;
}

// They are few, so that unrelated sets contradict each other.
Dot odd_dot(Random& random) {
  const std::array actors{kOne, kOther, batch_actor(), serial_actor(),
                          Actor{serial_actor().storage, 1}};
  const std::array<std::uint64_t, 6> counters{1, 2, 3, 4, kMaxDotCounter, UINT64_MAX};
  return {actors[random.below(actors.size())], counters[random.below(counters.size())]};
}

VersionSet odd_plain_set(Random& random) {
  const std::array<Stamp, 4> stamps{0, 0, 7, kStampMost};
  VersionSet set = written(odd_dot(random), odd_dot(random), stamps[random.below(stamps.size())]);
  const Sibling more{odd_dot(random), false, OpId{{1}}, "w"};
  if (random.below(2) == 0 && !set.context().covers(more.dot)) {
    set.write({}, more);
    if (random.below(2) == 0) log_attempt(set, {write_id(more), more.dot}, kNow);
  }
  return set;
}

VersionSet accepted_set(Random& random) {
  for (;;) {
    Bytes bytes = odd_plain_set(random).encode();
    if (random.below(3) == 0) {
      SerialRecord record{{kNow, 1}, {}, odd_plain_set(random)};
      record.proposal.set = odd_plain_set(random);
      record.proposal.counter = odd_dot(random).counter;
      bytes = record.encode();
    }
    auto set = VersionSet::decode(random.below(2) == 0 ? bytes : fake::mutated(bytes, random));
    if (set) return std::move(*set);
  }
}

TEST_CASE("version set: the decoder refuses what no later write could follow") {
  const auto is_accepted = [](const auto& set) { return VersionSet::decode(set.encode()).ok(); };
  CHECK(is_accepted(written({serial_actor(), kMaxDotCounter}, {}, kStampMost)));
  CHECK_FALSE(is_accepted(written({serial_actor(), UINT64_MAX})));
  CHECK_FALSE(is_accepted(written({{serial_actor().storage, 1}, 1}, {}, 7)));
  SerialRecord record{{kNow, 1}, {}, {}};
  CHECK(is_accepted(record));
  record.proposal.counter = UINT64_MAX;
  CHECK_FALSE(is_accepted(record));
}

TEST_CASE("version set: a merge keeps one write (each set covers the other)") {
  const VersionSet one = written({kOne, 1}, {kOther, 1}), other = written({kOther, 1}, {kOne, 1});
  for (VersionSet merged : {one, other}) {
    merged.merge(merged == one ? other : one);
    CHECK(merged == one);
  }
}

TEST_CASE("version set: any two that the decoder accepts can be merged and written to", "[fuzz]") {
  Random random(1);
  for (std::uint64_t run = 0; run < fake::fuzz_runs() / 4; ++run) {
    CAPTURE(run);
    VersionSet set = accepted_set(random);
    set.merge(accepted_set(random));
    REQUIRE(VersionSet::decode(set.encode()).ok());

    SerialRequest put;
    put.kind = SerialRequest::Kind::Write;
    put.write.value = "new";
    put.write.op = OpId{{9, 9, 9, 9}};  // no mutation gives it to another write
    put.first_sent = kNow;
    const Time time = fake::fresh_time(kNow);
    const BatchStamp stamp{put.write.op, *time.to_write(), random.next()};
    REQUIRE_FALSE(decide_batch_write(put.write, {}, set, stamp).set.empty());

    SerialRecord record = SerialRecord::of(set);
    const RoundSettings settings{{time},      0,     random.below(2) == 0,
                                 {64, 4_MiB}, 1_MiB, "0123456789abcdef"};
    Execution leader(record.proposal, record.plain, settings);
    leader.run(put);
    leader.finish();
    REQUIRE(std::ranges::count(record.proposal.set.siblings(), "new", &Sibling::value) == 1);
  }
}

}  // namespace
}  // namespace parley::replication
