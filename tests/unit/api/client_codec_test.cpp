// The encoders of one end against the decoders of the other. released_codec_test.cpp holds these
// decoders to the bytes of the releases.
#include "api/schema/client_codec.h"

#include <capnp/message.h>

#include "api/capnp/kv_codec.h"
#include "tests/catch.h"

namespace parley::client {
namespace {

TEST_CASE("codec: a write request means the same at both ends", "[api]") {
  OpId op;
  op.octets[0] = 9;
  capnp::MallocMessageBuilder message;
  write_write("key", Bytes("value"), Bytes("ctx"), op, message.initRoot<schema::Write>());
  const auto in = message.getRoot<schema::Write>().asReader();
  api::kv::Write out, erase, blind;
  REQUIRE(api::read_write(in, false, out).ok());
  CHECK(out.key == "key");
  CHECK(out.value == Bytes("value"));
  CHECK(out.context == Bytes("ctx"));
  CHECK(out.op == op);
  REQUIRE(api::read_write(in, true, erase).ok());
  CHECK_FALSE(erase.value.has_value());
  capnp::MallocMessageBuilder bare;
  write_write("key", std::nullopt, Bytes(), OpId{}, bare.initRoot<schema::Write>());
  REQUIRE(api::read_write(bare.getRoot<schema::Write>().asReader(), false, blind).ok());
  CHECK(blind.context.empty());
  CHECK(blind.op.is_nil());
  CHECK(bare.getRoot<schema::Write>().getIsDelete());
  bare.getRoot<schema::Write>().setOpId(data_of("short"));
  CHECK(api::read_write(bare.getRoot<schema::Write>().asReader(), false, blind).error().code ==
        ErrorCode::InvalidArgument);
}

TEST_CASE("codec: a receipt means the same at both ends", "[api]") {
  using replication::ReplicaState;
  replication::WriteReply reply;
  reply.outcome = replication::Outcome::Unknown;
  reply.error = Error{ErrorCode::Unknown, "late", 0};
  reply.version = "v";
  reply.context = "c";
  reply.level = {replication::Level::Kind::Number, 2};
  reply.required = 2;
  for (const auto state : {ReplicaState::Durable, ReplicaState::Memory, ReplicaState::Hinted,
                           ReplicaState::Failed, ReplicaState::NoAnswer, ReplicaState::Pending}) {
    reply.replicas.push_back({NodeId{}, "127.0.0.1", state, "h"});
  }
  reply.hint_holders = {"h"};
  capnp::MallocMessageBuilder message;
  api::write_result(reply, message.initRoot<schema::WriteResult>());
  const auto out = read_result(message.getRoot<schema::WriteResult>().asReader());
  CHECK(out.outcome == Outcome::Unknown);
  CHECK(out.error->code == ErrorCode::Unknown);
  CHECK(out.error->message == "late");
  CHECK(out.version == "v");
  CHECK(out.context == "c");
  CHECK(out.level == "2");
  CHECK(out.required == 2);
  std::string states;
  for (const auto& replica : out.replicas) states += replica.state + " ";
  CHECK(states == "durable memory hinted failed no_answer pending ");
  CHECK(out.hint_holders == std::vector<std::string>{"h"});
}

TEST_CASE("codec: a read's answer means the same at both ends", "[api]") {
  replication::ReadReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.found = reply.from_hint = true;
  reply.values = {{Bytes("\0\xff", 2), "v1"}, {"b", "v2"}};
  reply.context = "c";
  reply.level = {replication::Level::Kind::Any, 0};
  reply.required = 1;
  reply.asked = 2;
  reply.answered = 3;
  reply.agreed = 4;
  reply.repaired = 5;
  capnp::MallocMessageBuilder message;
  api::write_result(reply, message.initRoot<schema::ReadResult>());
  const auto out = read_result(message.getRoot<schema::ReadResult>().asReader());
  CHECK(out.outcome == Outcome::Ok);
  CHECK_FALSE(out.error.has_value());
  CHECK(out.found);
  CHECK(out.from_hint);
  REQUIRE(out.values.size() == 2);
  CHECK(out.values[0].value == Bytes("\0\xff", 2));
  CHECK(out.values[1].version == "v2");
  CHECK(out.level == "any");
  CHECK(out.required == 1);
  CHECK(out.asked == 2);
  CHECK(out.answered == 3);
  CHECK(out.agreed == 4);
  CHECK(out.repaired == 5);
}

TEST_CASE("codec: a trace means the same at both ends", "[api]") {
  NodeId node;
  node.octets[0] = 9;
  const std::vector<replication::TraceRow> rows = {{node, "127.0.0.1", "mint", 5, 700, "ok"},
                                                   {node, "127.0.0.2", "write", 710, -1, ""}};
  replication::WriteReply written;
  written.trace = rows;
  replication::ReadReply read;
  read.trace = rows;
  const auto check = [&](const auto& out) {
    REQUIRE(out.trace.size() == 2);
    CHECK(out.trace[0].node == to_text(node));
    CHECK(out.trace[0].address == "127.0.0.1");
    CHECK(out.trace[0].what == "mint");
    CHECK(out.trace[0].sent_us == 5);
    CHECK(out.trace[0].answered_us == 700);
    CHECK(out.trace[0].outcome == "ok");
    CHECK(out.trace[1].answered_us == -1);
    CHECK(out.trace[1].outcome.empty());
  };
  capnp::MallocMessageBuilder write_message, read_message;
  api::write_result(written, write_message.initRoot<schema::WriteResult>());
  check(read_result(write_message.getRoot<schema::WriteResult>().asReader()));
  api::write_result(read, read_message.initRoot<schema::ReadResult>());
  check(read_result(read_message.getRoot<schema::ReadResult>().asReader()));
}

TEST_CASE("codec: an empty message is no success", "[api]") {
  capnp::MallocMessageBuilder message;
  const auto out = read_result(message.initRoot<schema::WriteResult>().asReader());
  CHECK(out.outcome == Outcome::Unknown);
  CHECK(out.error.has_value());
}

TEST_CASE("codec: options mean the same at both ends", "[api]") {
  const bool is_background = GENERATE(false, true), trace = GENERATE(false, true);
  const auto through = [&](auto options, auto out) {
    options.keyspace = "orders";
    options.level = "2";
    options.trace = trace;
    options.is_background = is_background;
    write_options(options, 70000, out);
    api::kv::Options read;
    REQUIRE(api::read_options(out.asReader(), read).ok());
    CHECK(text_of(out.getKeyspace()) == "orders");
    CHECK(out.getNeeds() == 0);
    CHECK(read.level == replication::Level{replication::Level::Kind::Number, 2});
    CHECK(read.timeout == Duration(70s));
    CHECK(read.trace == trace);
    CHECK(read.is_background == is_background);
    CHECK_FALSE(read.others_left);
    return read;
  };
  capnp::MallocMessageBuilder write_message, read_message;
  WriteOptions write;
  write.memory_durability = !trace;
  write.ignores_default_ttl = !is_background;
  const auto written = through(write, write_message.initRoot<schema::WriteOptions>());
  CHECK((written.durability == storage::Durability::Memory) == write.memory_durability);
  CHECK(written.ignores_default_ttl == write.ignores_default_ttl);
  ReadOptions read;
  read.or_level = "any";
  CHECK(through(read, read_message.initRoot<schema::ReadOptions>()).or_level ==
        replication::Level{replication::Level::Kind::Any, 0});
}

TEST_CASE("codec: levels go through as text and as numbers", "[api]") {
  for (const std::string text :
       {"", "all", "quorum", "local_quorum", "each_quorum", "one", "any", "1", "3", "4294967295"}) {
    REQUIRE(check_level_text(text).ok());
    capnp::MallocMessageBuilder message;
    write_level(text, message.initRoot<schema::Level>());
    const auto in = message.getRoot<schema::Level>().asReader();
    CHECK(read_level(in) == text);
    const auto level = api::read_level(in);
    REQUIRE(level.ok());
    CHECK(level->has_value() == !text.empty());
    if (*level) CHECK(replication::to_text(**level) == text);
  }
  for (const std::string text : {"0", "-1", "+1", "1x", "most", "ALL ", "4294967296"}) {
    CHECK(check_level_text(text).error().code == ErrorCode::InvalidArgument);
  }
  capnp::MallocMessageBuilder message;
  message.initRoot<schema::Level>().setNumber(0);
  CHECK_FALSE(api::read_level(message.getRoot<schema::Level>().asReader()).ok());
}

TEST_CASE("codec: every error code has one number at both ends", "[api]") {
  const auto last = static_cast<std::uint16_t>(ErrorCode::ConditionFailed);
  for (std::uint16_t n = 1; n <= last; ++n) {
    const auto code = static_cast<ErrorCode>(n);
    capnp::MallocMessageBuilder message;
    write_failure({code, "m", 5}, message.initRoot<schema::Failure>());
    const auto in = message.getRoot<schema::Failure>().asReader();
    CHECK(static_cast<std::uint16_t>(in.getCode()) == n);
    CHECK(read_failure(in)->code == code);
    CHECK(read_failure(in)->message == "m");
    CHECK(read_failure(in)->retry_after_ms == 5);
  }
  for (const int unknown : {0, last + 1, 999}) {
    CHECK(from_schema(static_cast<schema::ErrorCode>(unknown)) == ErrorCode::Internal);
  }
  capnp::MallocMessageBuilder none;
  CHECK_FALSE(read_failure(none.initRoot<schema::Failure>().asReader()).has_value());
}

TEST_CASE("codec: a topology goes through; nodes that cannot be dialled are left out", "[api]") {
  Topology in;
  in.ring_digest = 77;
  in.replication_factor = 3;
  in.nodes.resize(2);
  in.nodes[0].node.octets[0] = 1;
  in.nodes[0].client = {"127.0.0.1", 7400};
  in.nodes[0].up = true;
  in.nodes[0].slots = {5, 6};
  in.nodes[1].client = {"no.address", 7400};
  capnp::MallocMessageBuilder message;
  write_topology(in, message.initRoot<schema::Topology>());
  const auto out = read_topology(message.getRoot<schema::Topology>().asReader());
  CHECK(out.ring_digest == 77);
  CHECK(out.replication_factor == 3);
  REQUIRE(out.nodes.size() == 1);
  CHECK(out.nodes[0].client == in.nodes[0].client);
  CHECK(out.nodes[0].up);
  CHECK(out.nodes[0].slots == in.nodes[0].slots);
  CHECK(out.nodes[0].rack.empty());
  in.nodes[0].rack = "r1";
  capnp::MallocMessageBuilder racked;
  write_topology(in, racked.initRoot<schema::Topology>());
  CHECK(read_topology(racked.getRoot<schema::Topology>().asReader()).nodes[0].rack == "r1");
}

TEST_CASE("codec: an answer counts no more while it is on its way than it takes", "[api][client]") {
  replication::ReadReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.values.resize(GENERATE(as<std::size_t>{}, 0, 1, 20), {Bytes(104, 'v'), "v1"});
  reply.found = !reply.values.empty();
  capnp::MallocMessageBuilder message;
  const auto result = message.initRoot<api::schema::ReadResult>();
  api::write_result(reply, result);
  CHECK(api::kv::reply_bytes_least(reply) >= 104 * reply.values.size());
  CHECK(api::kv::reply_bytes_least(reply) <= result.totalSize().wordCount * sizeof(capnp::word));
}

TEST_CASE("client codec: every text is UTF-8, whatever users' bytes were put into it", "[api]") {
  const std::vector<std::pair<std::string, std::string>> texts = {
      {"", ""},
      {"plain \xc3\xa9\xf0\x9f\x98\x80", "plain \xc3\xa9\xf0\x9f\x98\x80"},
      {"a\xff\xc3\xa9", "a\xef\xbf\xbd\xc3\xa9"},
      {"cut \xe2\x82", "cut \xef\xbf\xbd\xef\xbf\xbd"},
      {"\xed\xa0\x80", "\xef\xbf\xbd\xef\xbf\xbd\xef\xbf\xbd"}};
  for (const auto& [in, out] : texts) {
    CHECK(as_utf8(in) == out);
    capnp::MallocMessageBuilder message;
    auto failure = message.initRoot<schema::Failure>();
    write_failure(Error{ErrorCode::NotFound, in, 0}, failure);
    CHECK(text_of(failure.asReader().getMessage()) == out);
  }
}

}  // namespace
}  // namespace parley::client
