#include "api/capnp/call_sorter.h"

#include <kj/exception.h>

#include "tests/catch.h"
#include "tests/unit/api/raw_messages.h"

namespace parley::api {
namespace {

using Way = CallSorter::Way;
using fake::bootstrap;
using fake::finish;
using fake::get;
using fake::key_value;
using fake::release;
using fake::RpcMessage;
using fake::Target;

constexpr std::uint32_t kService = 7;
const Target kTarget{kService};

// A client that asks, and what the library says to it.
struct Conversation {
  explicit Conversation(std::size_t unfinished_most = 100) : sorter(unfinished_most) {}

  CallSorter::Sorted ask(const Bytes& bytes, bool free = true) {
    capnp::FlatArrayMessageReader reader(words(bytes));
    return sorter.sort(reader.getRoot<RpcMessage>(), free);
  }
  Way way(const Bytes& bytes, bool free = true) { return ask(bytes, free).way; }
  void library_returns(std::uint32_t question, std::optional<std::uint32_t> capability = {}) {
    const Bytes bytes = fake::rpc_message([&](RpcMessage::Builder out) {
      out.initReturn().setAnswerId(question);
      auto results = out.getReturn().initResults();
      if (capability) results.initCapTable(1)[0].setSenderHosted(*capability);
    });
    capnp::FlatArrayMessageReader reader(words(bytes));
    sorter.note_written(reader.getRoot<RpcMessage>());
  }
  // As every client begins.
  void begin() {
    CHECK(way(bootstrap(0)) == Way::Library);
    CHECK(way(key_value(1, {0, true, false})) == Way::Library);
    CHECK(way(get(2, {1, true})) == Way::Library);  // pipelined
    library_returns(0, 3);
    library_returns(1, kService);
    library_returns(2);
    for (const std::uint32_t question : {0U, 1U, 2U}) {
      CHECK(way(finish(question)) == Way::Library);
    }
  }

  CallSorter sorter;

 private:
  kj::ArrayPtr<const capnp::word> words(const Bytes& bytes) {
    return {reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / 8};
  }
};

TEST_CASE("call sorter: put, delete and get go the short way once the service is known",
          "[api][client]") {
  Conversation client;
  CHECK(client.way(get(9, kTarget)) == Way::Library);
  client.library_returns(9);
  CHECK(client.way(finish(9)) == Way::Library);
  client.begin();
  const auto method = [](std::uint16_t number) {
    return get(5, kTarget, "k", [number](auto call) { call.setMethodId(number); });
  };
  const std::pair<std::uint16_t, Way> ways[] = {{fake::kPut, Way::Put},
                                                {fake::kDelete, Way::Delete},
                                                {fake::kGet, Way::Get},
                                                {fake::kPutMany, Way::Library},
                                                {fake::kGetMany, Way::Library},
                                                {5, Way::Library},
                                                {10, Way::Apply},
                                                {11, Way::Batch},
                                                {12, Way::Library},
                                                {99, Way::Library}};
  for (const auto& [number, way] : ways) {
    INFO("method " << number);
    const auto asked = client.ask(method(number));
    CHECK(asked.way == way);
    if (way == Way::Library) {
      client.library_returns(5);
      CHECK(client.way(finish(5)) == Way::Library);
    } else {
      CHECK(client.sorter.answer(asked));
      CHECK(client.way(finish(5)) == Way::Finished);
    }
  }
}

TEST_CASE("call sorter: what is not plain is the library's", "[api][client]") {
  Conversation client;
  client.begin();
  CHECK(client.way(get(10, kTarget), false) == Way::Library);  // the short way is not free
  CHECK(client.way(get(11, {kService + 1})) == Way::Library);
  CHECK(client.way(get(12, kTarget, "k",
                       [](auto call) { call.initSendResultsTo().setYourself(); })) == Way::Library);
  CHECK(client.way(get(13, kTarget, "k", [](auto call) {
    call.getParams().initCapTable(1)[0].setSenderHosted(1);
  })) == Way::Library);
  CHECK(client.way(get(14, kTarget, "k", [](auto call) { call.setInterfaceId(1); })) ==
        Way::Library);
  CHECK(client.way(get(15, kTarget)) == Way::Get);
}

TEST_CASE("call sorter: a question stays with its owner until Return and Finish", "[api][client]") {
  Conversation client;
  client.begin();
  const auto first = client.ask(get(2, kTarget));
  const auto second = client.ask(get(3, kTarget));
  REQUIRE(first.way == Way::Get);
  CHECK(client.way(get(2, kTarget)) == Way::IdInUse);
  CHECK(client.way(bootstrap(3)) == Way::IdInUse);

  CHECK(client.sorter.answer(second));
  CHECK(client.way(get(3, kTarget)) == Way::IdInUse);  // not finished
  CHECK(client.way(finish(3)) == Way::Finished);

  CHECK(client.way(finish(2)) == Way::Cancelled);
  const auto later = client.ask(get(2, kTarget));
  CHECK(later.way == Way::Get);
  CHECK_FALSE(client.sorter.answer(first));  // the answer of the cancelled one comes late
  CHECK(client.sorter.answer(later));

  // The library's, in both orders.
  CHECK(client.way(get(4, kTarget), false) == Way::Library);
  CHECK(client.way(get(4, kTarget)) == Way::Library);  // it refuses this one itself
  client.library_returns(4);
  CHECK(client.way(finish(4)) == Way::Library);
  CHECK(client.way(get(4, kTarget)) == Way::Get);
  CHECK(client.way(get(5, kTarget), false) == Way::Library);
  CHECK(client.way(finish(5)) == Way::Library);
  CHECK(client.way(get(5, kTarget)) == Way::Library);
  // One that nobody owns.
  CHECK(client.way(finish(77)) == Way::Library);
}

TEST_CASE("call sorter: a call on an answer goes to the answer's owner", "[api][client]") {
  Conversation client;
  client.begin();
  CHECK(client.way(get(2, kTarget)) == Way::Get);
  const auto on_value = client.ask(get(3, {2, true}), false);
  CHECK(on_value.way == Way::NoCapability);
  CHECK(client.sorter.answer(on_value));
  CHECK(client.way(get(4, {3, true})) == Way::NoCapability);
  CHECK(client.way(key_value(5, {2, true})) == Way::NoCapability);
  CHECK(client.way(get(6, {77, true})) == Way::Library);
}

TEST_CASE("call sorter: a service that may have been released is forgotten", "[api][client]") {
  Conversation client;
  client.begin();
  SECTION("by a Release") {
    CHECK(client.way(release(3)) == Way::Library);  // another capability
    CHECK(client.way(get(2, kTarget)) == Way::Get);
    CHECK(client.way(release(kService)) == Way::Library);
    CHECK(client.way(get(3, kTarget)) == Way::Library);
  }
  SECTION("by the Finish of the question that brought it") {
    CHECK(client.way(key_value(1, {3})) == Way::Library);
    client.library_returns(1, kService);
    CHECK(client.way(release(kService)) == Way::Library);
    CHECK(client.way(get(2, kTarget)) == Way::Get);  // one reference is left
    CHECK(client.way(finish(1, true)) == Way::Library);
    CHECK(client.way(get(3, kTarget)) == Way::Library);
  }
  SECTION("by what is rare") {
    CHECK(client.way(fake::rpc_message([](auto out) { out.initUnimplemented(); })) == Way::Library);
    CHECK(client.way(get(3, kTarget)) == Way::Library);
  }
  CHECK(client.way(key_value(20, {3})) == Way::Library);
  client.library_returns(20, kService + 1);
  CHECK(client.way(get(21, {kService + 1})) == Way::Get);
}

TEST_CASE("call sorter: the answer of keyValue() names the service from its Return to its Finish",
          "[api][client]") {
  Conversation client;
  client.begin();
  CHECK(client.way(key_value(1, {3})) == Way::Library);
  CHECK(client.way(get(2, {1, true})) == Way::Library);
  client.library_returns(1, kService);
  CHECK(client.way(get(3, {1, true})) == Way::Get);
  CHECK(client.way(get(4, {1, true, false})) == Way::Library);
  CHECK(client.way(finish(1, true)) == Way::Library);
  CHECK(client.way(get(5, {1, true})) == Way::Library);
  CHECK(client.way(get(6, kTarget)) == Way::Get);
}

TEST_CASE("call sorter: who leaves too much unfinished is served by the library", "[api][client]") {
  Conversation client(4);
  client.begin();
  for (const std::uint32_t question : {2U, 3U, 4U, 5U}) {
    CHECK(client.sorter.answer(client.ask(get(question, kTarget))));
  }
  CHECK(client.way(get(6, kTarget)) == Way::Library);
  CHECK(client.way(get(5, kTarget)) == Way::IdInUse);
  CHECK(client.way(finish(5)) == Way::Finished);
  CHECK(client.way(get(5, kTarget)) == Way::Library);
}

TEST_CASE("call sorter: a question that cannot be read is given to the library", "[api][client]") {
  Conversation client;
  client.begin();
  const auto asked = client.ask(get(2, kTarget));
  client.sorter.give_up(asked);
  CHECK_FALSE(client.sorter.answer(asked));
  client.library_returns(2);
  CHECK(client.way(finish(2)) == Way::Library);
  CHECK(client.way(get(2, kTarget)) == Way::Get);
}

}  // namespace
}  // namespace parley::api
