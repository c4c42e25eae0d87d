// Which gets share a question, and the bytes of that question.
#include "replication/read/read_grouping.h"

#include "replication/replica/confirm_codec.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::read_grouping_test {

using namespace membership::lettered;
using Way = ReadGrouping::Way;

// The name of the owner that confirms a get at `self`, or '-' if the get goes alone.
char confirmer_at(const membership::Layout& layout, char self, const std::string& level,
                  const std::string& down = "") {
  membership::View view = view_of(layout, down, self);
  view.dcs = layout.dcs;
  view.self_dc = view.dc_of(view.self);
  const ReplicaPlan plan = *plan_read(view, kKeyspace, kKey, *parse_level(level));
  if (!ReadGrouping::allows(plan)) return '-';
  const auto place = ReadGrouping::confirmer(plan, plan.asking_order());
  return place ? name_of(plan.owners[*place].node) : '-';
}

struct Turns {
  Way choose(const std::string& level = "quorum") {
    return grouping.choose({kKeyspace, kKey, *parse_level(level), now + 2s}, 30ms, now);
  }

  ReadGrouping grouping;
  Instant now = Instant{} + 1h;
};

TEST_CASE("read grouping: the first get of each turn goes alone") {
  Turns turns;
  for (const char* level : {"any", "one", "all", "serial"})
    CHECK(turns.choose(level) == Way::Alone);
  CHECK(turns.choose() == Way::First);
  for (const char* level : {"quorum", "local_quorum", "2"})
    CHECK(turns.choose(level) == Way::Group);
  turns.grouping.end_turn();
  CHECK(turns.choose() == Way::First);
}

TEST_CASE("read grouping: this owner and one more must meet the level") {
  const auto layout = layout_of("ABCD");
  CHECK(confirmer_at(layout, 'A', "quorum") == 'B');
  CHECK(confirmer_at(layout, 'C', "2") == 'A');
  CHECK(confirmer_at(layout, 'A', "quorum", "B") == 'C');
  CHECK(confirmer_at(layout, 'A', "quorum", "BC") == '-');
  CHECK(confirmer_at(layout, 'D', "quorum") == '-');
  CHECK(confirmer_at(layout, 'A', "1") == '-');
  CHECK(confirmer_at(layout, 'A', "3") == '-');
}

TEST_CASE("read grouping: in a hand-over the two must be a majority of both groups") {
  const auto layout = handing_over("ABC", "BCD");
  CHECK(confirmer_at(layout, 'B', "quorum") == 'C');
  CHECK(confirmer_at(layout, 'A', "quorum") == '-');
  CHECK(confirmer_at(layout, 'D', "quorum") == '-');
  CHECK(confirmer_at(layout, 'B', "quorum", "C") == '-');
}

TEST_CASE("read grouping: a get that crosses the WAN goes alone") {
  auto layout = layout_of("ABCDEF", "");
  test::split_into_dcs(layout, 3, {3, 3}, test::kEastHome);
  CHECK(has("BC", confirmer_at(layout, 'A', "quorum")));
  CHECK(has("EF", confirmer_at(layout, 'D', "local_quorum")));
  CHECK(confirmer_at(layout, 'D', "quorum") == '-');
  layout = layout_of("ABCDEFGHI", "");
  test::split_into_dcs(layout, 3, {1, 1, 1}, test::kThreeHomes);
  for (const char self : std::string("ABC")) CHECK(confirmer_at(layout, self, "quorum") == '-');
}

TEST_CASE("read grouping: it pauses for a second if it does not pay") {
  // Of each ten gets that are tried.
  const auto [grouped, missed, pauses] = GENERATE(table<int, int, bool>(
      {{10, 0, false}, {10, 1, false}, {10, 3, true}, {2, 0, false}, {0, 0, true}}));
  Turns turns;
  REQUIRE(turns.choose() == Way::First);
  for (int i = 0; i < 10'000 && turns.choose() == Way::Group; ++i) {
    i % 10 < grouped ? turns.grouping.grouped() : turns.grouping.declined(turns.now);
    if (i % 10 < missed) turns.grouping.missed(turns.now);
  }
  turns.now += 999ms;
  CHECK((turns.choose() == Way::Alone) == pauses);
  turns.now += 1ms;
  CHECK(turns.choose() == Way::Group);
}

TEST_CASE("confirm codec: the messages keep their bytes", "[golden]") {
  const std::string request =
      "07000000000000000000000000000000"
      "02000000"
      "010000006b0807060504030201"
      "0200000061620000000000000000";
  const std::string reply = "07000000000000000800000000000000020000000100";
  CHECK(to_hex(encode_confirm_request({kKeyspace, {{"k", 0x0102030405060708}, {"ab", 0}}})) ==
        request);
  CHECK(to_hex(encode_confirm_reply({{true, false}, {7ns, 8ns}})) == reply);
  CHECK(to_hex(encode_confirm_request(*decode_confirm_request(*from_hex(request)))) == request);
  CHECK(to_hex(encode_confirm_reply(*decode_confirm_reply(*from_hex(reply)))) == reply);
}

TEST_CASE("confirm codec: malformed messages are refused") {
  const auto request_of = [](std::size_t count, const Bytes& key = "k") {
    return encode_confirm_request({kKeyspace, std::vector<ConfirmRequest::Copy>(count, {key, 1})});
  };
  const auto reply_of = [](std::size_t count) {
    return encode_confirm_reply({std::vector(count, true)});
  };
  CHECK(decode_confirm_request(request_of(kMaxConfirmKeys)).ok());
  CHECK(decode_confirm_reply(reply_of(kMaxConfirmKeys)).ok());
  const Bytes request = request_of(2), reply = reply_of(2);
  for (const Bytes& bad :
       {request_of(0), request_of(kMaxConfirmKeys + 1), request_of(1, ""), request + "x"})
    CHECK_FALSE(decode_confirm_request(bad).ok());
  for (const Bytes& bad :
       {reply_of(kMaxConfirmKeys + 1), reply + "x", reply.substr(0, reply.size() - 1) + "\2"})
    CHECK_FALSE(decode_confirm_reply(bad).ok());
  for (std::size_t size = 0; size < request.size(); ++size)
    CHECK_FALSE(decode_confirm_request(request.substr(0, size)).ok());
  for (std::size_t size = 0; size < reply.size(); ++size)
    CHECK_FALSE(decode_confirm_reply(reply.substr(0, size)).ok());
}

}  // namespace parley::replication::read_grouping_test
