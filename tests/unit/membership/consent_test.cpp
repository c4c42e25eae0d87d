#include "membership/consent/consent.h"

#include "tests/catch.h"
#include "tests/unit/membership/swim_bench.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

// As node 1 sees them, all up and of today's version.
View view_of(const std::vector<RingStatus>& statuses) {
  View view;
  view.self = id(1);
  std::uint8_t n = 0;
  for (const RingStatus status : statuses) {
    ++n;
    Member member;
    member.record.node = member.record.ring.node = id(n);
    member.record.version = NodeRecord::kFirstVersion;
    member.record.address = "127.0.0." + std::to_string(n);
    member.record.peer_port = 7401;
    member.record.ring.status = status;
    member.record.ring.slots = {n};
    view.members.push_back(std::move(member));
  }
  return view;
}

Endpoint at(int n) { return {"127.0.0." + std::to_string(n), 7401}; }

constexpr RingStatus kIn = RingStatus::Normal;
constexpr Instant kAsked{Duration(1s)};

}  // namespace

TEST_CASE("consent: nobody is advised to remove a node that rebuilds itself", "[membership]") {
  View view = view_of({kIn, kIn, kIn, kIn, kIn});
  view.members[3].record.serves = false;
  CHECK(who_must_consent(view, {}).error().message.find("fetch their data: 127.0.0.4") !=
        std::string::npos);
  view.members[2].liveness = Liveness::Dead;
  CHECK(who_must_consent(view, {}).error().message.ends_with("parley remove 127.0.0.3"));
  CHECK(*who_must_consent(view, {id(3)}) == std::vector{at(2), at(4), at(5)});
}

TEST_CASE("consent: all others that own keys are asked, but for those that are lost",
          "[membership]") {
  View view = view_of({kIn, kIn, kIn, kIn});
  CHECK(*who_must_consent(view, {}) == std::vector{at(2), at(3), at(4)});
  CHECK(*who_must_consent(view, {id(3)}) == std::vector{at(2), at(4)});

  view.members[2].liveness = Liveness::Dead;
  const auto absent = who_must_consent(view, {});
  REQUIRE_FALSE(absent.ok());
  CHECK(absent.error().message.find("parley remove 127.0.0.3") != std::string::npos);
  CHECK(who_must_consent(view, {id(3)}).ok());
  CHECK_FALSE(who_must_consent(view, {id(4)}).ok());
  view.members[3].liveness = Liveness::Dead;  // two of four: nobody may remove those
  CHECK(who_must_consent(view, {}).error().message.ends_with(
      "127.0.0.3 127.0.0.4. Start them, or repair the link: they may still be serving"));
  view.members[3].liveness = Liveness::Alive;

  view.members[1].record.version = 1;  // of the first release
  CHECK_FALSE(who_must_consent(view, {id(3)}).ok());
  CHECK(who_must_consent(view, {id(2), id(3)}).ok());
}

TEST_CASE("consent: nobody is asked while another node changes its place", "[membership]") {
  for (const RingStatus status : {RingStatus::Joining, RingStatus::Leaving}) {
    const auto asked = who_must_consent(view_of({kIn, kIn, status}), {});
    REQUIRE_FALSE(asked.ok());
    CHECK(asked.error().code == ErrorCode::NotReady);
    CHECK(asked.error().message.find("127.0.0.3") != std::string::npos);
  }
}

TEST_CASE("consent: a member objects while another node changes, or the lost one is up",
          "[membership]") {
  struct Row {
    std::vector<RingStatus> statuses;
    int down;  // 0: none
    JoinGrant grant;
    std::optional<JoinGrantReply> says;
  };
  JoinGrant join, leave, removal;
  join.node = id(9);
  leave.node = id(3);
  leave.leaves = true;
  removal = leave;
  removal.removes = true;
  const auto verdict = [](GrantVerdict says, NodeId first = {}) {
    return JoinGrantReply{says, first};
  };
  const std::vector<Row> rows = {
      {{kIn, kIn, kIn}, 0, join, {}},
      {{kIn, kIn, kIn}, 2, join, verdict(GrantVerdict::Wait, id(2))},
      {{kIn, kIn, RingStatus::Joining}, 0, join, verdict(GrantVerdict::Wait, id(3))},
      {{kIn, kIn, kIn}, 0, leave, {}},
      {{kIn, RingStatus::Leaving, kIn}, 0, leave, verdict(GrantVerdict::Wait, id(2))},
      {{kIn, kIn, kIn}, 0, removal, verdict(GrantVerdict::IsUp)},
      {{kIn, kIn, kIn}, 3, removal, {}},
      {{kIn, kIn, RingStatus::Removed}, 3, removal, verdict(GrantVerdict::StaleRing)},
  };
  for (const Row& row : rows) {
    View view = view_of(row.statuses);
    if (row.down > 0)
      view.members[static_cast<std::size_t>(row.down - 1)].liveness = Liveness::Dead;
    std::map<NodeId, NodeRecord> nodes;
    for (const Member& member : view.members) nodes[member.record.node] = member.record;
    CHECK(objection_to(row.grant, nodes, &view) == row.says);
  }
}

TEST_CASE("consent: it takes all of them, and in time", "[membership]") {
  const auto say = [](GrantVerdict verdict) { return JoinGrantReply{verdict, {}}; };
  Consents all(2, kAsked, 3s);
  all.heard(at(2), say(GrantVerdict::Granted));
  CHECK_FALSE(all.complete());
  all.heard(at(3), say(GrantVerdict::Granted));
  CHECK(all.complete());
  CHECK(all.outcome(kAsked + 1s).ok());
  CHECK(all.outcome(kAsked + 2s).error().code == ErrorCode::Unavailable);

  const std::vector<std::pair<Result<JoinGrantReply>, ErrorCode>> refusals = {
      {say(GrantVerdict::IsUp), ErrorCode::Refused},
      {say(GrantVerdict::Wait), ErrorCode::NotReady},
      {Error{ErrorCode::Unavailable, "no answer"}, ErrorCode::Unavailable}};
  for (const auto& [answer, code] : refusals) {
    Consents some(2, kAsked, 3s);
    some.heard(at(2), answer);
    some.heard(at(3),
               code == ErrorCode::Refused ? refusals.back().first : say(GrantVerdict::Granted));
    REQUIRE_FALSE(some.outcome(kAsked).ok());
    CHECK(some.outcome(kAsked).error().code == code);
  }
}

}  // namespace parley::membership
