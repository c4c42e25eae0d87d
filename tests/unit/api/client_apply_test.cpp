// Commands, conditions and types between the client library and served nodes.
#include <capnp/message.h>

#include "api/capnp/kv_codec.h"
#include "api/client/apply_retries.h"
#include "api/schema/client_codec.h"
#include "base/collection.h"
#include "tests/unit/api/served_client.h"

namespace parley::fake {
namespace {

ErrorCode failure_of(const client::WriteResult& result) {
  return result.error.value_or(Error{ErrorCode::Internal, ""}).code;
}

replication::ApplyReply failed_apply(ErrorCode code, bool is_decided = false) {
  replication::ApplyReply reply{refusal(code), is_decided};
  if (code == ErrorCode::Unknown) reply.outcome = replication::Outcome::Unknown;
  return reply;
}

// Gives these replies first, and then runs the commands. nullopt: it keeps silent.
class ApplyNode {
 public:
  explicit ApplyNode(std::vector<std::optional<replication::ApplyReply>> first = {})
      : first_(std::move(first)) {
    node_.on_thread([this](ServedNode&) {
      node_.coordinator().on_apply = [this](const auto& request, const auto& done) {
        const std::size_t index = requests_.size();
        requests_.push_back(request);
        const auto reply = index < first_.size() ? first_[index] : node_.coordinator().run(request);
        if (reply) return done(*reply);
        node_.coordinator().unanswered.emplace_back([done](const auto&) {});
      };
    });
  }
  const Endpoint& at() const { return node_.at(); }
  auto connect() const { return client_of({at()}, 30s, false); }
  std::vector<replication::ApplyRequest> requests() {
    std::vector<replication::ApplyRequest> out;
    node_.on_thread([&](ServedNode&) { out = requests_; });
    return out;
  }

 private:
  const std::vector<std::optional<replication::ApplyReply>> first_;
  std::vector<replication::ApplyRequest> requests_;
  ServedNode node_{fresh_endpoint()};
};

TEST_CASE("client apply: a failed condition writes nothing, and brings the value", "[api][apply]") {
  ApplyNode node;
  const auto db = node.connect();
  const auto first = db->put_if("k", "one", {.if_absent = true, .fence = 7});
  REQUIRE(first.outcome == client::Outcome::Ok);
  CHECK(first.has_changed);
  for (const client::Condition& condition :
       {client::Condition{.if_absent = true}, {.if_version = "v0"}, {.fence = 6}}) {
    for (const auto& failed : {db->put_if("k", "two", condition), db->del_if("k", condition)}) {
      CHECK(failed.outcome == client::Outcome::NotWritten);
      CHECK(failure_of(failed) == ErrorCode::ConditionFailed);
      CHECK(failed.values.at(0).value == "one");
    }
  }
  CHECK(failure_of(db->put_if("k", "two", {})) == ErrorCode::InvalidArgument);
  CHECK(failure_of(db->del_if("k", {.fence = ~std::uint64_t{0}})) == ErrorCode::InvalidArgument);
  CHECK(failure_of(db->increment("k")) == ErrorCode::InvalidArgument);
  CHECK(failure_of(db->query("k", {{"DELETE"}})) == ErrorCode::InvalidArgument);
  CHECK(db->query("k", {{"GET"}}).replies.at(0).text == "one");
  CHECK(db->del_if("k", {.if_version = first.version}).outcome == client::Outcome::Ok);
  CHECK_FALSE(db->get("k").found);
}

TEST_CASE("client apply: only a new counter gets the expiry", "[api][apply]") {
  ApplyNode node;
  const auto db = node.connect();
  client::WriteOptions options;
  options.expiry = Expiry::at(kMaxExpiryTime);
  CHECK(db->increment("n", 5, options).number == 5);
  options.expiry = Expiry::after(1h);
  CHECK(db->increment("n", -7, options).number == -2);
  CHECK(db->query("n", {{"PEXPIRETIME"}}).replies.at(0).integer == kMaxExpiryTime.millis);
  options.expiry = Expiry::at({1});
  CHECK(db->increment("late", 1, options).number == 1);
  CHECK(db->query("late", {{"PEXPIRETIME"}}).replies.at(0).integer != -1);
}

TEST_CASE("client apply: a caller's time needs an op-id, and marks a retry", "[api][apply]") {
  ApplyNode node;
  const auto db = node.connect();
  client::WriteOptions options{.first_sent = {1'780'000'000'000}};
  CHECK(failure_of(db->increment("n", 1, options)) == ErrorCode::InvalidArgument);
  options.op.octets[0] = 1;
  CHECK(db->increment("n", 1, options).number == 1);
  const auto sent = node.requests().at(0);
  CHECK(sent.first_sent == options.first_sent);
  CHECK(sent.is_retry);
}

TEST_CASE("client apply: an open outcome is retried under the same op-id", "[api][apply]") {
  ApplyNode node({failed_apply(ErrorCode::Unknown), failed_apply(ErrorCode::Unavailable)});
  client::WriteOptions options;
  const bool is_chosen = GENERATE(false, true);
  if (is_chosen) options.op.octets[0] = 1;
  CHECK(node.connect()->increment("n", 1, options).number == 1);
  const auto sent = node.requests();
  REQUIRE(sent.size() == 3);
  CHECK((sent[0].op == options.op) == is_chosen);
  CHECK((sent[0].first_sent.millis == 0) == is_chosen);
  for (std::size_t i = 0; i < sent.size(); ++i) {
    CHECK(sent[i].op == sent[0].op);
    CHECK(sent[i].first_sent == sent[0].first_sent);
    CHECK(sent[i].is_retry == (i > 0));
  }
}

TEST_CASE("client apply: after an open attempt only a decided refusal stands", "[api][apply]") {
  const bool is_decided = GENERATE(false, true);
  ApplyNode node(
      {failed_apply(ErrorCode::Unknown), failed_apply(ErrorCode::ConditionFailed, is_decided)});
  CHECK(node.connect()->put_if("k", "v", {.if_absent = true}).outcome ==
        (is_decided ? client::Outcome::NotWritten : client::Outcome::Unknown));
}

TEST_CASE("client apply: a decided refusal ends the call (another node is silent)",
          "[api][apply]") {
  ApplyNode silent({std::nullopt}), other({failed_apply(ErrorCode::ConditionFailed, true)});
  const auto db = client_of({silent.at(), other.at()}, 3s, false);
  CHECK(failure_of(db->put_if("k", "v", {.if_absent = true})) == ErrorCode::ConditionFailed);
  CHECK(other.requests().at(0).is_retry);
}

TEST_CASE("client apply: a wrong clock is corrected by the node's", "[api][apply]") {
  auto skew = failed_apply(ErrorCode::ClockSkew);
  skew.now = {1'000'000};
  ApplyNode node({skew});
  CHECK(node.connect()->increment("n").number == 1);
  const auto second = node.requests().at(1);
  CHECK_FALSE(second.is_retry);
  CHECK(second.first_sent.millis / skew.now.millis == 1);
}

TEST_CASE("client apply: the next node gets the corrected time (the same round)", "[api][apply]") {
  auto skew = failed_apply(ErrorCode::ClockSkew);
  skew.now = {1'000'000};
  ApplyNode first({skew}), second;
  REQUIRE_FALSE(client_of({first.at(), second.at()}, 30s, false)->increment("n").error);
  CHECK(second.requests().at(0).first_sent == skew.now);
}

TEST_CASE("client apply: the time of a refusal is not used for other calls", "[api][apply]") {
  auto skew = failed_apply(ErrorCode::ClockSkew);
  skew.now = {1'000'000};
  ApplyNode node({skew, skew, skew});
  const auto client = node.connect();
  REQUIRE(client->increment("refused").error);
  REQUIRE_FALSE(client->increment("other").error);
  CHECK(node.requests().at(3).first_sent >= node.requests().at(0).first_sent);
}

TEST_CASE("apply retries: they end by their number and by the deadline", "[api][apply]") {
  client::ApplyResult unknown;
  unknown.outcome = client::Outcome::Unknown;
  client::ApplyRetries early(Instant{}, 2s), late(Instant{}, 2s);
  for (int round = 0; round < 3; ++round) CHECK(early.end_round(unknown, Instant{}).has_value());
  CHECK_FALSE(early.end_round(unknown, Instant{}).has_value());
  CHECK_FALSE(late.end_round(unknown, Instant{} + 1900ms).has_value());
}

TEST_CASE("client apply: replies of every kind arrive (deepest nesting)", "[api][apply]") {
  using Kind = CommandReply::Kind;
  replication::ApplyReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.replies = {{},
                   {Kind::Integer, -5},
                   {Kind::String, 0, "\xff"},
                   {Kind::Status, 0, "OK"},
                   {Kind::Error, 0, "ERR no"},
                   {Kind::Set},
                   {Kind::Map}};
  for (int i = 0; i < CommandReply::kMaxDepth; ++i) {
    reply.replies = {{Kind::Array, 0, {}, reply.replies}};
  }
  ApplyNode node({reply});
  CHECK((node.connect()->apply("k", {{"GET"}}).replies == reply.replies));
}

TEST_CASE("client apply: replies that fit no message do not hide a write", "[api][apply]") {
  replication::ApplyReply reply;
  reply.outcome = replication::Outcome::Ok;
  reply.has_changed = GENERATE(false, true);
  reply.replies = {{CommandReply::Kind::String, 0, Bytes(31_MiB, 'x')}};
  ApplyNode node({reply});
  CHECK(failure_of(node.connect()->apply("k", {{"GETDEL"}})) ==
        (reply.has_changed ? ErrorCode::Unknown : ErrorCode::TooLarge));
}

TEST_CASE("client apply: lists past the limits reach no coordinator", "[api][apply]") {
  ApplyNode node;
  const auto db = node.connect();
  CHECK(failure_of(db->apply("k", std::vector<Command>(1025, {"GET"}))) == ErrorCode::TooLarge);
  for (const std::size_t size : {6_MiB, 9_MiB}) {
    CHECK(failure_of(db->apply("k", {{"SET", Bytes(size, 'x')}})) == ErrorCode::TooLarge);
  }
  CHECK(node.requests().empty());
}

TEST_CASE("apply codec: a retry needs an op-id and a possible time", "[api][apply]") {
  capnp::MallocMessageBuilder message;
  auto request = message.initRoot<api::schema::Apply>();
  api::kv::Apply out;
  request.setIsRetry(true);
  CHECK_FALSE(api::read_apply(request, out).ok());
  request.setOpId(client::data_of("0123456789abcdef"));
  CHECK(api::read_apply(request, out).ok());
  request.setFirstSentMs(GENERATE(std::int64_t{-1}, kMaxExpiryTime.millis + 1));
  CHECK_FALSE(api::read_apply(request, out).ok());
}

TEST_CASE("client types: they pass through puts, batches, gets and scans", "[api][apply]") {
  ApplyNode node;
  const auto db = node.connect();
  const Bytes stored = encode_collection(ValueType::Hash, {"a", "b"});
  client::WriteOptions options;
  options.type = ValueType::Hash;
  options.level = "serial";
  CHECK(failure_of(db->put("k", "no hash", options)) == ErrorCode::InvalidArgument);
  CHECK(db->put("hash put", stored, options).level == "serial");
  db->put_if("hash if", stored, {.if_absent = true}, options);
  db->put_batch({{"hash item", stored, {}}, {"set item", stored, {}, {}, {}, ValueType::Set}},
                options);
  CHECK(db->get("set item").values.at(0).type == ValueType::Set);
  client::ScanOptions all;
  all.wants = client::ScanWants::Values;
  const auto rows = db->scan(all).rows;
  CHECK(rows.size() == 4);
  for (const auto& row : rows) CHECK(row.key.starts_with(to_text(row.values.at(0).type)));
}

}  // namespace
}  // namespace parley::fake
