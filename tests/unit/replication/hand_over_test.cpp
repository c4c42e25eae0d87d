// How requests count in a hand-over, and after a change that a member has missed.
#include "replication/read/read_merge.h"
#include "replication/scan/part_merge.h"
#include "replication/scan/span_plan.h"
#include "replication/write/write_quorum.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::replication {
namespace {

using namespace membership::lettered;
using membership::Layout;

ReplicaPlan plan_of(const Layout& layout, const std::string& level, const std::string& down = "") {
  return *plan_replicas(view_of(layout, down), kKeyspace, kKey, *parse_level(level));
}

std::string names_at(const ReplicaPlan& plan, const std::vector<std::size_t>& places) {
  std::string names;
  for (const std::size_t place : places) names += name_of(plan.owners[place].node);
  return names;
}
std::string asked(const ReplicaPlan& plan) {
  return plan.refusal ? "refused" : names_at(plan, plan.asking_order());
}

// In these three, the owners in `failing` answer with an error.
bool write_succeeds(const ReplicaPlan& plan, const std::string& failing) {
  WriteQuorum quorum(plan.quorum(), false);
  for (const std::size_t place : plan.asking_order()) quorum.asked(place);
  for (const std::size_t place : plan.asking_order()) {
    if (quorum.verdict() != Verdict::Pending) break;
    has(failing, name_of(plan.owners[place].node)) ? quorum.failed(place) : quorum.acked(place);
  }
  REQUIRE(quorum.verdict() != Verdict::Pending);
  return quorum.verdict() == Verdict::Reached;
}

bool read_succeeds(const ReplicaPlan& plan, const std::string& failing) {
  ReadMerge merge(kKey, plan.owners.size(), plan.asking_order(), plan.quorum(), plan.majority);
  while (merge.step() == ReadMerge::Step::Ask) {
    const auto places = merge.to_ask();
    REQUIRE_FALSE(places.empty());
    for (const std::size_t place : places) {
      if (has(failing, name_of(plan.owners[place].node))) {
        merge.failed(place);
      } else {
        REQUIRE(merge.answered(place, ReadAnswer::none()).ok());
      }
    }
  }
  return merge.step() == ReadMerge::Step::Answer;
}

bool scan_succeeds(const ReplicaPlan& plan, const std::string& failing) {
  SpanAnswers answers(plan.asking_order(), plan.quorum());
  while (answers.step() == SpanAnswers::Step::Ask) {
    const auto questions = answers.to_ask();
    REQUIRE_FALSE(questions.empty());
    for (const auto& [place, holds] : questions) {
      has(failing, name_of(plan.owners[place].node))
          ? answers.failed(place)
          : answers.answered(place, {{}, holds ? 1U : 0U});
    }
  }
  if (answers.step() != SpanAnswers::Step::Merge) return false;
  CHECK(answers.take().front().through == 1);  // it tells what its records hold
  return true;
}

TEST_CASE("hand-over: a request succeeds just if earlier and later owners each have its level") {
  const std::pair<std::string, std::string> changes[] = {
      {"A", "B"},       {"AB", "BC"}, {"ABC", "BCD"}, {"ABC", "DEF"},
      {"ABCD", "BCDE"}, {"A", "ABC"}, {"ABC", "BC"},  {"ABCDE", "ABC"}};
  const std::string level = GENERATE("one", "quorum", "all");
  for (const auto& change : changes) {
    const Layout layout = handing_over(change.first, change.second);
    const ReplicaPlan plan = plan_of(layout, level);
    for (unsigned mask = 0; mask < 1U << plan.owners.size(); ++mask) {
      std::string failing;
      for (unsigned i = 0; i < 6; ++i) {
        if ((mask >> i & 1U) != 0) failing += static_cast<char>('A' + i);
      }
      const auto has_level = [&](std::string left) {
        const std::size_t failed =
            std::erase_if(left, [&](char name) { return has(failing, name); });
        return level == "one" ? !left.empty() : level == "all" ? failed == 0 : left.size() > failed;
      };
      const bool expected = has_level(change.first) && has_level(change.second);
      CAPTURE(change.first, change.second, level, failing);
      REQUIRE(plan_of(layout, level, failing).refusal.has_value() != expected);
      REQUIRE(write_succeeds(plan, failing) == expected);
      REQUIRE(read_succeeds(plan, failing) == expected);
      REQUIRE(scan_succeeds(plan, failing) == expected);
    }
  }
}

TEST_CASE("hand-over: a read asks those that stay, and leaves its value on both majorities") {
  const ReplicaPlan plan = plan_of(handing_over("ABC", "BCD"), "quorum");
  REQUIRE(names_of(plan.owner_ids()) == "BCDA");
  VersionSet set;
  set.write({}, {{{StorageId{{1}}, 1}, 1}, false, {}, "value"});
  ReadMerge merge(kKey, 4, plan.asking_order(), plan.quorum(), plan.majority);
  CHECK(names_at(plan, merge.to_ask()) == "BC");
  REQUIRE(merge.answered(0, ReadAnswer::received(kKey, set.encode())).ok());
  REQUIRE(merge.answered(1, ReadAnswer::none()).ok());
  CHECK(names_at(plan, merge.to_repair()) == "C");
  merge.repair_failed(1);
  CHECK(names_at(plan, merge.to_repair()) == "AD");
  const std::size_t first = GENERATE(2U, 3U), second = 5 - first;
  merge.repaired(first);
  CHECK(merge.step() == ReadMerge::Step::Repair);
  const bool is_stored = GENERATE(true, false);
  is_stored ? merge.repaired(second) : merge.repair_failed(second);
  CHECK(merge.step() == (is_stored ? ReadMerge::Step::Answer : ReadMerge::Step::Unavailable));
}

TEST_CASE("hand-over: a write at any goes to owners that stay") {
  CHECK(asked(plan_of(handing_over("ABC", "BCD"), "any")) == "BC");
  CHECK(asked(plan_of(handing_over("A", "B"), "any")).empty());
}

TEST_CASE("hand-over: a replica takes requests of the next epoch only for keys that do not move") {
  // A row for the layout of each request, and a column for that of the replica.
  const auto table = [](char leaver) {
    std::vector<Layout> layouts = {layout_of("ABCDE")};
    layouts.push_back(after(layouts.back(), membership::begin_leave, id(leaver)));
    for (const auto step :
         {membership::hand_over, membership::step_back, membership::hand_over, end_with_all})
      layouts.push_back(after(layouts.back(), step));
    std::string rows;
    for (const Layout& planned : layouts) {
      const ReplicaPlan plan = plan_of(planned, "quorum");
      for (const Layout& own : layouts) {
        const bool takes =
            same_owners(view_of(own), kKeyspace, kKey, plan.ring_digest, plan.owner_ids());
        CHECK(owns_span(view_of(own), kKeyspace, key_slot(), key_slot(), plan.ring_digest,
                        plan.owner_ids()) == takes);
        rows += takes ? 'x' : '.';
      }
      rows += ' ';
    }
    return rows;
  };
  CHECK(table('A') == "xx.... xx.... ..x... ...x.. ....x. .....x ");
  CHECK(table('E') == "xxx... xxx... xxxx.. ..xxx. ...xxx ....xx ");
}

TEST_CASE("missed change: only levels that rely on single owners heed it, and only for its slots") {
  const bool has_gained = GENERATE(true, false);
  Layout layout = layout_of("ABCD");
  membership::Missed& missed = layout.find(id(has_gained ? 'A' : 'D'))->missed;
  membership::SlotRanges& slots = has_gained ? missed.gained : missed.lost;
  const auto next = static_cast<Slot>(key_slot() + 1);
  slots.add(next, next);
  CHECK(asked(plan_of(layout, "all")) == "ABC");
  CHECK(plan_span(view_of(layout), kKeyspace, key_slot(), *parse_level("all"))->last == key_slot());
  slots.add(key_slot(), key_slot());
  CHECK(asked(plan_of(layout, "3")) == "refused");
  CHECK(asked(plan_of(layout, "quorum")) == "ABC");
  CHECK(asked(plan_of(layout, "one")) == (has_gained ? "BC" : "ABC"));
  CHECK(asked(plan_of(layout, "one", "BC")) == (has_gained ? "refused" : "A"));
  const Error refusal = plan_of(layout, "all").refusal.value_or(Error{});
  CHECK(refusal.code == ErrorCode::Unavailable);
  CHECK(refusal.message.find(has_gained ? "127.0.0.1" : "127.0.0.4") != std::string::npos);
}

}  // namespace
}  // namespace parley::replication
