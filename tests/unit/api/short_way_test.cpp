// The short way beside Cap'n Proto's RPC library: the same messages to both, and the same answers.
#include "api/server/short_way.h"

#include <capnp/rpc-twoparty.h>

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "api/server/kv_service.h"
#include "api/server/message_limits.h"
#include "base/random.h"
#include "runtime/segment_guard.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/raw_messages.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::api {
namespace {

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

membership::ViewPtr one_keyspace() {
  auto view = std::make_shared<membership::View>();
  view->keyspaces.emplace_back().name = "default";
  return view;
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
    const auto calls = std::make_shared<CallGate::ConnectionCalls>();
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
        KvWorld{options, loop, asked, one_keyspace, [] { return ""; }}, CallLimits{});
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
  const ServeStatePtr state;
  bool serves = true;
  runtime::MessageDoor* its_door = nullptr;  // in the stream
  runtime::RawEnd client;
  kj::Own<kj::AsyncIoStream> stream;
  kj::Own<capnp::TwoPartyVatNetwork> vats;
  kj::Own<capnp::RpcSystem<capnp::rpc::twoparty::VatId>> rpc;
};

// Both servers, told the same.
struct Twins {
  runtime::KjPair pair;
  Server fast{pair, true}, plain{pair, false};
  std::map<std::uint32_t, std::uint16_t> methods;  // of the questions asked last
  Bytes unsent;
  std::uint32_t service = 0;

  Twins() {
    say(fake::bootstrap(0));
    say(fake::key_value(1, {0, true, false}));
    exchange();
    // The second capability that is exported.
    service = 1;
    say(fake::finish(0) + fake::finish(1));
    exchange();
  }
  void say(const Bytes& bytes) { unsent += bytes; }
  // Sends what was said, and compares what comes back.
  void exchange() {
    fast.client.connection->send(unsent);
    plain.client.connection->send(std::exchange(unsent, {}));
    pair.world.run_for(20ms);
    CHECK(fast.answers(methods) == plain.answers(methods));
    CHECK(fast.client.closed == plain.client.closed);
    CHECK(fast.coordinator.reads == plain.coordinator.reads);
    CHECK(fast.coordinator.writes == plain.coordinator.writes);
    CHECK(fast.coordinator.values == plain.coordinator.values);
  }
};

class Script {
 public:
  Script(Twins& twins, std::uint64_t seed) : twins_(twins), random_(seed) {}

  void round() {
    for (auto steps = 1 + random_.below(8); steps > 0; --steps) step();
    twins_.exchange();
    // All are answered but for the silent ones, and an id may be used again after its Return.
    finished_.clear();
    open_.merge(asked_);
  }
  void finish_all() {
    while (!open_.empty()) finish();
    twins_.exchange();
  }

 private:
  void step() {
    switch (random_.below(8)) {
      case 0: return finish();
      case 1: return on_answer();
      case 2: return twins_.say(batch());
      case 3: return twins_.say(odd());
      case 4: return silent();
      default: return twins_.say(call(static_cast<std::uint16_t>(random_.below(3))));
    }
  }
  std::uint32_t fresh(std::uint16_t method) {
    std::uint32_t id = 0;
    while (open_.contains(id) || asked_.contains(id) || finished_.contains(id)) ++id;
    asked_.insert(id);
    silent_.erase(id);
    twins_.methods[id] = method;
    return id;
  }
  void finish() {
    if (open_.empty()) return;
    auto one = open_.begin();
    std::advance(one, random_.below(open_.size()));
    twins_.say(fake::finish(*one, random_.below(2) == 0));
    finished_.insert(*one);
    open_.erase(one);
  }
  void on_answer() {
    if (open_.empty() || silent_.contains(*open_.begin())) return;
    const Target target{*open_.begin(), true, random_.below(2) == 0};
    twins_.say(fake::get(fresh(fake::kGet), target));
  }
  void silent() {
    const std::uint32_t id = fresh(fake::kGet);
    silent_.insert(id);
    twins_.say(fake::get(id, {twins_.service}, "silent"));
  }
  Bytes batch() {
    return fake::rpc_message([&](auto out) {
      auto call = fake::begin_call<schema::KeyValue>(out, fresh(fake::kGetMany), fake::kGetMany,
                                                     {twins_.service});
      auto keys = call.initParams()
                      .getContent()
                      .template initAs<schema::KeyValue::GetManyParams>()
                      .initKeys(2);
      keys.set(0, kj::StringPtr("a").asBytes());
      keys.set(1, kj::StringPtr("b").asBytes());
    });
  }
  // Unknown methods and interfaces, and no parameters at all.
  Bytes odd() {
    const auto kind = random_.below(3);
    return fake::get(fresh(fake::kGet), {twins_.service}, "k", [&](auto call) {
      if (kind == 0) call.setMethodId(77);
      if (kind == 1) call.setInterfaceId(12345);
      if (kind == 2) call.initParams();
    });
  }
  template <typename Options>
  void tune(Options options) {
    options.setTimeoutMs(static_cast<std::uint32_t>(random_.below(5000)));
    switch (random_.below(12)) {
      case 0: return options.initLevel().setNumber(0);
      case 1: return options.setNeeds(1);
      case 2: return options.setKeyspace("elsewhere");
      case 3: return options.initLevel().setOne();
      default: return;
    }
  }
  Bytes call(std::uint16_t method) {
    const std::string key(1, static_cast<char>('a' + random_.below(4)));
    const std::string value(random_.below(10) == 0 ? 20'000 : random_.below(200), 'v');
    return fake::rpc_message([&](auto out) {
      auto content =
          fake::begin_call<schema::KeyValue>(out, fresh(method), method, {twins_.service})
              .initParams()
              .getContent();
      const auto fill = [&](auto params) {
        params.initWrite().setKey(kj::StringPtr(key.c_str()).asBytes());
        params.getWrite().setValue(kj::StringPtr(value.c_str()).asBytes());
        if (random_.below(8) == 0) params.getWrite().initOpId(3);
        tune(params.initOptions());
      };
      if (method == fake::kPut) return fill(content.template initAs<schema::KeyValue::PutParams>());
      if (method == fake::kDelete) {
        return fill(content.template initAs<schema::KeyValue::DeleteParams>());
      }
      auto params = content.template initAs<schema::KeyValue::GetParams>();
      params.setKey(kj::StringPtr(key.c_str()).asBytes());
      tune(params.initOptions());
    });
  }

  Twins& twins_;
  Random random_;
  // Questions: of earlier rounds, of this one, finished in this one, without an answer.
  std::set<std::uint32_t> open_, asked_, finished_, silent_;
};

TEST_CASE("short way: it answers as Cap'n Proto's RPC library does", "[api][client]") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    Twins twins;
    Script script(twins, seed);
    for (int round = 0; round < 12; ++round) script.round();
    script.finish_all();
    REQUIRE_FALSE(twins.fast.client.closed);
  }
}

TEST_CASE("short way: damaged calls end as the library ends them", "[api][client]") {
  int closed = 0, alive = 0;
  Random random(std::uint64_t{11});
  for (int round = 0; round < 150; ++round) {
    INFO("round " << round);
    Twins twins;
    Bytes damaged = fake::get(5, {twins.service}, "some key", [](auto call) {
      call.getParams()
          .getContent()
          .template getAs<schema::KeyValue::GetParams>()
          .initOptions()
          .setKeyspace("default");
    });
    for (auto flips = 1 + random.below(3); flips > 0; --flips) {
      char& byte = damaged[8 + random.below(damaged.size() - 8)];
      byte = static_cast<char>(byte ^ (1 << random.below(8)));
    }
    twins.methods[5] = fake::kGet;
    twins.say(damaged);
    twins.exchange();
    ++(twins.fast.client.closed ? closed : alive);
  }
  CHECK(closed > 0);
  CHECK(alive > 0);
}

TEST_CASE("short way: a call that is cancelled is not answered, nor is its successor by mistake",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  std::vector<std::function<void(replication::ReadReply)>> waiting;
  server.coordinator.on_read = [&](auto, auto done) { waiting.push_back(std::move(done)); };
  const auto say = [&](const Bytes& bytes) {
    server.client.connection->send(bytes);
    pair.world.run_for(20ms);
    return server.answers({{4, fake::kGet}});
  };
  say(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  say(fake::finish(0) + fake::finish(1));
  CHECK(say(fake::get(4, {1})).empty());
  CHECK(say(fake::finish(4)).at(4) == std::vector<std::string>{"canceled"});
  CHECK(say(fake::get(4, {1})).empty());
  REQUIRE(waiting.size() == 2);
  waiting[0]({});
  CHECK(say({}).empty());
  waiting[1]({});
  CHECK(say({}).at(4).size() == 1);
  waiting.clear();
  CHECK(server.state->gate.calls() == 0);
}

TEST_CASE("short way: an id that is in use ends the connection", "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.coordinator.on_read = [](auto, auto) {};
  const auto say = [&](const Bytes& bytes) {
    server.client.connection->send(bytes);
    pair.world.run_for(20ms);
  };
  say(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  say(fake::get(4, {1}));
  CHECK_FALSE(server.client.closed);
  say(fake::get(4, {1}));
  CHECK(server.client.closed);
}

TEST_CASE("short way: it waits behind what the library has not carried out", "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  std::vector<Bytes> order;
  server.coordinator.on_read = [&](auto request, auto) { order.push_back(request.key); };
  const auto say = [&](const Bytes& bytes) {
    server.client.connection->send(bytes);
    pair.world.run_for(20ms);
  };
  // The first goes to the library, as it names the answer and not the service.
  say(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  say(fake::get(4, {1, true}, "a") + fake::get(5, {1}, "b") + fake::get(6, {1, true}, "c"));
  say(fake::get(7, {1}, "d"));
  CHECK(order == std::vector<Bytes>{"a", "b", "c", "d"});
}

TEST_CASE("short way: a call that has waited too long is refused, and nothing is done",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  int shed = 0;
  server.state->on_shed = [&shed] { ++shed; };
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  server.client.received.clear();
  std::uint32_t question = 2;
  const auto answer_after = [&](Duration waited, std::uint16_t method) {
    const Bytes put = fake::rpc_message([&](auto out) {
      auto call = fake::begin_call<schema::KeyValue>(out, question, fake::kPut, {1});
      auto params = call.initParams().getContent().template initAs<schema::KeyValue::PutParams>();
      params.initWrite().setKey(kj::StringPtr("k").asBytes());
    });
    const Bytes call = method == fake::kPut ? put : fake::get(question, {1});
    REQUIRE(server.its_door->judge(call, true, waited).ok());
    pair.world.run_for(20ms);
    const auto answers = server.answers({{question, method}});
    return answers.at(question++).at(0);
  };
  pair.here.loop().set_lag(2s);
  CHECK(answer_after(2s, fake::kPut).find("outcome = ok") != std::string::npos);
  pair.here.loop().set_lag(0s);
  pair.world.run_for(1s);
  CHECK(answer_after(900ms, fake::kPut).find("outcome = ok") != std::string::npos);
  for (const std::uint16_t method : {fake::kPut, fake::kGet}) {
    const std::string refusal = answer_after(1s, method);
    CHECK(refusal.find("outcome = notWritten") != std::string::npos);
    CHECK(refusal.find("more requests come than") != std::string::npos);
    CHECK(refusal.find("retryAfterMs = 1") != std::string::npos);
  }
  CHECK(shed == 2);
  CHECK(server.coordinator.writes == 2);
  CHECK(server.coordinator.reads == 0);
  CHECK(answer_after(0s, fake::kGet).find("outcome = ok") != std::string::npos);
  // Behind a call of the library it refuses too, and leaves the others to it.
  using Fate = runtime::MessageDoor::Fate;
  CHECK(*server.its_door->judge(fake::get(20, {1}), false, 1s) == Fate::Kept);
  CHECK(*server.its_door->judge(fake::get(21, {1}), false, 0s) == Fate::Left);
  CHECK(shed == 3);
  CHECK(server.coordinator.reads == 1);
}

TEST_CASE("short way: the backlogs of all open connections together swamp a node",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  auto other = std::make_unique<ShortWay>(
      KvCalls(server.state, std::make_shared<CallGate::ConnectionCalls>()), [] { return true; });
  other->note_backlog(Shedding::kSwamped / 2);
  server.its_door->note_backlog(Shedding::kSwamped / 2);
  bool is_served = true;
  SECTION("both backlogs stay") { is_served = false; }
  SECTION("one has shrunk") { other->note_backlog(1); }
  SECTION("one connection has closed") { other.reset(); }
  REQUIRE(server.its_door->judge(fake::get(2, {1}), true, 300ms).ok());
  CHECK((server.coordinator.reads == 1) == is_served);
  pair.world.run_for(20ms);
  CHECK((server.client.received.find("more requests come than") == Bytes::npos) == is_served);
}

TEST_CASE("short way: it takes the next call of a client that the library has served",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true, true);
  const auto say = [&](const Bytes& bytes) {
    server.client.connection->send(bytes);
    pair.world.run_for(20ms);
  };
  say(fake::bootstrap(0) + fake::key_value(1, {0, true, false}) + fake::get(2, {1, true}));
  // As a client does that asks again once it has its answer.
  for (std::uint32_t last = 2; last < 12; ++last) {
    say(fake::finish(last) + fake::get(last + 1, {1}));
  }
  CHECK(server.of_library.reads == 1);
  CHECK(server.coordinator.reads == 10);
}

}  // namespace
}  // namespace parley::api
