// Which unknown outcomes name an alternative, wherever in the cluster their error was made.
#include "replication/peer_calls.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

// It is empty if the outcome is unknown, and names none.
std::string alternative_of(const WriteReply& reply) {
  REQUIRE(reply.outcome == Outcome::Unknown);
  const std::string& message = reply.error.value().message;
  return message.substr(std::min(message.find("available instead"), message.size()));
}

struct Advising : LayoutCluster {
  void silence_owners(Verb verb) {
    for (const std::size_t owner : own) refuse(owner, verb, std::nullopt);
  }
  void let_owners_answer(const auto& call, const auto& reply) {
    for (const std::size_t owner : own) {
      nodes[owner].rpc->serve(
          call.verb, call.admission,
          [bytes = call.reply.encode(reply)](const auto&, const auto& respond) { respond(bytes); });
    }
  }
};

TEST_CASE_METHOD(Advising, "alternative: a write names one if too few have answered",
                 "[alternative]") {
  std::size_t at = other;
  SECTION("to its origin, which was asked") {
    at = own[0];
    silence_owners(Verb::StoreCopy);
  }
  SECTION("to the origin that it was forwarded to") {
    for (const std::size_t owner : own) refuse(owner, Verb::StoreCopy, ErrorCode::Overloaded);
  }
  SECTION("to the node that has forwarded it") { silence_owners(Verb::CoordinatePut); }
  CHECK_THAT(alternative_of(put(at, "k", "v", "quorum")), Catch::Contains("the level one"));
}

TEST_CASE_METHOD(Advising, "alternative: a command names one if no owner answers",
                 "[alternative]") {
  silence_owners(Verb::Lead);
  CHECK_THAT(alternative_of(apply(other, wanting({{"INCR"}}))), Catch::Contains("a CRDT counter"));
  CHECK_THAT(alternative_of(apply(other, wanting({{"ADD", "1"}}))),
             Catch::Contains("the level one"));
}

TEST_CASE_METHOD(Advising, "alternative: a command that a majority has applied names none",
                 "[alternative]") {
  refuse(own[2], Verb::StoreCopy, ErrorCode::Overloaded);
  CHECK(alternative_of(apply(other, wanting({{"INCR"}}, "all"))).empty());
}

// A node of 0.6 never sets the field, whatever its words are.
TEST_CASE_METHOD(Advising, "alternative: the error of another node gets one only by its field",
                 "[alternative]") {
  const bool is_set = GENERATE(false, true);
  const SerialReply reply = SerialReply::failure(
      {ErrorCode::Unknown, "1 of 2 required replicas acked in time", 0, is_set});
  let_owners_answer(kCoordinatePut, reply);
  let_owners_answer(kLead, reply);
  CHECK(alternative_of(put(other, "k", "v", "quorum")).empty() == !is_set);
  CHECK(alternative_of(apply(other, wanting({{"INCR"}}))).empty() == !is_set);
  CHECK(alternative_of(apply(other, wanting({{"ADD", "1"}}))).empty() == !is_set);
}

}  // namespace
}  // namespace parley::replication::test
