// Requests with the tokens of a session, in virtual time. No hint is delivered and no repair runs
// here, so a copy stays as stale as a test has left it.
#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test::session_test {
namespace {

using runtime::Verb;
using Tokens = std::vector<Bytes>;

AtLeastPtr strictly(Tokens tokens) { return std::make_shared<AtLeast>(AtLeast{std::move(tokens)}); }
AtLeastPtr or_marked(Tokens tokens) {
  return std::make_shared<AtLeast>(AtLeast{std::move(tokens), true});
}

std::string mark_of(const auto& reply) {
  return reply.is_partial ? ", partial" : reply.is_degraded ? ", marked" : "";
}

// All requests are for the key "k".
template <typename Base>
struct InSession : Base, DivergenceObserver {
  explicit InSession(auto... arguments) : Base(arguments...) {
    use_formats(membership::Release::V0_6);
  }
  ~InSession() override {
    for (ClusterNode& node : this->nodes) node.replication.reset();
  }

  void use_formats(membership::Release formats) {
    membership::Layout layout = *this->base.layout;
    layout.formats = formats;
    this->base.layout = std::make_shared<membership::Layout>(layout);
    this->publish();
  }

  // Nobody else gets the write, though the origin keeps hints for them.
  void alone(std::size_t at, const std::function<void()>& write) {
    for (std::size_t i = 0; i < this->nodes.size(); ++i) {
      if (i != at) this->dead.insert(i);
    }
    this->publish();
    write();
    this->dead.clear();
    this->publish();
  }
  Bytes put_only_at(std::size_t at, const std::string& value, std::optional<Bytes> context = {}) {
    WriteReply reply;
    alone(at, [&] { reply = this->put(at, "k", value, "one", context); });
    REQUIRE(outcome_text(reply) == "ok");
    return reply.context;
  }
  // All replicas have "old", and only this one has "new".
  Bytes fresh_only_at(std::size_t at) {
    return put_only_at(at, "new", this->put(at, "k", "old", "all").context);
  }

  // The values, the number of replicas that were asked, and the mark; or the error's code.
  std::string read(std::size_t at, AtLeastPtr tokens, const std::string& level = "one") {
    this->nodes[at].replication->observe(this);
    ReadRequest wanted{this->keyspace(), "k", *parse_level(level), this->world.now() + 2s};
    wanted.at_once = true;
    wanted.scope = scope;
    wanted.at_least = std::move(tokens);
    last = wait<ReadReply>([&](auto done) { this->coordinator(at).read(wanted, done); });
    if (last.error) return to_text(last.error->code);
    std::set<std::string> sorted;
    for (const ReadValue& one : last.values) sorted.insert(one.value);
    std::string text;
    for (const std::string& value : sorted) text += value + " ";
    return text + "from " + std::to_string(last.asked) + mark_of(last);
  }
  // The integer that the command replies, and the mark; or the outcome with its reason.
  std::string run(std::size_t at, Command command, AtLeastPtr tokens = nullptr) {
    ApplyRequest wanted{
        this->keyspace(), "k", {std::move(command)}, *parse_level("one"), this->world.now() + 2s};
    wanted.at_least = std::move(tokens);
    applied = wait<ApplyReply>([&](auto done) { this->coordinator(at).apply(wanted, done); });
    if (applied.error) return outcome_text(applied);
    const CommandReply& reply = applied.replies.at(0);
    const bool is_text = reply.kind == CommandReply::Kind::String;
    return (is_text ? reply.text : std::to_string(reply.integer)) + mark_of(applied);
  }
  template <typename Reply>
  Reply wait(auto ask) {
    const Instant begun = this->world.now();
    std::optional<Reply> got;
    ask([&](Reply reply) { got = std::move(reply); });
    REQUIRE(this->world.run_until([&] { return got.has_value(); }, 3s));
    took = this->world.now() - begun;
    return *got;
  }

  void replicas_stale(const storage::RecordKey&, const Bytes& merged,
                      const std::vector<NodeId>& replicas) override {
    for (const NodeId& node : replicas) repairs[node.octets[0] - std::size_t{1}] = merged;
  }
  void record_damaged(const storage::RecordKey&) override {}
  void hint_dropped(const NodeId&, const storage::RecordKey&) override {}

  ReadScope scope = ReadScope::Level;
  ReadReply last;
  ApplyReply applied;
  Duration took{};
  std::map<std::size_t, Bytes> repairs;  // that reads have asked for, by node
};

struct Session : InSession<Cluster> {
  explicit Session(bool last_writer = false) {
    if (last_writer) let_the_last_writer_win();
  }
  void down(std::size_t i) {
    kill(i);
    publish();
  }
  // As a purge leaves it, or the loss of all disks.
  void erase_everywhere() {
    for (const std::size_t owner : {a, b, c}) {
      kill(owner);
      nodes[owner].store.reset();
      seed += nodes.size();
      start(owner);
    }
    world.run_for(1s);
  }
  bool has_counted(std::size_t at, const std::string& result, int count) {
    const std::string line = "session_reads_total{result=\"" + result + "\"} ";
    return nodes[at].metrics->render().find(line + std::to_string(count) + "\n") != line.npos;
  }

  const std::size_t a = owners("k")[0], b = owners("k")[1], c = owners("k")[2];
  const std::size_t other = others("k")[0];
};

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
  use_formats(membership::kOldestRelease);
  CHECK(read(a, strictly({old})) == "unsupported");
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

// The owner that updates gets no tokens, so one of 0.5.0 does the same.
TEST_CASE_METHOD(Session, "session: an update of a CRDT builds on what the session has seen") {
  use_formats(GENERATE(membership::Release::V0_5, membership::Release::V0_6));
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

TEST_CASE("session: in a hand-over, earlier and later owners are asked") {
  namespace lettered = membership::lettered;
  InSession<Cluster> s(Protocol::Layout, std::size_t{6});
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
