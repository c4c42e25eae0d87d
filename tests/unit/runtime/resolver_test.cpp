#include "runtime/resolver.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <thread>

#include "base/ids.h"
#include "runtime/asio/asio_loop.h"
#include "tests/catch.h"

using namespace parley;
using namespace parley::runtime;

namespace {

// Lookups that end when told to; lives on in the threads of lookups that never do.
struct Servers {
  std::mutex mutex;
  std::condition_variable changed;
  std::set<std::string> silent;
  std::atomic<int> asked{0};

  Result<Addresses> answer(const std::string& name) {
    ++asked;
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return !silent.contains(name); });
    if (name == "nobody") return Error{ErrorCode::NotFound, "there is no host 'nobody'"};
    return Addresses{"10.0.0.1", "fd00::1"};
  }
  void silence(const std::string& name) {
    const std::lock_guard lock(mutex);
    silent.insert(name);
  }
  void speak() {
    const std::lock_guard lock(mutex);
    silent.clear();
    changed.notify_all();
  }
};

struct Bench {
  MetricRegistry metrics;
  std::unique_ptr<AsioWorld> world = make_asio_world(Logger(), metrics);
  std::shared_ptr<Servers> servers = std::make_shared<Servers>();
  std::unique_ptr<Resolver> resolver =
      make_resolver(world->loop(),
                    [servers = servers](const std::string& name) { return servers->answer(name); });
  std::vector<Result<Addresses>> answers;

  void ask(const std::string& name, Duration timeout = 20s) {
    resolver->resolve(name, timeout,
                      [this](Result<Addresses> answer) { answers.push_back(std::move(answer)); });
  }
  // Until there are so many answers.
  void run(std::size_t count) {
    const Instant end = world->loop().now() + 20s;
    std::function<void()> look = [&] {
      if (answers.size() >= count || world->loop().now() > end) return world->stop();
      world->loop().start_timer(world->loop().now() + 1ms, look);
    };
    world->loop().post(look);
    world->run();
    REQUIRE(answers.size() == count);
  }
};

}  // namespace

TEST_CASE("resolver: addresses, or that there are none") {
  Bench bench;
  bench.ask("db1");
  CHECK(bench.answers.empty());
  bench.run(1);
  CHECK(*bench.answers[0] == Addresses{"10.0.0.1", "fd00::1"});
  bench.ask("nobody");
  bench.run(2);
  CHECK(bench.answers[1].error().code == ErrorCode::NotFound);
}

TEST_CASE("resolver: silent servers keep neither the loop, nor other names, nor the end") {
  Bench bench;
  bench.servers->silence("stuck");
  bench.ask("stuck", 50ms);
  bench.ask("stuck", 60ms);
  bench.run(2);
  CHECK(bench.answers[0].error().code == ErrorCode::Unreachable);
  CHECK(bench.answers[1].error().code == ErrorCode::Unreachable);
  bench.ask("db1");  // the first lookup still hangs
  bench.run(3);
  CHECK(bench.answers[2].ok());
  bench.ask("stuck");
  bench.servers->speak();
  bench.run(4);
  CHECK(bench.answers[3].ok());
  CHECK(bench.servers->asked == 2);  // one thread a name, however often it is asked for

  bench.servers->silence("stuck");
  bench.ask("stuck");
  bench.run(4);
  bench.resolver.reset();  // does not wait
  bench.world.reset();
  bench.servers->speak();
}

TEST_CASE("resolver: more names than threads wait for their turn, and too many are refused") {
  Bench bench;
  for (int i = 0; i < 257; ++i) {
    bench.servers->silence("n" + std::to_string(i));
    bench.ask("n" + std::to_string(i));
  }
  bench.run(1);
  CHECK(bench.answers[0].error().code == ErrorCode::Overloaded);
  CHECK(bench.servers->asked <= 16);
  bench.servers->speak();
  bench.run(257);
  CHECK(bench.servers->asked == 256);
}

TEST_CASE("resolver: the system knows this machine") {
  const auto self = ask_system("localhost");  // the hosts file says it: no server is asked
  REQUIRE(self.ok());
  for (const std::string& address : *self) CHECK(is_loopback_address(address));
}
