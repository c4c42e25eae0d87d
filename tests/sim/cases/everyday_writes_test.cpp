// Double clicks, receipts that are passed on, and callers' repeats, on whole healthy nodes.
#include "base/plain_op.h"
#include "tests/sim/cases/doubled_put.h"

namespace parley::sim {
namespace {

Bytes put_at(DirectedCluster& cluster, char node, const client::PutItem& item, const OpId& op) {
  const client::WriteResult result = cluster.door(node).write(item, "all", op);
  REQUIRE(result.outcome == client::Outcome::Ok);
  return result.context;
}

void make_serial(DirectedCluster& cluster, const std::string& key) {
  REQUIRE_FALSE(cluster.door('A').apply(key, {{"INCRBY", "1"}}, {}).error);
  REQUIRE(cluster.write('A', key, "all", std::nullopt));
}

TEST_CASE("everyday writes: equal plain puts leave one value and equal updates two") {
  const bool is_plain = GENERATE(true, false);
  DoubledPut it(ConflictRule::Siblings);
  if (GENERATE(false, true)) make_serial(it.cluster, it.key);
  const Bytes seen = it.cluster.door('A').read(it.key, "all").context;
  Bytes receipt;
  for (const char node : {'A', 'B', 'D'}) {
    const OpId random = it.library.mint_op();
    receipt = put_at(it.cluster, node, {it.key, "6", seen},
                     is_plain ? make_plain_op("6", random) : random);
  }
  it.expect(is_plain ? "6" : "666");
  if (!is_plain) return;
  SECTION("a read covers them all") { it.replace('C', "7"); }
  SECTION("so does the last receipt") { it.write('C', "7", receipt); }
  SECTION("a condition names them all") {
    const std::string version = it.cluster.door('B').read(it.key, "all").values.at(0).version;
    CHECK(std::ranges::count(version, ',') == 2);
    CHECK_FALSE(
        it.cluster.door('C')
            .apply(it.key, {{"IFVERSION", version}, {"IFMATCH", version}, {"INCRBY", "1"}}, {})
            .error);
  }
  it.expect("7");
}

TEST_CASE("everyday writes: a writer replaces its own values beside a foreign one") {
  DoubledPut it(ConflictRule::Siblings);
  if (GENERATE(false, true)) make_serial(it.cluster, it.key);
  const std::string nodes = GENERATE("A", "AABCD");
  it.write('A', "foreign", "");
  Bytes context;
  for (std::size_t i = 0; i < 70; ++i) {
    context =
        put_at(it.cluster, nodes[i % nodes.size()], {it.key, "own", context}, it.library.mint_op());
    REQUIRE(it.cluster.door('B').read(it.key, "all").values.size() == 2);
  }
  it.write('C', std::nullopt, context);
  it.expect("foreign");
}

TEST_CASE("everyday writes: deletes absorb each other") {
  DirectedCluster cluster("ABC", 1);
  const auto erase = [&door = cluster.door('A')](std::optional<Bytes> context) {
    return door.write({"key", std::nullopt, std::move(context)}, "all", door.mint_op());
  };
  // That is one more than a key could keep.
  for (int i = 0; i < 1025; ++i) REQUIRE(erase(Bytes()).outcome == client::Outcome::Ok);
  CHECK(erase(cluster.door('A').read("key", "all").context).outcome == client::Outcome::Ok);
}

TEST_CASE("everyday writes: a caller's repeat changes nothing at any node") {
  const auto rule = GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins);
  DoubledPut it(rule);
  if (GENERATE(false, true)) make_serial(it.cluster, it.key);
  const bool reads_anew = GENERATE(false, true);
  const OpId op = reads_anew ? plain_op_of({{1}}) : OpId{{1}};
  const auto send = [&](char node) {
    const Bytes context = reads_anew ? it.cluster.door(node).read(it.key, "all").context : "";
    return put_at(it.cluster, node, {it.key, "first", context}, op);
  };
  send('A');
  for (const std::optional<Bytes>& later :
       {std::optional<Bytes>(), std::optional<Bytes>("later")}) {
    it.replace('B', later, "all");
    for (const char node : {'A', 'B', 'C', 'D'}) send(node);
    it.expect(later.value_or(""));
  }
  // Its receipt does not cover the value that it has spared.
  it.write('B', std::nullopt, send('C'));
  it.expect(rule == ConflictRule::Siblings ? "later" : "");
}

TEST_CASE("everyday writes: a repeat that has read the key anew is not lost (beside a sibling)") {
  DoubledPut it(ConflictRule::Siblings);
  const OpId op = GENERATE(false, true) ? plain_op_of({{1}}) : OpId{{1}};
  const auto send = [&](char node, const char* level, const Bytes& context, bool is_marked) {
    client::WriteOptions options{.level = level, .op = op, .is_op_drawn = is_marked};
    if (is_marked) options.retry_age = 0ms;
    it.result = {};
    it.cluster.door(node).core().run(client::write_call(
        {it.key, "v", context}, options, 2s, [&](const auto& told) { it.result = told; }));
    it.await_ok();
  };
  // One marked attempt begins the log. B takes the repeat, and has heard of nothing before it.
  const auto [marks_first, is_replaced] =
      GENERATE(std::pair(false, false), std::pair(false, true), std::pair(true, true));
  it.isolate('B');
  send('A', "quorum", "", marks_first);
  if (is_replaced) it.replace('A', "later");
  const Bytes read_anew = it.cluster.door('A').read(it.key, "quorum").context;
  it.write('A', "v", "");
  send('B', "one", read_anew, !marks_first);
  it.expect("vv");
}

TEST_CASE("everyday writes: an op-id with a context that has seen it makes a new write") {
  DoubledPut it(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins));
  for (const char node : {'A', 'A', 'B'}) {
    put_at(it.cluster, node, {it.key, "on", it.cluster.door(node).read(it.key, "all").context},
           {{1}});
    CHECK(it.values('C', "all") == "on");
    it.replace('C', "off", "all");
  }
}

}  // namespace
}  // namespace parley::sim
