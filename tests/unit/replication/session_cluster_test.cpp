// Reads with the tokens of a session.
#include "tests/unit/replication/session_cluster.h"

namespace parley::replication::test::session_test {
namespace {

TEST_CASE("session: a read asks owners until one is fresh enough, and repairs the stale ones") {
  Session s(GENERATE(false, true));
  const auto token = strictly({s.fresh_only_at(s.b)});
  const int calls = s.calls_of_all();
  CHECK(s.read(s.b, token) == "new from 1");
  CHECK(s.read(s.a, nullptr) == "old from 1");
  CHECK(s.calls_of_all() == calls);
  CHECK(s.read(s.c, token) == "new from 3");
  CHECK(s.read(s.other, token) == "new from 2");
  s.repairs.clear();
  CHECK(s.read(s.a, token) == "new from 2");
  REQUIRE(s.repairs.size() == 1);
  s.hold(s.a, "k", s.repairs.at(s.a));
  CHECK(s.read(s.a, token) == "new from 1");
  CHECK(s.has_counted(s.a, "first", 1));
  CHECK(s.has_counted(s.a, "more", 1));
}

TEST_CASE_METHOD(Session, "session: the merge of several owners satisfies several tokens") {
  const Bytes first = put_only_at(a, "x"), second = put_only_at(c, "y");
  CHECK(read(a, strictly({first, second})) == "x y from 3");
  CHECK(read(c, strictly({last.context})) == "x y from 2");
}

TEST_CASE_METHOD(Session, "session: a write beside an unseen sibling is found by its own dot") {
  const Bytes old = put(a, "k", "old", "all").context;
  put_only_at(a, "theirs", old);
  CHECK(read(b, strictly({put_only_at(a, "mine", old)})) == "mine theirs from 2");
  CHECK(read(a, strictly({""})) == "mine theirs from 1");
}

TEST_CASE_METHOD(Session, "session: a majority holds what the tokens have brought (quorum)") {
  const auto token = strictly({fresh_only_at(c)});
  REQUIRE(read(a, nullptr, "quorum") == "old from 2");
  CHECK(read(a, token, "quorum") == "new from 3");
  down(c);
  CHECK(read(b, nullptr, "quorum") == "new from 2");
}

TEST_CASE("session: with the fresh owner out of reach a read is refused soon, or marked") {
  Session s(GENERATE(false, true));
  const std::string level = GENERATE("one", "quorum", "any");
  const std::string trouble = GENERATE("down", "silent", "overloaded", "another ring");
  s.scope = GENERATE(ReadScope::Level, ReadScope::AllLive);
  CAPTURE(level, trouble, s.scope);
  const Bytes token = s.fresh_only_at(s.c);
  if (trouble == "down") s.down(s.c);
  if (trouble == "silent") s.nodes[s.c].host->pause();
  if (trouble == "overloaded" || trouble == "another ring") {
    s.refuse(s.c, Verb::ReadCopy,
             trouble == "overloaded" ? ErrorCode::Overloaded : ErrorCode::WrongRing);
    s.refuse(s.c, Verb::FindHints, ErrorCode::Overloaded);
  }
  REQUIRE(s.read(s.a, strictly({token}), level) == "unavailable");
  check_mentions(s.last.error->message, {"1 of 3 cannot be reached", "--or one"});
  check_mentions(s.last.error->message, {s.address(s.c).c_str()});
  CHECK(s.last.error->message.find("majority") == std::string::npos);
  CHECK(s.took < (trouble == "down" ? 50ms : 1700ms));
  CHECK(s.read(s.a, or_marked({token}), level).ends_with(", partial"));
  CHECK(s.last.values.at(0).value == "old");
  CHECK(s.has_counted(s.a, "refused", 1));
  CHECK(s.has_counted(s.a, "degraded", 1));
}

TEST_CASE_METHOD(Session, "session: a read waits for a slow owner rather than being refused") {
  const auto token = strictly({fresh_only_at(c)});
  nodes[c].host->pause();
  runtime::Timer resume(nodes[a].host->loop());
  resume.after(700ms, [this] { nodes[c].host->resume(); });
  CHECK(read(a, token) == "new from 3");
}

TEST_CASE_METHOD(Session, "session: a silent owner does not keep a read from the fresh one") {
  scope = GENERATE(ReadScope::Level, ReadScope::AllLive);
  const auto token = strictly({fresh_only_at(c)});
  nodes[b].host->pause();
  CHECK(read(a, token) == "new from 3");
  if (scope == ReadScope::Level) CHECK(took < 100ms);
}

TEST_CASE("session: a purged token is marked and never refused, also once the key is rewritten") {
  const bool last_writer = GENERATE(false, true);
  Session s(last_writer);
  WriteRequest del = s.request("k", "", "all");
  del.value.reset();
  del.context = s.put(s.a, "k", "v", "all").context;
  const auto token = strictly({s.write(s.a, del).context});
  CHECK(s.read(s.b, token) == "from 1");
  s.erase_everywhere();
  CHECK(s.read(s.b, token) == "from 3, marked");
  REQUIRE(outcome_text(s.put(s.a, "k", "again", "all")) == "ok");
  CHECK(s.read(s.b, token) == (last_writer ? "again from 1" : "again from 3, marked"));
  CHECK(s.read(s.c, strictly({s.last.context})) == "again from 1");
}

TEST_CASE_METHOD(Session, "session: a damaged record causes a mark and no refusal (purged key)") {
  const std::string level = GENERATE("one", "quorum", "any");
  const std::size_t reader = std::vector{a, c, other}.at(GENERATE(0U, 1U, 2U));
  CAPTURE(level, reader);
  const auto token = strictly({put(a, "k", "v", "all").context});
  erase_everywhere();
  damage(c, "k");
  CHECK(read(reader, token, level) == "from 3, partial");
  nodes[b].host->pause();
  if (level == "quorum") return;
  REQUIRE(read(reader, token, level) == "unavailable");
  check_mentions(last.error->message, {"1 of 3 cannot be reached", address(b).c_str()});
}

TEST_CASE_METHOD(Session, "session: a state that reaches an owner during the search is not gone") {
  const std::string level = GENERATE("one", "quorum", "any");
  VersionSet set;
  set.write({}, {{{StorageId{{1}}, 1}, 1}, false, {}, "late"});
  hold(c, "k", set.encode());
  ReadRequest wanted{keyspace(), "k", *parse_level(level), {}};
  wanted.at_least = strictly({get(c, "k", "one").context});
  erase_everywhere();
  delay(other, Verb::FindHints, 100ms);
  wanted.deadline = world.now() + 2s;
  // An owner that has answered once causes no refusal if it is too slow the second time.
  const bool is_slow = GENERATE(false, true);
  const auto reply = wait<ReadReply>([&](auto done) {
    coordinator(a).read(wanted, done);
    world.run_for(50ms);
    hold(c, "k", set.encode());
    if (is_slow) delay(c, Verb::ReadCopy, 5s);
  });
  CHECK((!reply.error && reply.found == !is_slow && reply.is_partial == is_slow));
}

TEST_CASE_METHOD(Session, "session: a read waits for a write that is not yet on disk (memory)") {
  const std::size_t reader = std::vector{a, b, other}.at(GENERATE(0U, 1U, 2U));
  for (const std::size_t owner : {a, b, c}) {
    kill(owner);
    nodes[owner].store->settings().batch_time = [] { return Duration(30ms); };
    nodes[owner].store->reopen();
    start(owner);
  }
  world.run_for(1s);
  WriteRequest put = request("k", "v", "one");
  put.durability = storage::Durability::Memory;
  const WriteReply written = write(a, put);
  REQUIRE(outcome_text(written) == "ok");
  read(reader, strictly({written.context}));
  CHECK((!last.error && last.found && !last.is_degraded));
}

TEST_CASE("session: a write in a hint is read at any, and keeps other reads partial") {
  Session s(GENERATE(false, true));
  const Bytes old = s.put(s.a, "k", "old", "all").context;
  WriteReply hinted;
  s.alone(s.other, [&] { hinted = s.put(s.other, "k", "new", "any", old); });
  const auto token = strictly({hinted.context});
  CHECK(s.read(s.a, token, "any") == "new from 3");
  CHECK(s.read(s.a, token) == "old from 3, partial");
  s.down(s.other);
  CHECK(s.read(s.a, token, "any") == "old from 3, partial");
}

TEST_CASE_METHOD(Session, "session: a cut token still finds the write that it was read from") {
  VersionVector seen;
  for (std::uint64_t epoch = 1; epoch < 200; ++epoch) seen.add({{StorageId{{9}}, epoch}, 1});
  VersionSet set;
  set.write(seen, {{{StorageId{{1}}, 1}, 1}, false, {}, "old"});
  for (const std::size_t owner : {a, b, c}) hold(owner, "k", set.encode());
  put_only_at(b, "new", get(b, "k", "one").context);
  const Bytes token = get(b, "k", "one").context;
  REQUIRE(token.size() < 200 * 32);
  CHECK(read(a, strictly({token})) == "new from 2");
}

TEST_CASE_METHOD(Session, "session: a bad token is refused before any replica is asked") {
  const Bytes good = put(a, "k", "v", "all").context, foreign = put(a, "j", "v", "all").context;
  Tokens tokens = {good, foreign};
  std::string code = "bad_context";
  SECTION("of another key") {}
  SECTION("too many") { std::tie(tokens, code) = std::pair(Tokens(5, good), "invalid_argument"); }
  SECTION("of a keyspace that was truncated") {
    tokens = {good};
    base.keyspaces[0].id = {{42}};
    publish();
  }
  const int calls = calls_of_all();
  for (const std::size_t at : {a, other}) {
    CHECK(read(at, or_marked(tokens)) == code);
    CHECK(run(at, {"ADD", "1"}, or_marked(tokens)).starts_with("not_written"));
    WriteRequest wanted = request("k", "w", "one");
    wanted.at_least = or_marked(tokens);
    CHECK(to_text(write(at, wanted).error.value().code) == code);
  }
  CHECK(calls_of_all() == calls);
}

TEST_CASE_METHOD(Session, "session: a serial key is never refused for its tokens") {
  REQUIRE(run(a, {"INCR"}) == "1");
  const auto lost = strictly({applied.context});
  erase_everywhere();
  REQUIRE(run(b, {"INCR"}) == "1");
  const auto token = strictly({applied.context, lost->tokens[0]});
  down(c);
  CHECK(run(a, {"INCR"}, token) == "2");
  for (const char* level : {"one", "quorum", "serial"}) {
    CHECK(read(a, token, level).starts_with("2 from"));
    CHECK_FALSE(last.is_degraded);
  }
}

TEST_CASE("session: in a hand-over, earlier and later owners are asked") {
  namespace lettered = membership::lettered;
  InSession<Cluster> s(std::size_t{6});
  membership::Layout layout = *s.base.layout;
  const auto earlier = s.owners("k");
  const std::size_t fresh = earlier[2];
  const Bytes token = s.fresh_only_at(fresh);
  layout = lettered::after(layout, membership::alter_keyspace, "default",
                           membership::KeyspaceSettings{1});
  membership::set_layout(s.base, lettered::after(layout, membership::hand_over));
  s.publish();
  REQUIRE(membership::hands_over(s.base));
  CHECK(s.read(earlier[0], strictly({token})) == "new from 3");
}

TEST_CASE("session: a local level asks other centres only after a miss, the nearest first") {
  const std::string level = GENERATE("one", "local_quorum");
  InSession<WanCluster> s(std::vector<std::uint32_t>{3, 1, 1});
  const std::size_t west = s.owners_in(s.kWest)[0], north = s.owners_in(s.kNorth)[0];
  for (std::size_t i = 0; i < 3; ++i) {
    s.world.rules(s.address(i), s.address(north)) = {10ms, 10ms};
    s.world.rules(s.address(north), s.address(i)) = {10ms, 10ms};
  }
  for (int i = 0; i < 20; ++i) s.get(0, "k", "all");
  const Bytes old = s.put(0, "k", "old", "all").context;
  CHECK(s.read(0, strictly({old}), level) == (level == "one" ? "old from 1" : "old from 2"));
  CHECK(s.took < 10ms);
  SECTION("the near centre has it") {
    CHECK(s.read(0, strictly({s.put_only_at(north, "new", old)}), level) == "new from 4");
    CHECK(s.took < s.kRoundTrip);
  }
  SECTION("the far centre has it") {
    CHECK(s.read(0, strictly({s.put_only_at(west, "new", old)}), level) == "new from 5");
  }
  SECTION("that centre is cut off") {
    const Bytes token = s.put_only_at(west, "new", old);
    s.cut_off(s.kWest);
    CHECK(s.read(0, strictly({token}), level) == "unavailable");
    CHECK(s.read(0, or_marked({token}), level) == "old from 5, partial");
  }
}

}  // namespace
}  // namespace parley::replication::test::session_test
