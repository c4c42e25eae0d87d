// Serial keys: the record, the log of results, and five nodes in virtual time.
#include "membership/layout/layout.h"
#include "replication/serial/clock_jumps.h"
#include "replication/serial/proposer.h"
#include "replication/version/purgeable.h"
#include "tests/fake/fixed_time.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

using runtime::Verb;

VersionSet plain_set(std::uint8_t minter, const Bytes& value) {
  Actor actor;
  actor.storage.octets[0] = minter;
  VersionSet set;
  set.write({}, {{actor, 1}, false, {}, value});
  return set;
}

TEST_CASE("serial record: the greater promise and proposal win, and plain writes stay",
          "[serial]") {
  const Ballot first{{5}, 1}, second{{5}, 2}, third{{6}, 0};
  const std::vector<VersionSet> parts = {
      VersionSet(SerialRecord{third, {{first, 9}, plain_set(1, "lost"), 0, 0, "a", {}}, {}}),
      VersionSet(SerialRecord{second, {{second, 1}, plain_set(2, "chosen"), 7, 8, "b", {9}}, {}}),
      plain_set(3, "unaware")};
  std::vector<std::size_t> order = {0, 1, 2};
  do {
    VersionSet all;
    for (const std::size_t i : order) all.merge(*VersionSet::decode(parts[i].encode()));
    CHECK(*all.serial() == SerialRecord{third, parts[1].serial()->proposal, parts[2]});
    CHECK(all.siblings().size() == 2);
  } while (std::next_permutation(order.begin(), order.end()));

  VersionSet chosen = parts[1];
  chosen.merge(plain_set(2, "chosen"));
  CHECK(chosen.serial()->is_settled());
  const Bytes bytes = chosen.encode();
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(VersionSet::decode(bytes.substr(0, size)));
  CHECK(to_hex(bytes) ==
        "020500000000000000020000000000000005000000000000000200000000000000010000000000000007000000"
        "000000000800000000000000090000000000000001000000624200000001010000000200000000000000000000"
        "000000000000000000000000000100000000000000010000000000000001000000000000000000000600000063"
        "686f73656e09000000010000000000000000");
}

TEST_CASE("serial record: is purged after its last time, and not with a plain value", "[serial]") {
  SerialRecord record{{{5}, 1}, {}, {}};
  CHECK(purge_time(VersionSet(record)).millis == 5);
  record.proposal.needed_until = {6};
  CHECK(purge_time(VersionSet(record)).millis == 6);
  record.proposal.counter = next_stamp({7}, 0);
  CHECK(purge_time(VersionSet(record)).millis == 7);
  record.proposal.fence = 1;
  CHECK(purge_time(VersionSet(record)) == kNeverPurged);
  record.proposal.fence = 0;
  record.plain = plain_set(1, "v");
  record.proposal.set.write(record.plain.context(), {{serial_actor(), 1}, true, {}, {}});
  CHECK(purge_time(VersionSet(record)) == kNeverPurged);
}

TEST_CASE("result log: nothing applies twice (attempts in any order, wrong clocks)", "[serial]") {
  Random random(GENERATE(range(std::uint64_t{1}, std::uint64_t{6})));
  std::vector<ResultLog::Attempt> under_way;
  std::set<OpId> applied;
  std::size_t replayed = 0, refused = 0;
  Bytes stored;
  const auto about = [&](std::int64_t now) {
    return WallTime{now + static_cast<std::int64_t>(random.below(20'000))};
  };
  for (std::int64_t now = 1000; now < 1'000'000; now += 1000) {
    const ResultLog::Attempt first{random.id<OpId>(), 0, about(now)};
    under_way.push_back(first);
    under_way.push_back({first.op, 0, first.first_sent, true});
    ResultLog log(stored, {fake::fresh_time(about(now))});
    while (under_way.size() > 20) {
      std::swap(under_way[random.below(under_way.size())], under_way.back());
      const ResultLog::Attempt attempt = under_way.back();
      under_way.pop_back();
      const auto found = log.find(attempt);
      if (!found) {
        ++refused;
      } else if (*found != nullptr) {
        REQUIRE(**found == attempt.op.view());
        ++replayed;
      } else {
        REQUIRE(applied.insert(attempt.op).second);
        log.add(attempt, Bytes(attempt.op.view()));
      }
    }
    log.trim(2);
    stored = log.encode();
    REQUIRE(stored.size() < 3_KiB);
  }
  CHECK(std::min({applied.size(), replayed, refused}) > 100);
}

TEST_CASE("result log: new operations apply, and old ones never again (clocks were set back)",
          "[serial]") {
  Random random(std::uint64_t{1});
  const ResultLog::Attempt overtaken{random.id<OpId>(), 0, {9'000'000}};
  ResultLog ahead({}, {fake::fresh_time({9'000'000})});
  ahead.add({overtaken.op, 0, overtaken.first_sent, true}, "retry");
  ResultLog later(ahead.encode(), {fake::fresh_time({9'060'000})});
  later.trim(0);
  CHECK(later.time_for_new() == WallTime{9'060'000});

  const ResultLog log(later.encode(), {fake::fresh_time({GENERATE(1000, 8'990'000, 9'000'000)})});
  CHECK(has_wrong_send_time(log.find(overtaken).error()));
  for (const bool is_retry : {false, true})
    CHECK(log.find({random.id<OpId>(), 0, log.time_for_new(), is_retry}).ok());
  CHECK_FALSE(log.find({random.id<OpId>(), 0, {9'020'000}}).ok());
}

TEST_CASE("result log: callers' op-ids stay for ten minutes, and too many are refused",
          "[serial]") {
  Random random(std::uint64_t{1});
  const ResultLog::Attempt oldest{random.id<OpId>()};
  ResultLog log({}, {fake::fresh_time({1000})});
  log.add(oldest, "first");
  for (std::size_t i = 1; i < ResultLog::kMaxPinned; ++i) log.add({random.id<OpId>()}, "more");
  ResultLog later(log.encode(), {fake::fresh_time({600'999})});
  later.trim(0);
  CHECK(**later.find(oldest) == "first");
  CHECK(later.find({oldest.op, 1}).error().code == ErrorCode::InvalidArgument);
  CHECK(later.find({random.id<OpId>()}).error().code == ErrorCode::Overloaded);
  CHECK(ResultLog(log.encode(), {fake::fresh_time({601'000})}).find({random.id<OpId>()}).ok());
}

TEST_CASE("result log: callers' op-ids stay for ten true minutes (the clocks jump ahead)",
          "[serial]") {
  Random random(std::uint64_t{1});
  ClockJumps jumps;
  Bytes stored;
  // Returns whether the operation was applied.
  const auto run = [&](const OpId& op, std::chrono::milliseconds now, std::chrono::hours ahead) {
    LeaderTime time{fake::fresh_time({(now + ahead).count()})};
    time.since_jump = jumps.time_since_jump(time.now(), Instant{} + now);
    ResultLog log(stored, time);
    const bool is_new = log.find({op}).value() == nullptr;
    if (is_new) log.add({op}, "result");
    log.trim(0);
    stored = log.encode();
    return is_new;
  };
  const auto op = random.id<OpId>();
  run(random.id<OpId>(), 1min, 0h);
  REQUIRE(run(op, 20min, 0h));
  if (GENERATE(false, true)) jumps = {};  // another leader, which has just started
  run(random.id<OpId>(), 21min, 1h);
  CHECK_FALSE(run(op, 29min, 1h));

  SECTION("and go afterwards") { run(random.id<OpId>(), 31min, 1h); }
  SECTION("or when the log is full") {
    for (std::size_t i = 0; i <= ResultLog::kMaxPinned; ++i)
      run(random.id<OpId>(), 30min, std::chrono::hours(i + 2));
  }
  CHECK_FALSE(ResultLog(stored, {fake::fresh_time({})}).has(op));
}

struct Serial : LayoutCluster {
  using LayoutCluster::LayoutCluster;
  std::int64_t incr(std::size_t at) {
    const ApplyReply reply = apply(at, wanting({{"INCR"}}));
    INFO(reply.error.value_or(Error{}).message);
    REQUIRE(reply.outcome == Outcome::Ok);
    return reply.replies.at(0).integer;
  }
  int copies_sent() { return std::exchange(nodes[own[0]].rpc->calls[Verb::StoreCopy], 0); }
};

TEST_CASE("serial: takes two rounds at first, and then one for all that wait", "[serial]") {
  Serial c(GENERATE(false, true));
  REQUIRE_FALSE(c.put(c.own[1], "k", "10", "all").error);
  CHECK(c.incr(c.other) == 11);
  CHECK(c.copies_sent() == 4);
  std::set<std::int64_t> numbers;
  for (int i = 0; i < 64; ++i) {
    c.coordinator(c.own[0]).apply(c.wanting({{"INCR"}}), [&](const ApplyReply& reply) {
      numbers.insert(reply.replies.at(0).integer);
    });
  }
  c.world.run_for(1s);
  CHECK(numbers.size() == 64);
  CHECK(c.get(c.other, "k", "quorum").values.at(0).value == "75");
  CHECK(c.copies_sent() == 2);
  CHECK(c.inspect(c.other, "k").replicas.at(2).is_serial);
  CHECK(c.coordinator(c.own[0]).writes_here() == 0);
}

TEST_CASE("serial: one of five racing callers wins, and the others see its value (rival leaders)",
          "[serial]") {
  Serial c(GENERATE(false, true));
  for (const std::size_t owner : c.own) {
    c.suspect = {c.own.begin(), c.own.end()};
    c.publish_to(owner, c.nodes[owner].view->ring);
  }
  std::vector<ApplyReply> replies(5);
  for (std::size_t i = 0; i < 5; ++i) {
    c.coordinator(i).apply(c.wanting({{"IFABSENT"}, {"PUT", std::to_string(i)}}),
                           [&, i](ApplyReply reply) { replies[i] = std::move(reply); });
  }
  c.world.run_for(2s);
  const Bytes winner = c.get(c.other, "k", "serial").values.at(0).value;
  for (std::size_t i = 0; i < 5; ++i) {
    CHECK(replies[i].is_decided);
    CHECK((replies[i].outcome == Outcome::Ok) == (std::to_string(i) == winner));
    if (replies[i].error) CHECK(replies[i].values.at(0).value == winner);
  }
}

TEST_CASE("serial: a late leader's operation applies once (the next owner was asked too)",
          "[serial]") {
  Serial c;
  CHECK(c.incr(c.other) == 1);
  c.delay(c.own[0], Verb::Lead, 5s);
  CHECK(c.incr(c.other) == 2);
  CHECK(c.nodes[c.other].rpc->calls[Verb::Lead] == 3);
  CHECK(c.incr(c.own[0]) == 3);
}

TEST_CASE("serial: a late attempt of a put undoes nothing (many operations in between)",
          "[serial]") {
  Serial c(true);
  WriteRequest put = c.request("k", "0", "serial", 30s);
  put.op.octets[0] = 1;
  const std::string version = c.write(c.other, put).version;
  c.world.run_for(3s);
  for (int i = 0; i < 40; ++i) c.incr(c.other);
  CHECK(c.write(c.own[1], put).version == version);
  CHECK(c.incr(c.other) == 41);
}

TEST_CASE("serial: the retry of a replaced put writes nothing (its leader never had the put)",
          "[serial]") {
  Serial c(GENERATE(false, true));
  c.down(c.own[0]);
  WriteRequest put = c.request("k", "100", "quorum", 30s);
  put.op.octets[0] = 1;
  const std::string version = c.write(c.own[1], put).version;
  CHECK(c.incr(c.own[1]) == 101);
  c.up(c.own[0]);
  CHECK(c.incr(c.own[0]) == 102);
  put.retry_age = 100ms;
  CHECK(c.write(c.own[0], put).version == version);
  CHECK(c.incr(c.own[0]) == 103);
}

TEST_CASE("serial: a retry writes nothing (its put was replaced before the key became serial)",
          "[serial]") {
  Serial c(GENERATE(false, true));
  const bool has_leader_missed_it = GENERATE(false, true);
  if (has_leader_missed_it) c.down(c.own[0]);
  const Instant sent = c.world.now();
  WriteRequest put = c.request("k", "100", "quorum", 30s);
  put.op.octets[0] = 1;
  REQUIRE_FALSE(c.put(c.own[1], "k", "200", "quorum", c.write(c.own[1], put).context).error);
  if (has_leader_missed_it) c.up(c.own[0]);
  CHECK(c.incr(c.own[0]) == 201);
  c.world.run_for(3s);
  put.retry_age = c.world.now() - sent;
  CHECK(c.write(c.own[0], put).outcome == (has_leader_missed_it ? Outcome::Unknown : Outcome::Ok));
  CHECK(c.text("k") == "201");
  put.op.octets[0] = 2;  // a later write, whose first attempt was lost
  put.retry_age = 100ms;
  CHECK(c.write(c.own[0], put).outcome == Outcome::Ok);
}

TEST_CASE("serial: a retry writes nothing (an absorbed write has replaced its put)", "[serial]") {
  RoundSettings settings{{fake::fresh_time({9'000'000})}};
  settings.cluster_key = "0123456789abcdef0123456789abcdef";
  SerialRequest retry;
  retry.kind = SerialRequest::Kind::Write;
  retry.write.value = "first";
  retry.write.op.octets[0] = 1;
  retry.write.retry_age = 0ms;
  retry.first_sent = settings.time.now();
  Proposal proposal;
  proposal.set = plain_set(1, "first");
  proposal.set.siblings_to_edit()[0].op = retry.write.op;
  const Dot first = proposal.set.siblings()[0].dot;
  VersionSet later;
  later.write(proposal.set.context(), plain_set(2, "later").siblings()[0]);
  Execution execution(proposal, later, settings);
  CHECK(execution.run(retry).version == to_text(first));
  CHECK(proposal.set.siblings() == later.siblings());
  retry.write.op.octets[0] = 2;  // the proposal has seen all writes, so it is sure of others too
  CHECK(execution.run(retry).outcome == Outcome::Ok);
}

TEST_CASE("serial: a write that replaces all leaves no sibling (its minter knew of no promise)",
          "[serial]") {
  Serial c;
  c.down(c.own[2]);
  CHECK(c.incr(c.other) == 1);
  c.up(c.own[2]);
  WriteRequest set = c.request("k", "100", "quorum");
  set.replaces_all = true;
  const std::string version = c.write(c.own[2], set).version;
  CHECK(c.get(c.other, "k", "quorum").values.at(0).version == version);
  CHECK(c.incr(c.other) == 101);
}

TEST_CASE("serial: a write that replaces all is ok only if it did (its minter's clock is slow)",
          "[serial]") {
  const bool knows_time = GENERATE(false, true), is_delete = GENERATE(false, true);
  CAPTURE(knows_time, is_delete);
  Serial c;
  c.down(c.own[2]);
  CHECK(c.incr(c.other) == 1);
  c.up(c.own[2]);
  c.nodes[c.own[2]].host->loop().set_wall_skew(-1800s);
  c.nodes[c.own[2]].has_heard_clocks = knows_time;
  WriteRequest set = c.request("k", "100", "quorum");
  if (is_delete) set.value.reset();
  set.replaces_all = true;
  set.op.octets[0] = 1;
  const Outcome expected = knows_time ? Outcome::Ok : Outcome::Unknown;
  const WriteReply first = c.write(c.own[2], set);
  REQUIRE(first.outcome == expected);
  if (!knows_time) CHECK_THAT(first.error->message, Catch::Contains("may not have replaced all"));
  set.retry_age = GENERATE(RetryAge(), RetryAge(100ms), RetryAge(20s));
  CHECK(c.write(c.own[0], set).outcome == expected);
  CHECK(c.get(c.other, "k", "quorum").values.size() ==
        (is_delete ? 0U : 1U) + (knows_time ? 0U : 1U));
  set.retry_age.reset();
  set.op = {};
  CHECK(c.write(c.own[0], set).outcome == Outcome::Ok);
  CHECK(c.incr(c.other) == (is_delete ? 1 : 101));
}

TEST_CASE("serial: the retry of a write that spared a value is not ok (it was replaced since)",
          "[serial]") {
  Serial c;
  c.down(c.own[2]);
  CHECK(c.incr(c.other) == 1);
  c.up(c.own[2]);
  c.nodes[c.own[2]].host->loop().set_wall_skew(-1800s);
  c.nodes[c.own[2]].has_heard_clocks = false;
  WriteRequest set = c.request("k", "100", "quorum");
  set.replaces_all = true;
  set.op.octets[0] = 1;
  set.retry_age = 10ms;
  WriteRequest later = c.request("k", "200", "quorum");
  later.context = c.write(c.own[2], set).context;
  REQUIRE(c.write(c.own[0], later).outcome == Outcome::Ok);
  REQUIRE(c.get(c.other, "k", "quorum").values.size() == 2);
  CHECK(c.write(c.own[0], set).outcome == Outcome::Unknown);
}

TEST_CASE("serial: costly scripts leave the loop to others in between", "[serial]") {
  Serial c;
  const Bytes verb = GENERATE("EVAL", "EVAL_RO");
  std::vector<Instant> ends;
  for (int key = 0, sent = 0; sent < 3; ++key) {
    ApplyRequest endless = c.wanting({{verb, "while true do end"}});
    endless.key = std::to_string(key);
    if (c.owners(endless.key)[0] != 0) continue;
    c.coordinator(0).apply(endless, [&](const ApplyReply&) { ends.push_back(c.world.now()); });
    ++sent;
  }
  c.world.run_for(1s);
  CHECK(ends.at(2) - ends.at(0) > 25ms);
}

TEST_CASE("serial: commands that fail raise no fence, and a large result is told as applied",
          "[serial]") {
  Serial c;
  REQUIRE_FALSE(c.put(c.other, "k", Bytes(2000, 'v'), "all").error);
  CHECK_FALSE(c.apply(c.other, c.wanting({{"FENCE", "50"}, {"INCR"}})).has_changed);
  ApplyRequest take = c.wanting({{"FENCE", "40"}, {"GETDEL"}});
  take.op.octets[0] = 1;
  CHECK(c.apply(c.other, take).outcome == Outcome::Ok);
  const ApplyReply again = c.apply(c.other, take);
  CHECK((again.outcome == Outcome::Unknown && again.is_decided));
  CHECK(c.apply(c.other, c.wanting({{"FENCE", "39"}})).outcome == Outcome::NotWritten);
}

TEST_CASE("serial: needs a majority at every level, and all owners at all", "[serial]") {
  Serial c(true);
  CHECK(c.incr(c.other) == 1);
  c.down(c.own[0]);
  CHECK(c.apply(c.other, c.wanting({{"INCR"}}, "all")).outcome == Outcome::NotWritten);
  const WriteReply put = c.put(c.other, "k", "7", "one");
  CHECK(put.required == 2);
  CHECK(state_of(put, c.id(c.own[0])) == ReplicaState::Hinted);
  c.down(c.own[1]);
  const Instant before = c.world.now();
  CHECK(c.apply(c.other, c.wanting({{"INCR"}})).error.value().code == ErrorCode::Unavailable);
  CHECK(c.world.now() - before < 1ms);
  CHECK(c.put(c.other, "k", "8", "any").outcome == Outcome::NotWritten);
  CHECK(c.get(c.other, "k", "one").values.at(0).value == "7");
  c.up(c.own[0]);
  c.up(c.own[1]);
  c.refuse(c.own[1], Verb::StoreCopy, ErrorCode::Overloaded);
  CHECK(c.apply(c.other, c.wanting({{"INCR"}}, "all")).outcome == Outcome::Unknown);
  CHECK(c.incr(c.other) == 9);
}

TEST_CASE("serial: a put at quorum is ordered (its minter knew of no promise)", "[serial]") {
  Serial c(true);
  c.down(c.own[2]);
  CHECK(c.incr(c.other) == 1);
  c.up(c.own[2]);
  c.refuse(c.own[0], Verb::StoreCopy, ErrorCode::Overloaded);
  CHECK(c.put(c.own[2], "k", "100", "quorum").outcome == Outcome::Ok);
  CHECK(c.incr(c.other) == 101);
  c.world.run_for(2s);
  CHECK(c.coordinator(c.own[2]).writes_here() == 0);
}

TEST_CASE("serial: puts keep their contexts and siblings, and a touch keeps the version",
          "[serial]") {
  Serial c;
  const WriteReply first = c.put(c.other, "k", "a", "serial");
  for (const char* value : {"b", "c"})
    REQUIRE_FALSE(c.put(c.other, "k", value, "quorum", first.context).error);
  const ReadReply both = c.get(c.other, "k", "quorum");
  CHECK(both.values.size() == 2);
  const WriteReply resolved = c.put(c.other, "k", "d", "quorum", both.context);
  WriteRequest touch = c.request("k", "", "quorum");
  touch.value.reset();
  touch.touch = Touch::AndGet;
  touch.expiry = Expiry::after(3s);
  CHECK(c.write(c.other, touch).touched.value().value == "d");
  CHECK(c.get(c.other, "k", "quorum").values.at(0).version == resolved.version);

  // A value that one majority read has missed stays away, whatever the next leader's clock says.
  c.world.run_for(3s);
  CHECK_FALSE(c.get(c.other, "k", "quorum").found);
  c.down(c.own[0]);
  c.nodes[c.own[1]].host->loop().set_wall_skew(-2s);
  CHECK_FALSE(c.get(c.own[1], "k", "serial").found);
}

TEST_CASE("serial: another owner leads (the first one's disk is full or its record damaged)",
          "[serial]") {
  Serial c;
  CHECK(c.incr(c.other) == 1);
  c.world.run_for(1s);
  if (GENERATE(false, true)) {
    c.fill_disk(c.own[0]);
  } else {
    c.damage(c.own[0], "k");
  }
  CHECK(c.incr(c.other) == 2);
  CHECK(c.incr(c.own[0]) == 3);
}

TEST_CASE("serial: a node may be destroyed at any moment, also from within the reply", "[serial]") {
  Serial c;
  bool is_told = false;
  std::int64_t last = 0;
  for (int events = 0; !is_told; events += 2) {
    REQUIRE(events < 200);
    c.coordinator(c.own[0]).apply(c.wanting({{"INCR"}}), [&](const ApplyReply&) {
      c.kill(c.own[0]);
      is_told = true;
    });
    int seen = 0;
    c.world.run_until([&] { return ++seen > events; }, 1s);
    c.down(c.own[0]);
    const std::int64_t now = c.incr(c.other);
    CHECK((now == last + 2 || (now == last + 1 && !is_told)));
    last = now;
    c.up(c.own[0]);
  }
}

}  // namespace
}  // namespace parley::replication::test
