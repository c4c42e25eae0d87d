#include "api/client/held_finishes.h"

#include <capnp/rpc-twoparty.h>

#include "tests/unit/api/raw_messages.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::client {
namespace {

struct Held : runtime::KjPair {
  Held() {
    connect([&](auto made) { node.take(std::move(made)); },
            [&](auto made) {
              stream = runtime::kj_stream(with_held_finishes(std::move(made), there.loop()), {});
            });
  }
  Bytes arrives_in(Duration span) {
    world.run_for(span);
    return std::exchange(node.received, {});
  }
  runtime::RawEnd node;
  kj::Own<kj::AsyncIoStream> stream;
};

TEST_CASE("held finishes: the library's Finish leaves with the next call, or after a while",
          "[api][client]") {
  Held held;
  capnp::TwoPartyClient rpc(*held.stream);
  auto service = rpc.bootstrap().castAs<api::schema::KeyValue>();
  kj::Promise<void> call = service.getRequest().send().ignoreResult();
  CHECK_FALSE(held.arrives_in(5ms).empty());
  const Bytes finish = fake::finish(1);
  SECTION("a cancellation does not wait") {
    call = nullptr;
    CHECK(held.arrives_in(5ms).size() == finish.size());
    return;
  }
  held.node.connection->send(fake::rpc_message([](auto out) {
    out.initReturn().setAnswerId(1);
    out.getReturn().initResults();
  }));
  held.await(kj::mv(call));
  CHECK(held.arrives_in(kFinishHeldMost - 5ms).empty());
  SECTION("no call follows") { CHECK(held.arrives_in(10ms).size() == finish.size()); }
  SECTION("a call follows, with the same id") {
    const auto next = service.getRequest().send();
    const Bytes both = held.arrives_in(4ms);
    // Its last word has flags that differ between versions of the library.
    CHECK(both.starts_with(finish.substr(0, finish.size() - 4)));
    CHECK(both.size() > finish.size());
    CHECK(held.arrives_in(1s).empty());
  }
}

}  // namespace
}  // namespace parley::client
