#include "node/seed_book.h"
#include "tests/catch.h"
#include "tests/fake/fake_resolver.h"
#include "tests/fake/fake_world.h"

using namespace parley;

namespace {

struct Lines final : LogSink {
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>&) override {
    ++events[std::string(event)];
  }
  std::map<std::string, int> events;
};

struct Desk {
  fake::World world;
  fake::Node& host = world.node("10.0.0.1");
  fake::Resolver resolver{host.loop()};
  Lines lines;
  bool looking = true;
  node::SeedBook book;

  explicit Desk(const std::vector<Endpoint>& seeds, const std::string& listen = "10.0.0.1")
      : book(
            seeds, {{listen, 7401}, {"10.0.0.1", 7501}, {"172.16.0.1"}}, &resolver,
            [this] { return looking; }, host.loop(), Logger(lines, "api")) {}

  // As membership does it: again and again.
  std::vector<Endpoint> after(Duration span, std::size_t seed = 0) {
    for (Duration gone{0}; gone < span; gone += 200ms) {
      (void)book.now();
      world.run_for(200ms);
    }
    return book.now().at(seed).at;
  }
};

using Places = std::vector<Endpoint>;

}  // namespace

TEST_CASE("seed book: addresses stay, names follow what they mean") {
  Desk desk({{"10.0.0.9", 7401}, {"db2", 7500}});
  desk.resolver.names["db2"] = {"10.0.0.2", "10.0.0.3"};
  CHECK(desk.book.now().at(1).at.empty());
  CHECK(desk.book.now().at(1).name == "db2:7500");
  CHECK(desk.after(200ms, 1) == Places{{"10.0.0.2", 7500}, {"10.0.0.3", 7500}});
  CHECK(desk.book.now().at(0).at == Places{{"10.0.0.9", 7401}});
  desk.resolver.names["db2"] = {"10.0.0.4"};
  CHECK(desk.after(3s, 1) == Places{{"10.0.0.4", 7500}});

  // Among its like a node has time.
  desk.looking = false;
  desk.after(1min);
  const int asked = desk.resolver.asked;
  desk.resolver.names["db2"] = {"10.0.0.5"};
  desk.after(2min);
  CHECK(desk.resolver.asked - asked <= 3);
  CHECK(desk.after(0s, 1) == Places{{"10.0.0.5", 7500}});
}

TEST_CASE("seed book: a name of the founder alone comes to name others (all members are up)") {
  Desk desk({{"all", 7401}});
  desk.looking = false;
  desk.resolver.names["all"] = {"10.0.0.1"};
  desk.after(1s);
  CHECK_FALSE(desk.book.may_name_others());
  desk.resolver.names["all"] = {"10.0.0.1", "10.0.0.2"};
  desk.world.run_for(1min);
  desk.book.may_name_others();
  desk.world.run_for(1s);
  CHECK(desk.book.may_name_others());
}

TEST_CASE("seed book: a name that does not resolve is tried again, and said now and then") {
  Desk desk({{"db1", 7401}});
  CHECK(desk.after(50s).empty());
  CHECK(desk.resolver.asked > 10);
  CHECK(desk.lines.events["seed.unresolved"] == 1);
  desk.after(30s);
  CHECK(desk.lines.events["seed.unresolved"] == 2);
  desk.resolver.names["db1"] = {"10.0.0.2"};
  CHECK(desk.after(3s) == Places{{"10.0.0.2", 7401}});
  CHECK(desk.lines.events["seed.resolved"] == 1);
  // Without servers the last answer is the best one; a name that is gone has no address.
  desk.resolver.silent = true;
  CHECK(desk.after(30s) == Places{{"10.0.0.2", 7401}});
  desk.resolver.silent = false;
  desk.resolver.names.clear();
  CHECK(desk.after(15s).empty());
}

TEST_CASE("seed book: the start waits for the first answers, but not for silent servers") {
  int told = 0;
  const auto tell = [&] { ++told; };
  Desk numeric({{"10.0.0.2", 7401}});
  numeric.book.when_heard(tell);
  CHECK(told == 1);
  Desk named({{"db1", 7401}, {"db2", 7401}});
  named.resolver.names["db1"] = {"10.0.0.2"};
  named.book.when_heard(tell);
  CHECK(told == 1);
  named.world.run_for(100ms);
  CHECK(told == 2);
  CHECK(named.book.now().at(0).at == Places{{"10.0.0.2", 7401}});
  Desk silent({{"db1", 7401}});
  silent.resolver.silent = true;
  silent.book.when_heard(tell);
  silent.world.run_for(3s);
  CHECK(told == 3);
  silent.after(1min);
  CHECK(told == 3);
}

TEST_CASE("seed book: this very node is known as such, however it was written") {
  const Places self = {{"10.0.0.1", 7501}};
  Desk named({{"db1", 7401}, {"db1", 7409}});
  named.resolver.names["db1"] = {"127.0.1.1"};  // as hosts files have it
  CHECK(named.after(200ms) == self);
  CHECK(named.after(200ms, 1) == Places{{"10.0.0.1", 7409}});  // another one on this machine
  CHECK(Desk({{"192.168.0.1", 7401}}, "192.168.0.1").after(0s) == self);
  CHECK(Desk({{"127.0.0.1", 7401}}, "0.0.0.0").after(0s) == self);
  CHECK(Desk({{"172.16.0.1", 7401}}, "0.0.0.0").after(0s) == self);
  CHECK(Desk({{"127.0.0.1", 7402}}, "0.0.0.0").after(0s) == Places{{"127.0.0.1", 7402}});
}
