// Prepared messages say what Cap'n Proto would have written.
#include "tools/bench/load/parley_codec.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include "api/schema/client_codec.h"
#include "tests/catch.h"

using namespace parley;
using namespace parley::bench;
namespace schema = parley::api::schema;

namespace {

constexpr std::uint32_t kService = 7;

Bytes framed(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  return Bytes(words.asChars().begin(), words.asChars().size());
}

// What a node answers to the first words.
Bytes welcome() {
  capnp::MallocMessageBuilder message;
  auto answer = message.initRoot<capnp::rpc::Message>().initReturn();
  answer.setAnswerId(1);
  answer.initResults().initCapTable(1)[0].setSenderHosted(kService);
  return framed(message);
}

std::unique_ptr<Wire> open_wire(const ParleyTerms& terms) {
  auto wire = parley_wire(prepare_calls(terms), Random(1));
  Bytes out;
  wire->open(out);
  const Bytes said = welcome();
  ByteView in = said;
  Reply reply;
  REQUIRE(wire->hear(in, reply) == Wire::Heard::Other);
  REQUIRE(wire->is_open());
  return wire;
}

// Each whole message that was said.
std::vector<std::unique_ptr<capnp::FlatArrayMessageReader>> messages_in(const Bytes& said) {
  std::vector<std::unique_ptr<capnp::FlatArrayMessageReader>> out;
  kj::ArrayPtr<const capnp::word> left(reinterpret_cast<const capnp::word*>(said.data()),
                                       said.size() / sizeof(capnp::word));
  while (left.size() > 0) {
    out.push_back(std::make_unique<capnp::FlatArrayMessageReader>(left));
    left = {out.back()->getEnd(), left.end()};
  }
  return out;
}

Bytes answer_to_put(std::uint32_t question, schema::Outcome outcome, schema::ErrorCode code) {
  capnp::MallocMessageBuilder message;
  auto answer = message.initRoot<capnp::rpc::Message>().initReturn();
  answer.setAnswerId(question);
  auto result =
      answer.initResults().initContent().initAs<schema::KeyValue::PutResults>().initResult();
  result.setOutcome(outcome);
  auto failure = result.initFailure();
  failure.setCode(code);
  if (code == schema::ErrorCode::OVERLOADED) failure.setRetryAfterMs(250);
  result.setContext(client::data_of("seen"));
  return framed(message);
}

}  // namespace

TEST_CASE("parley_codec: a put carries its key, value and context (of any size)") {
  ParleyTerms terms;
  terms.write_level = "all";
  const auto wire = open_wire(terms);
  const Bytes key(16, 'k'), value(100, 'v');
  const std::size_t size = GENERATE(0U, 1U, 7U, 8U, 9U, 63U, 5000U);
  const Bytes context(size, 'c');
  const std::size_t unsent = GENERATE(0U, 3U);  // what the socket has left of the last batch
  Bytes said(unsent, 'u');
  wire->ask({3, true, key, value, context}, said);
  wire->ask({4, true, key, value, {}}, said);
  said.erase(0, unsent);
  const auto messages = messages_in(said);
  REQUIRE(messages.size() == 2);
  const auto call = messages[0]->getRoot<capnp::rpc::Message>().getCall();
  CHECK(call.getTarget().getImportedCap() == kService);
  const auto params = call.getParams().getContent().getAs<schema::KeyValue::PutParams>();
  CHECK(client::view_of(params.getWrite().getKey()) == key);
  CHECK(client::view_of(params.getWrite().getValue()) == value);
  CHECK(client::view_of(params.getWrite().getContext()) == context);
  CHECK(params.getWrite().getOpId().size() == 16);
  CHECK(client::read_level(params.getOptions().getLevel()) == "all");
  const auto next = messages[1]->getRoot<capnp::rpc::Message>().getCall();
  CHECK(next.getQuestionId() != call.getQuestionId());
  CHECK_FALSE(
      next.getParams().getContent().getAs<schema::KeyValue::PutParams>().getWrite().hasContext());
}

TEST_CASE("parley_codec: an answer is finished before its slot asks again") {
  const auto wire = open_wire({});
  const Bytes key(16, 'k'), value(100, 'v');
  Bytes said;
  wire->ask({0, true, key, value, {}}, said);
  const auto question =
      messages_in(said)[0]->getRoot<capnp::rpc::Message>().getCall().getQuestionId();
  const Bytes answer = answer_to_put(question, schema::Outcome::OK, schema::ErrorCode::NONE);
  ByteView in = answer;
  Reply reply;
  REQUIRE(wire->hear(in, reply) == Wire::Heard::Answer);
  CHECK(in.empty());
  CHECK(reply.slot == 0);
  CHECK(reply.verdict == Verdict::Ok);
  CHECK(reply.context == "seen");

  said.clear();
  wire->ask({0, false, key, {}, {}}, said);
  const auto messages = messages_in(said);
  REQUIRE(messages.size() == 2);
  CHECK(messages[0]->getRoot<capnp::rpc::Message>().getFinish().getQuestionId() == question);
  const auto call = messages[1]->getRoot<capnp::rpc::Message>().getCall();
  const auto params = call.getParams().getContent().getAs<schema::KeyValue::GetParams>();
  CHECK(client::view_of(params.getKey()) == key);
}

TEST_CASE("parley_codec: what a node refuses, and what it does not know") {
  const auto wire = open_wire({});
  const Bytes key(16, 'k'), value(100, 'v');
  Bytes said;
  wire->ask({0, true, key, value, {}}, said);
  const auto question =
      messages_in(said)[0]->getRoot<capnp::rpc::Message>().getCall().getQuestionId();
  const bool refused = GENERATE(true, false);
  const Bytes answer =
      answer_to_put(question, refused ? schema::Outcome::NOT_WRITTEN : schema::Outcome::UNKNOWN,
                    refused ? schema::ErrorCode::OVERLOADED : schema::ErrorCode::UNKNOWN);
  Reply reply;
  ByteView part = ByteView(answer).substr(0, answer.size() - 8);
  CHECK(wire->hear(part, reply) == Wire::Heard::Part);
  ByteView in = answer;
  REQUIRE(wire->hear(in, reply) == Wire::Heard::Answer);
  CHECK(reply.verdict == (refused ? Verdict::Refused : Verdict::Unknown));
  CHECK(reply.why == (refused ? "overloaded" : "unknown"));
  CHECK(reply.wait == (refused ? 250ms : 0ms));
}
