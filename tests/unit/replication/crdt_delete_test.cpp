// Deletes and puts of CRDTs, and maps: against a model of who has seen what, and case by case.

#include "base/collection.h"
#include "replication/serial/execution.h"
#include "replication/version/cleared.h"
#include "replication/version/context_token.h"
#include "tests/catch.h"
#include "tests/unit/replication/crdt_owner.h"

namespace parley::replication::test {
namespace {

void exchange_all(std::vector<CrdtOwner>& owners) {
  for (std::size_t i = 1; i < owners.size(); ++i) owners[0].set.merge(owners[i].set);
  for (std::size_t i = 1; i < owners.size(); ++i) owners[i].set = owners[0].set;
}

// "field=value" for each value, in the order in which readers get them.
std::string map_text(const CrdtOwner& owner, WallTime now = {1}) {
  std::string text;
  for (const ReadValue& one : read_values(owner.set, now)) {
    const auto pairs = *decode_collection(ValueType::CrdtMap, one.value);
    for (std::size_t i = 0; i < pairs.size(); i += 2)
      text.append(text.empty() ? "" : " ").append(pairs[i]).append("=").append(pairs[i + 1]);
  }
  return text;
}

// The oracle knows only which steps have reached a copy, and which of them each removal had seen.
// The step n adds 2^n to a counter or to a field, or puts the text "vN" into a set or a field.
class RemovalModel {
 public:
  RemovalModel(std::uint64_t seed, ValueType type)
      : random_(seed), type_(type), owners_(crdt_owners(random_.fork("ids"))) {}

  void play() {
    for (step_ = 0; step_ < 62; ++step_) {
      const std::size_t at = random_.below(3);
      const auto what = random_.below(20);
      if (what < 8) update(at);
      if (what >= 8 && what < 10) tokens_.push_back({owners_[at].read(), known_[at]});
      if (what >= 10 && what < 13) remove(at);
      if (what >= 13 && what < 18) fetch(at, random_.below(3));
      if (what == 18) owners_[at].floor = owners_[at].next;
      if (what == 19) purge();
      check(at);
    }
  }

 private:
  using Steps = std::uint64_t;  // one bit for each
  struct Token {
    CausalContext context;
    Steps known = 0;
  };
  struct Step {
    char kind = ' ';  // '+' adds, and '=' sets
    std::string field;
    Steps removes = 0;
  };
  Steps bit() const { return Steps{1} << step_; }
  WallTime now() const { return {static_cast<std::int64_t>(step_) + 1}; }

  void update(std::size_t at) {
    const std::string number = std::to_string(bit());
    Step& step = steps_[step_];
    step.field = type_ == ValueType::Counter ? "" : Bytes(1, "fg"[random_.below(2)]);
    const auto kind = type_ == ValueType::Counter   ? 0
                      : type_ == ValueType::CrdtSet ? 1 + random_.below(2)
                                                    : random_.below(5) % 3;
    step.kind = "+= "[kind];
    // Values go into other fields than sums, so that both can be told apart.
    if (kind == 1 && type_ == ValueType::CrdtMap) step.field += "v";
    if (kind == 2 && type_ == ValueType::CrdtMap && random_.below(2) == 0) step.field += "v";
    const std::vector<Command> of_map{{"ADDTOFIELD", step.field, number},
                                      {"SETFIELD", step.field, "v" + number},
                                      {"REMOVEFIELD", step.field}};
    const std::vector<Command> of_others{
        {"ADD", number}, {"ADDMEMBER", step.field}, {"REMOVEMEMBER", step.field}};
    const auto reply =
        owners_[at].run_all({(type_ == ValueType::CrdtMap ? of_map : of_others)[kind]}, now());
    REQUIRE((reply.ok() || kind == 2));  // A removal changes nothing if the key is absent.
    if (!reply) return;
    for (std::size_t i = 0; i < step_; ++i) {
      if (kind != 0 && steps_[i].field == step.field) step.removes |= known_[at] & Steps{1} << i;
    }
    known_[at] |= bit();
    tokens_.push_back({*reply, known_[at]});
  }

  void remove(std::size_t at) {
    const std::size_t back = std::min<std::size_t>(random_.below(4), tokens_.size() - 1);
    const Token token = random_.below(5) == 0 ? Token() : tokens_[tokens_.size() - 1 - back];
    steps_[step_] = {' ', "-", token.known};
    known_[at] |= token.known | bit();
    tokens_.push_back(
        {owners_[at].write(token.context, {}, ValueType::String, now()), token.known | bit()});
  }

  void fetch(std::size_t at, std::size_t from) {
    owners_[at].set.merge(VersionSet(owners_[from].set));
    known_[at] |= known_[from];
  }

  void purge() {
    exchange_all(owners_);
    known_.fill(known_[0] | known_[1] | known_[2]);
    for (CrdtOwner& owner : owners_) owner.horizon = now();
  }

  void check(std::size_t at) {
    Steps live = known_[at];
    for (std::size_t i = 0; i <= step_; ++i) {
      if ((known_[at] >> i & 1U) != 0) live &= ~steps_[i].removes;
    }
    std::map<std::string, Steps> expected, shown;
    for (std::size_t i = 0; i <= step_; ++i) {
      if ((live >> i & 1U) != 0 && steps_[i].kind != ' ')
        expected[steps_[i].field] |= type_ == ValueType::CrdtSet ? 1 : Steps{1} << i;
    }
    for (const ReadValue& one : read_values(owners_[at].set, now())) {
      const auto strings = *decode_collection(type_, one.value);
      for (std::size_t i = 0; i < strings.size(); ++i) {
        if (type_ == ValueType::CrdtSet) {
          shown[Bytes(strings[i])] = 1;
          continue;
        }
        const Bytes field(type_ == ValueType::CrdtMap ? strings[i++] : "");
        shown[field] += std::stoull(Bytes(strings[i].substr(strings[i].starts_with('v') ? 1 : 0)));
      }
    }
    if (type_ == ValueType::Counter && shown[""] == 0) shown.clear();
    CAPTURE(step_, at);
    REQUIRE(shown == expected);
  }

  Random random_;
  ValueType type_;
  std::vector<CrdtOwner> owners_;
  std::array<Steps, 3> known_{};
  std::array<Step, 62> steps_;
  std::vector<Token> tokens_{1};
  std::size_t step_ = 0;
};

TEST_CASE("crdt delete: removes exactly what its context has seen (random histories)",
          "[crdt][model]") {
  const ValueType type = GENERATE(ValueType::Counter, ValueType::CrdtSet, ValueType::CrdtMap);
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    CAPTURE(seed, to_text(type));
    RemovalModel(seed, type).play();
  }
}

TEST_CASE("crdt delete: only the concurrent addition stays", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &b = owners[1];
  a.run({"ADD", "100"});
  SECTION("of a counter that 0.5 has written") {
    Bytes& value = a.set.siblings_to_edit()[0].value;
    REQUIRE(value.ends_with("=100@1"));
    value.replace(value.size() - 10, 10, Bytes("\x04\0\0\0=100", 8));
    REQUIRE(a.shown({1}) == "100");
  }
  SECTION("of a counter of this release") {}
  exchange_all(owners);
  std::string expected = "1";
  const CausalContext deleted = b.write(b.read());
  owners[GENERATE(0U, 2U)].run({"ADD", "1"});
  const int then = GENERATE(range(0, 5));
  if (then == 1) b.write(deleted);
  if (then == 2) b.write(b.read());
  if (then == 3) expected = "8", b.write(b.read(), "7", ValueType::Counter);
  if (then == 4) b.run({"ADD", "50"}, {1}, Expiry::after(1ms));
  exchange_all(owners);
  CHECK(a.shown({9}) == expected);
}

TEST_CASE("crdt delete: the reply of a put has seen that put (an update has joined it)", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner& a = owners[0];
  const bool is_beside_update = GENERATE(false, true);
  if (is_beside_update) a.run({"ADD", "20"});
  const CausalContext put = a.write({}, "100", ValueType::Counter);
  const Dot dot = a.set.siblings().back().dot;
  a.run({"ADD", "1"});
  const bool is_repeated = GENERATE(false, true);
  a.write(is_repeated ? context_after_write({}, dot, a.set) : put);
  CHECK(a.shown({1}) == (is_beside_update ? "21" : "1"));
}

TEST_CASE("crdt delete: subtracts no addition that its read has seen and a crash has lost",
          "[crdt]") {
  CrdtOwner a = crdt_owners(Random(1)).front();
  a.run({"ADD", "100"});
  const VersionSet on_disk = a.set;
  a.run({"ADD", "5"});
  const CausalContext seen = a.read();
  a.set = on_disk;
  a.start = a.next = kCountersOfLife;
  a.run({"ADD", "1"});
  a.run({"ADD", "20"});
  a.write(seen);
  CHECK(a.shown({1}) == "21");
}

TEST_CASE("crdt delete: sticks when the attempt that has replaced it is dropped", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &b = owners[1], &c = owners[2];
  const OpId op = Random(2).id<OpId>();
  const auto value = GENERATE(std::optional<Bytes>(), std::optional<Bytes>("text"));
  const auto attempt = [&](CrdtOwner& at) {
    at.write(at.read(), value, ValueType::String, {5});
    Sibling& written = at.set.siblings_to_edit()[0];
    written.op = op;
    log_attempt(at.set, {write_id(written), written.dot}, {5});
  };
  attempt(a);
  a.write(a.read());
  b.run({"ADD", "50"});
  c.set = b.set;
  c.run({"ADD", "2"});
  b.write(b.read());
  attempt(b);
  const VersionSet late = b.set;
  exchange_all(owners);
  CHECK(read_values(a.set, {9}).size() == 1);
  CHECK(a.shown({9}) == "2");
  a.set.merge(late);
  CHECK(a.set == b.set);
}

TEST_CASE("crdt delete: updates wait for a purge once too many deletes are remembered", "[crdt]") {
  CrdtOwner a = crdt_owners(Random(1)).front();
  std::vector<Cleared::Entry> entries;
  for (std::uint64_t name = 0; name <= 32'768; ++name) entries.push_back({name, 1});
  CausalContext seen;
  seen.cleared = to_pointer(Cleared(std::move(entries)));
  a.write(seen, {}, ValueType::String, {5});
  CHECK(a.run_all({{"ADD", "1"}}, {6}).error().code == ErrorCode::TooLarge);
  a.horizon = {5};
  CHECK(a.run({"ADD", "1"}, {6}));
}

TEST_CASE("crdt delete: a context that was saved before 0.6 keeps its meaning", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  owners[0].run({"ADD", "100"});
  const CausalContext earlier(context_of_read(owners[0].set));
  REQUIRE(earlier.cleared == nullptr);
  owners[0].write(earlier);
  CHECK(owners[0].shown({1}) == "nothing");
  CHECK_FALSE(has_cleared_item(owners[0].set.siblings().front()));
}

TEST_CASE("crdt delete: its item stays as small as the counter, and goes after a purge", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner& a = owners[0];
  for (int drain = 0; drain < 100; ++drain) {
    a.run({"ADD", "1"}, {10});
    a.write(a.read(), {}, ValueType::String, {10});
  }
  CHECK(Cleared(a.set).entries().size() == 2);
  const VersionSet deleted = a.set;
  CHECK(has_new_tombstone(deleted, {}, {9}, {10}));
  const bool is_purged = GENERATE(false, true);
  a.horizon = {is_purged ? 10 : 9};
  GENERATE(false, true) ? void(a.run({"ADD", "1"}, {20}))
                        : void(a.write(a.read(), "text", ValueType::String, {20}));
  CHECK(Cleared(a.set).empty() == is_purged);
  CHECK(has_new_tombstone(a.set, {}, {9}, {10}) == !is_purged);
  CHECK_FALSE(has_new_tombstone(a.set, deleted, {9}, {10}));
}

TEST_CASE("crdt delete: holds while a purge is under way", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &b = owners[1];
  a.run({"ADD", "100"}, {10});
  b.set = a.set;
  b.write(b.read(), {}, ValueType::String, {10});
  b.mark = {15};
  b.run({"ADD", "2"}, {20});
  a.run({"ADD", "1"}, {20});
  b.set.merge(a.set);
  CHECK(b.shown({20}) == "3");
}

TEST_CASE("crdt delete: a token is whole and sealed (a counter of 1,200 actors)", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner &a = owners[0], &b = owners[1];
  for (int life = 0; life < 1200; ++life) {
    a.floor = a.next;
    a.run({"ADD", "1"});
  }
  const KeyspaceId keyspace = Random(2).id<KeyspaceId>();
  const Bytes token = seal_context("secret", keyspace, "k", a.read());
  b.write(*open_context("secret", keyspace, "k", token));
  REQUIRE(b.set.siblings().front().items.size() > 64_KiB);
  a.run({"ADD", "7"});
  a.set.merge(b.set);
  CHECK(a.shown({1}) == "7");

  ByteReader in(ByteView(token).substr(1));
  const auto inner = open_context("secret", keyspace, "k", in.sized());
  CHECK((inner.ok() && inner->cleared == nullptr && !inner->vector.empty()));
  Bytes forged = token;
  forged[forged.size() - 10] ^= 1;
  for (const ByteView bad : {ByteView(forged), ByteView(token).substr(0, token.size() - 32),
                             ByteView(token).substr(0, 40)})
    CHECK(open_context("secret", keyspace, "k", bad).error().code == ErrorCode::BadContext);
  CHECK_FALSE(open_context("secret", keyspace, "other", token).ok());
}

TEST_CASE("crdt map: concurrent changes of one field", "[crdt]") {
  struct Row {
    Command first, later;
    const char* shown;
  };
  const Row row = GENERATE(Catch::Generators::values<Row>({
      {{"SETFIELD", "n", "x"}, {"SETFIELD", "n", "y"}, "n=y n=x"},
      {{"SETFIELD", "n", "x"}, {"SETFIELD", "n", "x"}, "n=x"},
      {{"SETFIELD", "n", "x"}, {"REMOVEFIELD", "n"}, "n=x"},
      {{"SETFIELD", "n", "5"}, {"ADDTOFIELD", "n", "1"}, "n=6"},
      {{"SETFIELD", "n", "x"}, {"ADDTOFIELD", "n", "1"}, "n=x n=1"},
      {{"REMOVEFIELD", "n"}, {"ADDTOFIELD", "n", "1"}, "n=1"},
      {{"ADDTOFIELD", "n", "2"}, {"ADDTOFIELD", "n", "1"}, "n=103"},
      {{"REMOVEFIELD", "n"}, {"SETFIELD", "m", ""}, "m="},
      {{"REMOVEFIELD", "n"}, {"REMOVEFIELD", "n"}, ""},
  }));
  auto owners = crdt_owners(Random(1));
  owners[1].run({"ADDTOFIELD", "n", "100"});
  exchange_all(owners);
  REQUIRE(owners[0].run(row.first, {10}));
  REQUIRE(owners[1].run(row.later, {20}));
  exchange_all(owners);
  CHECK(map_text(owners[0]) == row.shown);

  // An export and an import keep that, and the next write of the field ends it.
  CrdtOwner copy = crdt_owners(Random(2)).front();
  copy.write({}, owners[0].shown({1}), ValueType::CrdtMap);
  copy.run({"REMOVEFIELD", "other"});
  CHECK(map_text(copy) == row.shown);
  REQUIRE(copy.run_all({{"REMOVEFIELD", "m"}, {"SETFIELD", "n", "z"}}));
  CHECK(map_text(copy) == "n=z");
}

TEST_CASE("crdt map: lists no value twice (an addition reaches a concurrent value)", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  owners[0].run({"SETFIELD", "n", "6"}, {10});
  owners[1].run({"SETFIELD", "n", "5"}, {20});
  exchange_all(owners);
  owners[0].run({"ADDTOFIELD", "n", "1"});
  CHECK(map_text(owners[0]) == "n=6");
  CHECK(encode_collection(ValueType::CrdtMap, {"n", "x", "n", "x", "n", "y"}) ==
        encode_collection(ValueType::CrdtMap, {"n", "x", "n", "y"}));
}

TEST_CASE("crdt map: a request is applied as a whole, in its order", "[crdt]") {
  CrdtOwner a = crdt_owners(Random(1)).front();
  REQUIRE(a.run_all({{"ADDTOFIELD", "n", "5"}, {"SETFIELD", "name", "Ann"}}));
  REQUIRE(a.run_all({{"ADDTOFIELD", "n", "1"},
                     {"REMOVEFIELD", "n"},
                     {"ADDTOFIELD", "n", "2"},
                     {"SETFIELD", "m", "10"},
                     {"ADDTOFIELD", "m", "1"}}));
  CHECK(map_text(a) == "m=11 n=2 name=Ann");
  const auto refused = a.run_all({{"SETFIELD", "m", "0"}, {"ADDTOFIELD", "name", "1"}});
  CHECK(refused.error().message.starts_with("no field was changed, since command 2 failed"));
  CHECK(map_text(a) == "m=11 n=2 name=Ann");
}

TEST_CASE("crdt map: refuses a new counter field beyond its limit, until a purge", "[crdt]") {
  auto owners = crdt_owners(Random(1));
  CrdtOwner& a = owners[0];
  std::vector<Command> additions;
  additions.reserve(1024);
  for (int i = 0; i < 1024; ++i) additions.push_back({"ADDTOFIELD", std::to_string(i), "1"});
  REQUIRE(a.run_all(additions));
  CHECK(a.run_all({{"ADDTOFIELD", "new", "1"}}).error().code == ErrorCode::TooLarge);
  CHECK(a.run({"SETFIELD", "text", "x"}));
  owners[1].set = a.set;
  CHECK(owners[1].run({"ADDTOFIELD", "7", "1"}));
  REQUIRE(a.run({"REMOVEFIELD", "1", "2"}, {10}));
  CHECK_FALSE(a.run({"ADDTOFIELD", "new", "1"}, {11}));
  CHECK(a.run({"ADDTOFIELD", "1", "1"}, {11}));
  a.horizon = {10};
  CHECK(a.run({"ADDTOFIELD", "new", "1"}, {12}));
}

TEST_CASE("crdt delete: a leader's repeated reply has no context (a write came between)",
          "[crdt]") {
  RoundSettings settings{{fake::fresh_time({9'000'000})}};
  settings.cluster_key = "0123456789abcdef0123456789abcdef";
  SerialRequest update;
  update.kind = SerialRequest::Kind::Commands;
  update.commands = {{"ADD", "1"}};
  update.write.op.octets[0] = 1;
  update.first_sent = settings.time.now();
  Proposal proposal;
  Execution execution(proposal, {}, settings);
  const SerialReply first = execution.run(update);
  REQUIRE(!first.context.empty());
  CHECK(execution.run(update).context == first.context);

  SerialRequest other = update;
  other.write.op.octets[0] = 2;
  if (GENERATE(false, true)) {
    other.kind = SerialRequest::Kind::Write;
    other.commands.clear();
    other.write.value = "beside it";
  }
  REQUIRE(execution.run(other).outcome == Outcome::Ok);
  const SerialReply repeated = execution.run(update);
  CHECK(repeated.version == first.version);
  CHECK(repeated.context.empty());
}

}  // namespace
}  // namespace parley::replication::test
