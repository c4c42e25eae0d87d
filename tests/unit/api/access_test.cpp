// The rules that all protocols share.
#include "api/kv/access.h"

#include "api/kv/counted_tokens.h"
#include "api/kv/update.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/view_with_layout.h"

namespace parley::api::kv {
namespace {

using replication::Level;
using replication::Outcome;
using End = Updated::End;

constexpr Level kOne{Level::Kind::One, 0}, kQuorum{Level::Kind::Quorum, 0},
    kAll{Level::Kind::All, 0}, kAny{Level::Kind::Any, 0};

replication::ReadReply with_values(std::size_t count) {
  replication::ReadReply reply;
  reply.outcome = Outcome::Ok;
  reply.found = count > 0;
  reply.values.resize(count);
  reply.context = "seen";
  return reply;
}

struct Served {
  Served() {
    keyspace.name = "default";
    coordinator.on_read = [this](const auto& request, const auto& done) {
      reads.push_back(request);
      loop.start_timer(loop.now() + read_takes, [this, done] { done(seen); });
    };
    coordinator.on_write = [this](const auto& request, const auto& done) {
      writes.push_back(request);
      replication::WriteReply reply;
      if (writes.size() <= writes_ok) reply.outcome = Outcome::Ok;
      loop.post([done, reply] { done(reply); });
    };
  }
  Result<Plan> plan(Operation operation, const Options& chosen = {}) const {
    return access.plan(*caller, "", operation, chosen);
  }
  std::optional<Updated> update(const Update& wanted, const Level& level = kAll) {
    std::optional<Updated> out;
    access.update(caller, *plan(Operation::Write, {level}), wanted,
                  [&out](const Updated& updated) { out = updated; });
    world.run_for(5s);
    return out;
  }

  fake::World world{1};
  runtime::Loop& loop = world.node("127.0.0.1").loop();
  ServeOptions options;
  fake::Coordinator coordinator{loop};
  std::shared_ptr<membership::View> view = fake::empty_view();
  membership::KeyspaceRecord& keyspace = view->keyspaces.emplace_back();
  fake::KvParts parts{loop, coordinator, [this] { return view; }};
  Access access{parts.world(options, "joining"), {}};
  CallerPtr caller = std::make_shared<Caller>();
  replication::ReadReply seen = with_values(1);
  Duration read_takes = 1ms;
  std::size_t writes_ok = 100;
  std::vector<replication::ReadRequest> reads;
  std::vector<replication::WriteRequest> writes;
};

const Update kPut{{"k", "v"}, Replaces::OneValue}, kCountedDelete{{"k"}, Replaces::OneValue, true};

TEST_CASE_METHOD(Served, "access: a plan has the defaults of its keyspace and node", "[api]") {
  keyspace.read_level = level_code(kAny);
  keyspace.write_level = level_code(kAll);
  CHECK(plan(Operation::Read)->level == kAny);
  CHECK(plan(Operation::Scan)->level == kAny);
  CHECK(plan(Operation::Write)->level == kAll);
  CHECK(plan(Operation::Export)->level == kQuorum);
  CHECK(plan(Operation::Export, {kOne})->level == kOne);
  CHECK(plan(Operation::Read, {.takes_hints = false})->level == kOne);
  CHECK(plan(Operation::Write, {.level = kAny, .takes_hints = false})->level == kAny);
  CHECK(plan(Operation::Read)->deadline == loop.now() + 2s);
  CHECK(plan(Operation::Read, {.timeout = 1h})->timeout == options.max_timeout());
}

TEST_CASE_METHOD(Served, "access: there is no plan (no keyspace, too many clients, not serving)",
                 "[api]") {
  CHECK(access.plan(*caller, "other", Operation::Read, {}).error().code == ErrorCode::NotFound);
  caller->refusal = [] { return Error{ErrorCode::Overloaded, "too many clients"}; };
  for (const auto operation :
       {Operation::Read, Operation::Write, Operation::Scan, Operation::Export}) {
    CHECK(plan(operation).error().code == ErrorCode::Overloaded);
  }
  CHECK(plan(Operation::Inspect).ok());
  view = nullptr;
  CHECK(plan(Operation::Inspect).error().code == ErrorCode::NotReady);
}

TEST_CASE_METHOD(Served, "update: it replaces what a read at the level of the write finds",
                 "[api]") {
  CHECK(update(kPut).value().reply.outcome == Outcome::Ok);
  CHECK(reads.at(0).level == kAll);
  CHECK(writes.at(0).context == "seen");
  seen = with_values(2);
  CHECK(update(kPut).value().end == End::Conflict);
  CHECK(writes.size() == 1);
  CHECK(update({{"k", "v"}, Replaces::AllValues}).value().end == End::Sent);
  CHECK(writes.at(1).context == "seen");
}

TEST_CASE_METHOD(Served, "update: only a put at any goes on (no replica can be read)", "[api]") {
  seen = refused_read({ErrorCode::Unavailable, "why"}, {});
  CHECK(update(kPut).value().end == End::ReadFailed);
  CHECK(writes.empty());
  CHECK(update({{"k", std::nullopt}, Replaces::AllValues}, kAny).value().end == End::ReadFailed);
  CHECK(update(kPut, kAny).value().end == End::Sent);
  CHECK_FALSE(writes.at(0).context);
  for (const Bytes& token : {Bytes(), Bytes("earlier")}) {
    const Plan strict =
        *plan(Operation::Write, {.level = kAny, .at_least = at_least_of({token}, false)});
    CHECK(end_after_read(strict, kPut, seen, loop.now(), loop.now()).has_value() == !token.empty());
    CHECK(mark_of_read(strict, seen).is_degraded == !token.empty());
  }
  seen.error->code = ErrorCode::Overloaded;
  CHECK(update(kPut, kAny).value().end == End::ReadFailed);
}

TEST_CASE_METHOD(Served, "update: a session is told the state that a delete has found absent",
                 "[api]") {
  const auto end = [this](const AtLeastPtr& tokens) {
    const Plan wanted = *plan(Operation::Write, {.at_least = tokens});
    return end_after_read(wanted, kCountedDelete, with_values(0), loop.now(), loop.now()).value();
  };
  CHECK(end(at_least_of({""}, false)).reply.context == "seen");
  CHECK(end(nullptr).reply.context.empty());
}

TEST_CASE_METHOD(Served, "access: the tokens of a session count while they are held", "[api]") {
  Access small{parts.world(options, "joining"), {.bytes_most = 100_KiB}};
  AtLeastPtr first = at_least_of({Bytes(30_KiB, 'x'), Bytes(30_KiB, 'y')}, false), second = first;
  REQUIRE(count_tokens(small, caller, first).ok());
  CHECK(first->tokens == second->tokens);
  CHECK(count_tokens(small, caller, second).error().code == ErrorCode::Overloaded);
  first = nullptr;
  CHECK(count_tokens(small, caller, second).ok());
}

TEST_CASE_METHOD(Served, "update: nothing is written (no time is left, the caller has left)",
                 "[api]") {
  read_takes = 1960ms;
  CHECK(update(kPut).value().end == End::TimedOut);
  read_takes = 1940ms;
  CHECK(update(kPut).value().end == End::Sent);
  loop.start_timer(loop.now() + 1s, [this] { caller->has_left = true; });
  CHECK_FALSE(update(kPut));
  CHECK(writes.size() == 1);
}

TEST_CASE_METHOD(Served, "update: a delete of nothing is sent only where the last writer wins",
                 "[api]") {
  seen = with_values(0);
  CHECK(update(kCountedDelete).value().end == End::NothingToDelete);
  CHECK(writes.empty());
  keyspace.conflict_rule = membership::ConflictRule::LastWriterWins;
  CHECK(update(kCountedDelete).value().values_found == 0U);
  CHECK_FALSE(writes.at(0).context);
  CHECK(update(kPut).value().end == End::Sent);
  CHECK(reads.size() == 2);  // the put needed none
}

TEST_CASE_METHOD(Served, "update: siblings that are written in part are unknown", "[api]") {
  const Update three{{"k", "a"}, Replaces::OneValue, false, {{"b"}, {"c"}}};
  writes_ok = 1;
  CHECK(update(three).value().reply.outcome == Outcome::Unknown);
  REQUIRE(writes.size() == 2);
  CHECK(writes[1].value == "b");
  CHECK(writes[1].context == "seen");
  CHECK(update(three).value().reply.outcome == Outcome::NotWritten);
  keyspace.conflict_rule = membership::ConflictRule::LastWriterWins;
  CHECK(update(three).value().end == End::Refused);
  CHECK(writes.size() == 3);
}

}  // namespace
}  // namespace parley::api::kv
