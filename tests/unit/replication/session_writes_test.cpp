// Writes with the tokens of a session.
#include "tests/unit/replication/session_cluster.h"

namespace parley::replication::test::session_test {
namespace {

TEST_CASE("session: only where the last writer wins does a write follow the tokens") {
  const bool last_writer = GENERATE(false, true);
  Session s(last_writer);
  s.nodes[s.b].host->loop().set_wall_skew(1s);
  const Bytes token = s.put_only_at(s.b, "first");
  WriteRequest second = s.request("k", "second", "one");
  second.at_least = strictly({token});
  s.dead = {s.b};
  s.publish();
  REQUIRE(outcome_text(s.write(GENERATE(true, false) ? s.a : s.other, second)) == "ok");
  s.dead.clear();
  s.publish();
  CHECK(s.read(s.a, nullptr, "all") == (last_writer ? "second from 3" : "first second from 3"));
}

TEST_CASE("session: a repeat that carries its own token is applied once (last writer)") {
  Session s(true);
  const std::size_t at = GENERATE(true, false) ? s.a : s.other;
  WriteRequest wanted = s.request("k", "v", "all");
  wanted.op = OpId{{7}};
  const WriteReply first = s.write(at, wanted);
  REQUIRE(outcome_text(first) == "ok");
  wanted.at_least = strictly({first.context});
  CHECK(s.write(at, wanted).version == first.version);
}

TEST_CASE_METHOD(Session, "session: an update of a CRDT builds on what the session has seen") {
  const std::size_t at = GENERATE(true, false) ? a : other;
  SECTION("a counter") {
    alone(c, [&] { REQUIRE(run(c, {"ADD", "5"}) == "5"); });
    const auto token = strictly({applied.context});
    CHECK(run(at, {"TOTAL"}) == "0");
    CHECK(run(at, {"TOTAL"}, token) == "5");
    CHECK(read(a, strictly({applied.context})) == "5 from 3");
    CHECK(run(at, {"ADD", "1"}, token) == "6");
  }
  SECTION("a set") {
    alone(c, [&] { REQUIRE(run(c, {"ADDMEMBER", "tea"}) == "1"); });
    const auto token = strictly({applied.context});
    REQUIRE(run(at, {"REMOVEMEMBER", "tea"}) == "0");
    CHECK(run(at, {"REMOVEMEMBER", "tea"}, token) == "1");
    world.run_for(100ms);
    CHECK(run(c, {"REMOVEMEMBER", "tea"}) == "0");
  }
  SECTION("the fresh owner is down") {
    alone(c, [&] { REQUIRE(run(c, {"ADD", "5"}) == "5"); });
    const Bytes token = applied.context;
    down(c);
    check_mentions(run(at, {"ADD", "1"}, strictly({token})), {"not_written", "--or one"});
    CHECK(run(at, {"TOTAL"}, or_marked({token})) == "0, partial");
    CHECK(run(at, {"ADD", "2"}, or_marked({token})) == "2, partial");
  }
}

TEST_CASE_METHOD(Session, "session: a write that changes nothing tells what it has looked at") {
  const std::size_t at = GENERATE(true, false) ? a : other;
  REQUIRE(run(a, {"ADDMEMBER", "tea"}) == "1");
  world.run_for(100ms);
  const Bytes earlier = applied.context;
  const auto tokens = strictly({GENERATE(false, true) ? earlier : Bytes()});
  WriteRequest del = request("k", "", "quorum");
  del.value.reset();
  del.context = earlier;
  const auto write_without_c = [&] {
    dead = {c};
    publish();
    REQUIRE(outcome_text(write(a, del)) == "ok");
    dead.clear();
    publish();
  };
  Bytes told;
  SECTION("the key is deleted") {
    write_without_c();
    REQUIRE(run(at, {"REMOVEMEMBER", "tea"}) == "0");
    CHECK(applied.context.empty());
    REQUIRE(run(at, {"REMOVEMEMBER", "tea"}, tokens) == "0");
    told = applied.context;
  }
  SECTION("the command replies with an error") {
    del.value = "text";
    write_without_c();
    run(at, {"REMOVEMEMBER", "tea"}, tokens);
    REQUIRE(applied.replies.at(0).kind == CommandReply::Kind::Error);
    told = applied.context;
  }
  SECTION("a touch finds nothing") {
    write_without_c();
    WriteRequest touch = request("k", "", "one");
    touch.value.reset();
    touch.touch = Touch::Yes;
    CHECK(write(at, touch).context.empty());
    touch.at_least = tokens;
    told = write(at, touch).context;
  }
  CHECK(read(c, strictly({earlier})).ends_with("from 1"));
  CHECK(read(c, strictly({told})).ends_with("from 2"));
}

TEST_CASE_METHOD(Session, "session: an update passes over an owner that takes no copy") {
  alone(c, [&] { REQUIRE(run(c, {"ADD", "5"}) == "5"); });
  refuse(a, Verb::StoreCopy, ErrorCode::Overloaded);
  CHECK(run(other, {"ADD", "1"}, strictly({applied.context})) == "6");
}

TEST_CASE_METHOD(Session, "session: a touch finds the value that the session has written") {
  const std::size_t at = GENERATE(true, false) ? a : other;
  const Bytes token = fresh_only_at(c);
  WriteRequest touch = request("k", "", "one");
  touch.value.reset();
  touch.touch = Touch::AndGet;
  touch.expiry = {Expiry::Kind::After, 600'000};
  touch.at_least = strictly({token});
  SECTION("it is within reach") { CHECK(write(at, touch).touched.value().value == "new"); }
  SECTION("it is not") {
    down(c);
    check_mentions(outcome_text(write(at, touch)), {"not_written", "--or one"});
    touch.at_least = or_marked({token});
    const WriteReply marked = write(at, touch);
    CHECK(marked.touched.value().value + mark_of(marked) == "old, partial");
  }
}

}  // namespace
}  // namespace parley::replication::test::session_test
