// Which owners count for each level. East has the members ABC, west DEF, and north GHI.
#include "replication/dc_plan.h"
#include "replication/dc_levels.h"
#include "replication/read/read_merge.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test {
namespace {

using namespace membership::lettered;
using membership::Layout;

Layout three_dcs(const std::vector<std::uint32_t>& factors, ring::DcSet homes = kEastHome) {
  Layout layout = layout_of("ABCDEFGHI", "");
  split_into_dcs(layout, 3, factors, homes);
  return layout;
}

Result<ReplicaPlan> plan_at(const Layout& layout, char self, const std::string& level,
                            const std::string& down = "") {
  membership::View view = view_of(layout, down, self);
  view.dcs = layout.dcs;
  view.self_dc = view.dc_of(view.self);
  return plan_replicas(view, kKeyspace, kKey, *parse_level(level));
}

// Those that a read asks first, or the refusal.
std::string first_asked(const Result<ReplicaPlan>& plan) {
  if (const auto error = plan ? plan->refusal : plan.error()) return error->message;
  ReadMerge merge(kKey, plan->owners.size(), plan->asking_order(), plan->quorum(), plan->majority);
  std::string names;
  for (const std::size_t i : merge.to_ask()) names += name_of(plan->owners[i].node);
  return names;
}

TEST_CASE("centres: each level asks its own owners (one home)", "[dc]") {
  struct Row {
    char self;
    const char *level, *down, *asked;
    bool is_majority, implies_quorum;
  };
  const Layout layout = three_dcs({3, 3, 0});
  for (const Row& row : std::vector<Row>{{'B', "quorum", "DEF", "BA", true, true},
                                         {'E', "quorum", "", "AB", true, true},
                                         {'G', "serial", "A", "BC", true, true},
                                         {'B', "local_quorum", "", "BA", true, true},
                                         {'E', "local_quorum", "ABCD", "EF", true, false},
                                         {'E', "each_quorum", "A", "EDBC", true, true},
                                         {'E', "3", "ABC", "EDF", true, false},
                                         {'B', "2", "", "BA", true, true},
                                         {'E', "one", "", "E", false, false},
                                         {'G', "one", "ABC", "D", false, false},
                                         {'E', "all", "", "EDFABC", true, true}}) {
    CAPTURE(row.self, row.level, row.down);
    const auto plan = plan_at(layout, row.self, row.level, row.down);
    CHECK(first_asked(plan) == row.asked);
    CHECK(plan->is_majority() == row.is_majority);
    CHECK(plan->implies_quorum() == row.implies_quorum);
  }
}

TEST_CASE("centres: `one` and `any` stay local while a local owner is up", "[dc]") {
  const Layout layout = three_dcs({3, 1, 0});
  CHECK(plan_at(layout, 'E', "one")->asking_order().size() == 1);
  CHECK_FALSE(plan_at(layout, 'E', "one")->is_majority());
  CHECK(first_asked(plan_at(layout, 'E', "one", "D")) == "A");
  CHECK(plan_at(layout, 'E', "any", "D")->stand_in.value().node == id('F'));
  CHECK_FALSE(plan_at(layout, 'E', "any", "DF")->stand_in);
}

TEST_CASE("centres: counted_dcs agrees with the plan (each level, centre and local loss)", "[dc]") {
  const Layout layout = three_dcs({3, 2, 0});
  for (const char* level : {"any", "one", "2", "local_quorum", "quorum", "each_quorum", "all"}) {
    for (const char self : {'A', 'F', 'G'}) {
      if (self == 'G' && is_local_level(*parse_level(level))) continue;
      for (const std::string down : {"", "D", "DE"}) {
        CAPTURE(level, self, down);
        const auto plan = plan_at(layout, self, level, down);
        REQUIRE(plan.ok());
        ring::DcSet counted;
        for (const PlannedOwner& owner : plan->owners) {
          if (owner.counts) counted.add(owner.dc);
        }
        const auto at = static_cast<ring::DcId>((self - 'A') / 3);
        CHECK((counted == counted_dcs(plan->level, layout.keyspaces[0].dcs, at,
                                      ring::Factors::only(1, down.size()))));
      }
    }
  }
}

TEST_CASE("centres: three homes need majorities in two (every set of owners)", "[dc]") {
  const Layout layout = three_dcs({3, 2, 3}, kThreeHomes);
  const Quorum quorum = plan_at(layout, 'A', "quorum")->quorum();
  const Quorum each = plan_at(layout, 'A', "each_quorum")->quorum();
  for (Quorum::Mask have = 0; have < 256; ++have) {
    ring::Factors up;
    int majorities = 0;
    ring::DcId dc = 0;
    for (const Quorum::Mask there : {0b111U, 0b11000U, 0b11100000U}) {
      up.set(dc++, Quorum::count(have & there));
      if (Quorum::count(have & there) >= 2) ++majorities;
    }
    REQUIRE(quorum.is_met(have) == (majorities >= 2));
    REQUIRE(each.is_met(have) == (majorities == 3));
    REQUIRE(is_level_met({}, layout.keyspaces[0].dcs, 0, up) == (majorities >= 2));
  }
  CHECK(first_asked(plan_at(layout, 'H', "quorum")) == "HGAB");
  CHECK(first_asked(plan_at(layout, 'H', "quorum", "ABC")) == "HGDE");
  CHECK_FALSE(plan_at(layout, 'A', "local_quorum")->implies_quorum());
}

TEST_CASE("centres: a refusal names the centre and the cure", "[dc]") {
  const Layout layout = three_dcs({3, 2, 0});
  check_mentions(first_asked(plan_at(layout, 'D', "quorum", "AB")),
                 {"too few in east (1 of 3)", "at local_quorum"});
  check_mentions(first_asked(plan_at(layout, 'A', "each_quorum", "BDE")),
                 {"too few in west (0 of 2):"});
  check_mentions(first_asked(plan_at(layout, 'D', "local_quorum", "E")),
                 {"west (1 of 2)", "another centre"});
  check_mentions(first_asked(plan_at(layout, 'D', "3")), {"1..2", "west"});
  for (const char* level : {"local_quorum", "1"}) {
    check_mentions(first_asked(plan_at(layout, 'G', level)),
                   {"north has no replicas", "a node in east or west"});
  }
}

TEST_CASE("centres: one that fills serves no local level, and quorum does not need it", "[dc]") {
  const Layout copying = after(three_dcs({3, 0, 0}), membership::alter_keyspace, "default",
                               membership::KeyspaceSettings{.factors = {{"east", 3}, {"west", 3}}});
  const Layout handing = after(copying, membership::hand_over);
  for (const Layout& layout : {copying, handing}) {
    check_mentions(first_asked(plan_at(layout, 'D', "local_quorum")),
                   {"west is still being filled"});
    check_mentions(first_asked(plan_at(layout, 'D', "one")), {"A"});
    for (const char* level : {"quorum", "local_quorum", "2", "one", "any"}) {
      const auto plan = plan_at(layout, 'A', level, "BDEF");
      CHECK_FALSE((plan->refusal || plan->hand_over || plan->crosses_wan()));
    }
  }
  CHECK(first_asked(plan_at(handing, 'A', "each_quorum")) == "ABDE");
  CHECK(first_asked(plan_at(after(handing, end_with_all), 'D', "local_quorum")) == "DE");
}

TEST_CASE("centres: quorum counts both homes, and neither is sole (the home moves)", "[dc]") {
  const Layout layout = after(after(three_dcs({3, 3, 0}), membership::alter_keyspace, "default",
                                    membership::KeyspaceSettings{.homes = {"west"}}),
                              membership::hand_over);
  CHECK(first_asked(plan_at(layout, 'A', "quorum")) == "ABDE");
  for (const char self : {'A', 'D'}) {
    const auto plan = plan_at(layout, self, "local_quorum");
    CHECK_FALSE((plan->refusal || plan->implies_quorum() || plan->crosses_wan()));
  }
}

TEST_CASE("centres: a change that a remote member has missed refuses no number", "[dc]") {
  Layout layout = three_dcs({3, 3, 0});
  layout.members[3].missed.gained.add(key_slot(), key_slot());
  CHECK(first_asked(plan_at(layout, 'A', "3")) == "ABC");
  CHECK(plan_at(layout, 'A', "all")->refusal);
  CHECK(plan_at(layout, 'E', "3")->refusal);
  CHECK(first_asked(plan_at(layout, 'D', "one", "EF")) == "A");
}

}  // namespace
}  // namespace parley::replication::test
