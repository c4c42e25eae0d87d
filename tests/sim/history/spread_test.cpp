#include "tests/sim/history/spread.h"

#include "tests/catch.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

constexpr Scopes kQuorum = only(kQuorumScope), kEast = only(local_scope(0)),
                 kWest = only(local_scope(1));

TEST_CASE("spread: each level covers the scopes that it is sure to meet") {
  const Spread standby{{3, 3, 0}}, three_homes{{3, 1, 1}, {true, true, true}};
  CHECK(standby.covered_by("quorum", 1) == (kQuorum | kEast));
  CHECK(standby.covered_by("local_quorum", 0) == (kQuorum | kEast));
  CHECK(standby.covered_by("2", 1) == kWest);
  CHECK(standby.covered_by("each_quorum", 1) == kAllScopes);
  CHECK(three_homes.covered_by("quorum", 0) == kQuorum);
  CHECK(three_homes.covered_by("one", 1) == 0);
  CHECK(three_homes.required("quorum", 0) == 2);
  CHECK_FALSE(three_homes.is_met("quorum", 0, {3, 0, 0}));
  CHECK_FALSE(standby.is_met("local_quorum", 2, {3, 3, 0}));
}

TEST_CASE("history: a local write is promised in its own centre (unless that is lost)") {
  const auto [reads_in, lost, is_wrong] = GENERATE(table<std::size_t, Scopes, bool>(
      {{1, 0, true}, {0, 0, false}, {1, kWest, false}, {1, kQuorum | kEast, true}}));
  Spreads spreads;
  spreads.add({{3, 3, 0}});
  History history;
  history.use_dcs(2);
  history.replicas[1] = {6, 6, &spreads};
  const Instant now{1000s};
  history.new_write(0, "key", "local_quorum", 1);
  history.begin_write(0, now);
  client::WriteResult written = ok_write(dot_of(1, 1), {});
  written.level = "local_quorum";
  written.dc = "west";
  history.end_write(0, {now, 2s}, written, now);
  history.lost_quorum("key", lost, "a centre", now);
  REQUIRE(history.violations().empty());

  client::ReadResult nothing;
  nothing.outcome = client::Outcome::Ok;
  nothing.level = "local_quorum";
  nothing.dc = kDcNames[reads_in];
  nothing.required = nothing.asked = nothing.answered = 2;
  const std::size_t read = history.begin_read(1, "key", "local_quorum", now + 1s, reads_in);
  history.end_read(read, {now + 1s, 2s}, nothing, now + 1s);
  CHECK((std::ranges::count(history.violations(), "unseen", &Violation::rule) > 0) == is_wrong);
  CHECK(history.violations().empty() != is_wrong);
}

}  // namespace
}  // namespace parley::sim
