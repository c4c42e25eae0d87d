// The short way beside Cap'n Proto's RPC library: the same messages to both, and the same answers.
#include "tests/unit/api/short_way_server.h"

namespace parley::api::short_way_test {
namespace {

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
        params.getWrite().initContext(0);  // or a delete would read first, and lose its place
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

TEST_CASE("short way: references to the service end when the library ends them", "[api][client]") {
  Twins twins;
  std::uint32_t question = 10;
  const auto get_after = [&](const Bytes& step, const Target& target) {
    twins.say(step);
    twins.exchange();
    twins.methods[question] = fake::kGet;
    twins.say(fake::get(question++, target));
    twins.exchange();
  };
  get_after(fake::key_value(1, {0}) + fake::key_value(2, {0}), {1, true});
  get_after(fake::finish(1, true), {twins.service});
  get_after(fake::release(twins.service), {twins.service});
  get_after(fake::release(twins.service), {2, true});
  CHECK(twins.fast.coordinator.reads == 4);
  get_after({}, {twins.service});
  CHECK(twins.fast.coordinator.reads == 4);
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
  CHECK(server.state->access.gate().calls() == 0);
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
  say(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  say(get_of_library(4, "a") + fake::get(5, {1}, "b") + get_of_library(6, "c"));
  say(fake::get(7, {1}, "d"));
  CHECK(order == std::vector<Bytes>{"a", "b", "c", "d"});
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
}  // namespace parley::api::short_way_test
