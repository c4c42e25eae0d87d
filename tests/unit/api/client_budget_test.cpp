// The memory and the time that all ports share.
#include "api/capnp/admin/admin_methods.h"
#include "api/capnp/connection_meter.h"
#include "api/http/in_turn.h"
#include "api/json/json_draft.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

TEST_CASE("client budget: a full port keeps out neither small requests nor other ports",
          "[budget]") {
  const auto node = std::make_shared<SharedBytes>(SharedBytes{32_MiB});
  CallGate full({}, node), other({}, node);
  const auto caller = std::make_shared<kv::Caller>();
  {
    const auto all = full.enter(caller, 1, 32_MiB);
    REQUIRE(all.ok());
    CHECK_FALSE(full.enter(caller, 1, 1_MiB).ok());
    CHECK(full.enter(caller, 1, 100).ok());
    CHECK(other.enter(caller, 1, 2_MiB).ok());
    CHECK_FALSE(other.enter(caller, 1, 3_MiB).ok());
  }
  CHECK(node->held == 0);
}

TEST_CASE_METHOD(fake::RedisWorld,
                 "client budget: large messages are received in turn (memory is short)",
                 "[budget]") {
  REQUIRE(options.max_client_bytes.set(32_MiB).ok());
  const auto state = std::make_shared<ServeState>(kv_parts.world(options), CallLimits{});
  bool has_resumed = false, is_given_up = false;
  ConnectionMeter deaf(state), first(state), second(state, [&] { is_given_up = true; });
  CHECK(deaf.hold_output(1_MiB));
  CHECK_FALSE(deaf.hold_output(20_MiB));
  CHECK(first.hold_input({128_KiB, 7_MiB, 0}, [] {}));
  CHECK_FALSE(second.hold_input({128_KiB, 7_MiB, 0}, [&] { has_resumed = true; }));
  CHECK_FALSE(first.hold_input({128_KiB, 7_MiB, 1}, [] {}));
  world.run_for(1ms);
  CHECK(has_resumed);
  CHECK(second.hold_input({256_KiB, 6_MiB, 0}, [] {}));
  CHECK_FALSE(is_given_up);
  world.run_for(2s);
  CHECK(is_given_up);
}

TEST_CASE_METHOD(fake::RedisWorld,
                 "client budget: scripts are compiled in turn, or refused in time", "[budget]") {
  port.reset();
  MetricRegistry metrics;
  const KvWorld kv = kv_parts.world(options);
  const auto opened = open_redis_port(at, kv, admin, 8, node.network(), {}, metrics);
  REQUIRE(opened.ok());
  const bool is_late = GENERATE(false, true);
  kv.budget->coding.spend(is_late ? 400'000_MiB : 4000_MiB);
  const auto client = visit();
  client->connection->send(
      "SCRIPT LOAD 'return 1'\r\nSCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db\r\n");
  CHECK(ask("PING\r\n") == "+PONG\r\n");
  CHECK(client->received.empty());
  world.run_for(31s);
  CHECK(client->received.starts_with(is_late ? "-OVERLOADED written=no" : "$40"));
  CHECK(client->received.ends_with(is_late ? ":0\r\n" : ":1\r\n"));
  CHECK(kv.budget->coding.waiting() == 0);
  CHECK(kv.budget->refused == (is_late ? 1U : 0U));
}

TEST_CASE_METHOD(fake::RedisWorld, "client budget: a transaction that gets no turn is counted",
                 "[budget]") {
  port.reset();
  view->redis_compat = true;
  MetricRegistry metrics;
  const KvWorld kv = kv_parts.world(options);
  const auto opened = open_redis_port(at, kv, admin, 8, node.network(), {}, metrics);
  REQUIRE(opened.ok());
  kv.budget->coding.spend(400'000_MiB);
  const auto client = visit();
  client->connection->send("MULTI\r\nSET a 1\r\nSET b 2\r\nEXEC\r\n");
  world.run_for(31s);
  CHECK(client->received.find("-OVERLOADED written=no") != Bytes::npos);
  CHECK(kv.budget->refused == 1);
}

TEST_CASE_METHOD(fake::RedisWorld, "client budget: an overloaded admin call is counted once",
                 "[budget]") {
  using Params = schema::Admin::IntervalSumsParams;
  using Results = schema::Admin::IntervalSumsResults;
  kv::Access access(kv_parts.world(options), {});
  const kv::Caller caller;
  const auto finish = [](const UntypedAdminCall::WriteResults& write) {
    capnp::MallocMessageBuilder message;
    write(message.getRoot<capnp::AnyPointer>());
    CHECK(message.getRoot<Results>().hasFailure());
  };
  const AdminCall<Params, Results> call{{admin, access, caller, finish}, {}};
  const Error busy{ErrorCode::Overloaded, "too many backups are under way"};
  call.reply()(Status(busy));
  CHECK(access.budget().refused == 1);
  call.fail(access.refuse(busy));
  CHECK(access.budget().refused == 2);
}

TEST_CASE_METHOD(fake::RedisWorld, "client budget: JSON is encoded in turn, or refused in time",
                 "[budget]") {
  kv::Access access(kv_parts.world(options), {});
  const bool is_late = GENERATE(false, true);
  access.budget().coding.spend(is_late ? 400'000_MiB : 4000_MiB);
  int status = 0;
  auto answer = in_turn<int>(
      access, 1_MiB, [] { return 200; }, [](const Error&) { return 503; });
  const auto told = answer.then([&status](int got) { status = got; }).eagerlyEvaluate(nullptr);
  CHECK(access.budget().coding.waiting() == 1);
  world.run_for(31s);
  CHECK(status == (is_late ? 503 : 200));
  CHECK(access.budget().coding.waiting() == 0);
  CHECK(access.budget().refused == (is_late ? 1U : 0U));
}

TEST_CASE_METHOD(fake::RedisWorld,
                 "client budget: it counts the refusals of all ports, and no waits", "[budget]") {
  const KvWorld shared = kv_parts.world(options);
  kv::Access one(shared, {.connection_calls_most = 1}), other(shared, {.bytes_most = 1_MiB});
  const auto caller = std::make_shared<kv::Caller>();
  CHECK_FALSE(one.admit(caller, 2, 0).ok());
  CHECK_FALSE(other.extend(caller, 0, 2_MiB).ok());
  CHECK_FALSE(other.admit_answer(*caller, 2 * options.max_client_bytes()).ok());
  CHECK(shared.budget->refused == 3);
  CHECK(shared.budget->last_refusal == CallGate::node_is_full().message);

  CHECK(one.admit(caller, 1, 0).ok());
  CHECK_FALSE(other.try_extend(caller, 0, 2_MiB).ok());
  one.drain();
  CHECK_FALSE(one.admit(caller, 1, 0).ok());
  CHECK(shared.budget->refused == 3);
}

TEST_CASE("json draft: its text is that of the library, however it is cut", "[budget]") {
  Random random(5);
  const std::vector<Bytes> wide = {"\u00e4", "\u07ff",     "\u0800",    "\u2028",
                                   "\uffff", "\U00010000", "\U0010ffff"};
  for (int round = 0; round < 50; ++round) {
    Bytes text = round % 5 == 0 ? "\xff\xe2" : "";
    for (auto left = random.below(3000); left > 0; --left)
      text += random.below(4) == 0 ? wide[random.below(wide.size())]
                                   : Bytes(1, static_cast<char>(random.below(128)));
    const Json json = {
        {text, {text, -1, UINT64_MAX, 0.1, nullptr, true, Json::array(), Json::object()}},
        {"", ""}};
    CHECK(json_text(json) == json.dump(-1, ' ', false, Json::error_handler_t::replace));
    const std::string draft = json_draft(json);
    std::string ascii;
    for (ByteView rest = draft; !rest.empty();)
      rest.remove_prefix(escape_draft(rest, JsonCharset::Ascii, ascii.size() + 1, ascii));
    CHECK(ascii == json.dump(-1, ' ', true, Json::error_handler_t::replace));
  }
}

}  // namespace
}  // namespace parley::api
