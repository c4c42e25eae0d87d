// A server for the tests of the short way.
#pragma once

#include "api/capnp/short_way.h"

#include <capnp/rpc-twoparty.h>

#include <list>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "api/capnp/kv_service.h"
#include "api/capnp/message_limits.h"
#include "base/random.h"
#include "runtime/kj/segment_guard.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/api/raw_messages.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::api::short_way_test {

using fake::RpcMessage;
using fake::Target;

class Bootstrap final : public schema::Parley::Server {
 public:
  explicit Bootstrap(schema::KeyValue::Client service) : service_(kj::mv(service)) {}
  kj::Promise<void> keyValue(KeyValueContext context) override {
    context.getResults().setService(service_);
    return kj::READY_NOW;
  }

 private:
  schema::KeyValue::Client service_;
};

// A get on the service that is not plain, so that the library answers it.
inline Bytes get_of_library(std::uint32_t question, const char* key) {
  return fake::get(question, {1}, key, [](auto call) { call.getParams().initCapTable(1); });
}

// A server with the short way or without, and a client that speaks to it in bare messages.
struct Server {
  // `apart`: the library asks a coordinator of its own.
  Server(runtime::KjPair& on, bool short_way, bool apart = false)
      : coordinator(on.here.loop()),
        of_library(on.here.loop()),
        state(state_of(on.here.loop(), coordinator)) {
    // A get of "silent" has no answer.
    coordinator.on_read = [this, &loop = on.here.loop()](auto request, auto done) {
      if (request.key == "silent") return unanswered.push_back(std::move(done));
      loop.post([this, key = request.key, done = std::move(done)] {
        replication::ReadReply reply;
        reply.outcome = replication::Outcome::Ok;
        reply.values = {{coordinator.values[key], "v1"}};
        done(std::move(reply));
      });
    };
    const auto calls = std::make_shared<kv::Caller>();
    runtime::KjStreamLimits limits;
    limits.answers_first = true;
    std::unique_ptr<runtime::MessageDoor> door;
    if (short_way) {
      door = std::make_unique<ShortWay>(KvCalls(state, calls), [this] { return serves; });
      its_door = door.get();
    }
    on.connect([&](auto c) { stream = kj_stream(std::move(c), limits, std::move(door)); },
               [&](auto c) { client.take(std::move(c)); });
    vats = kj::heap<capnp::TwoPartyVatNetwork>(*stream, capnp::rpc::twoparty::Side::SERVER,
                                               reader_options());
    const auto served = apart ? state_of(on.here.loop(), of_library) : state;
    schema::Parley::Client parley = kj::heap<Bootstrap>(kj::heap<KvService>(served, calls));
    // NOLINTNEXTLINE(cppcoreguidelines-slicing): a client of the one interface is a client of any
    rpc = kj::heap(capnp::makeRpcServer(*vats, kj::mv(parley)));
  }

  ServeStatePtr state_of(runtime::Loop& loop, fake::Coordinator& asked) {
    return std::make_shared<ServeState>(
        parts.emplace_back(loop, asked, fake::one_keyspace).world(options), CallLimits{});
  }

  // What came for each question since the last time, in order.
  std::map<std::uint32_t, std::vector<std::string>> answers(
      const std::map<std::uint32_t, std::uint16_t>& methods) {
    std::map<std::uint32_t, std::vector<std::string>> out;
    ByteView left = client.received;
    while (const std::size_t size = runtime::whole_message(left)) {
      const Bytes one(left.substr(0, size));
      left.remove_prefix(size);
      capnp::FlatArrayMessageReader reader(
          {reinterpret_cast<const capnp::word*>(one.data()), one.size() / 8});
      const auto message = reader.getRoot<RpcMessage>();
      if (!message.isReturn()) {
        out[~0u].push_back(kj::str(static_cast<unsigned>(message.which())).cStr());
        continue;
      }
      const auto answer = message.getReturn();
      const auto method = methods.find(answer.getAnswerId());
      out[answer.getAnswerId()].push_back(
          meaning(answer, method == methods.end() ? 99 : method->second));
    }
    CHECK(left.empty());
    client.received.clear();
    return out;
  }

  static std::string meaning(capnp::rpc::Return::Reader answer, std::uint16_t method) {
    if (answer.isCanceled()) return "canceled";
    if (answer.isException()) {
      return kj::str("exception ", static_cast<unsigned>(answer.getException().getType())).cStr();
    }
    if (!answer.isResults()) return "other";
    const auto content = answer.getResults().getContent();
    using Service = schema::KeyValue;
    switch (method) {
      case fake::kPut: return kj::str(content.getAs<Service::PutResults>()).cStr();
      case fake::kDelete: return kj::str(content.getAs<Service::DeleteResults>()).cStr();
      case fake::kGet: return kj::str(content.getAs<Service::GetResults>()).cStr();
      case fake::kGetMany: return kj::str(content.getAs<Service::GetManyResults>()).cStr();
      default:
        return kj::str("results with ", answer.getResults().getCapTable().size(), " capabilities")
            .cStr();
    }
  }

  ServeOptions options;
  fake::Coordinator coordinator, of_library;
  std::vector<std::function<void(replication::ReadReply)>> unanswered;
  std::list<fake::KvParts> parts;
  const ServeStatePtr state;
  bool serves = true;
  runtime::MessageDoor* its_door = nullptr;  // in the stream
  runtime::RawEnd client;
  kj::Own<kj::AsyncIoStream> stream;
  kj::Own<capnp::TwoPartyVatNetwork> vats;
  kj::Own<capnp::RpcSystem<capnp::rpc::twoparty::VatId>> rpc;
};

}  // namespace parley::api::short_way_test
