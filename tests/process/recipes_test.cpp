// The recipes in examples/ survive the hard cases that docs/use/examples.md names.
#include <signal.h>

#include <fstream>

#include "tests/paths.h"
#include "tests/process/script_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// Commands find the recipe's script in $RECIPE, and run it as `recipe`.
class RecipeCluster : public ScriptCluster {
 public:
  explicit RecipeCluster(const std::string& name)
      : ScriptCluster({.nodes = 3}),
        prelude_("PATH='" + local::program_folder() + "':$PATH RECIPE='" + source_dir() +
                 "/examples/" + name + "'\nrecipe() { sh \"$RECIPE\" \"$@\"; }\n") {}

  std::string run(const std::string& commands, int code = 0) const {
    return ends(prelude_ + commands, code);
  }
  // The receiver is a shell script, which finds the worker's pid in $WORKER.
  local::Process start_worker(const std::string& receiver) const {
    std::ofstream(path("receiver")) << "#!/bin/sh -e\n" << receiver << "\n";
    return {script(prelude_ +
                   "chmod +x receiver; export WORKER=$$; exec sh \"$RECIPE\" work ./receiver"),
            "", path("worker.log")};
  }
  std::string file(const std::string& name) const { return local::read_file(path(name)); }
  void wait_until_empty(const std::string& keyspace) const {
    const bool is_empty =
        eventually(60s, [&] { return sh("parley count -k " + keyspace).out == "0\n"; });
    INFO(file("worker.log"));
    REQUIRE(is_empty);
  }

 private:
  std::string prelude_;
};

TEST_CASE(
    "outbox recipe: every message is delivered (a killed worker, a message before its order)") {
  const RecipeCluster shop("outbox.sh");
  const std::string receiver = R"sh(echo "$1|$2|$(cat)" >> sent)sh";
  const std::string order = R"(recipe order '-a "$b' apples thanks)";
  const std::string sent = "-a \"$b|apples|thanks\n";
  shop.ok("parley keyspace create orders");
  shop.run(order, 2);  // there is no outbox
  CHECK(shop.ok("parley count -k orders") == "0\n");
  shop.run("parley keyspace create outbox; " + order);

  REQUIRE(shop.start_worker(receiver + "; kill -9 $PPID $WORKER").wait(60s) == 128 + SIGKILL);
  CHECK(shop.file("sent") == sent);
  {
    const auto worker = shop.start_worker(receiver);
    shop.wait_until_empty("outbox");
    CHECK(shop.file("sent").starts_with(sent + sent));
  }
  CHECK(shop.run(order + " >&2; parley count -k outbox") == "0\n");  // it is the same batch

  // This is what a reader may see of a batch that is under way.
  shop.ok("parley put -k outbox early welcome");
  const auto worker = shop.start_worker(receiver);
  REQUIRE(eventually(60s, [&] { return shop.sh("grep 'not found' worker.log").exit_code == 0; }));
  shop.ok("parley put -k orders early pears");
  shop.wait_until_empty("outbox");
  CHECK(shop.ok("grep early sent | uniq") == "early|pears|welcome\n");
}

TEST_CASE("notify recipe: a notice is delivered or set aside (failing receivers, a newer notice)") {
  const RecipeCluster shop("notify.sh");
  shop.ok(R"(parley keyspace create notices; parley keyspace create undelivered --ttl 7d
             for key in dead flaky changing; do parley put -k notices $key paid; done)");
  const auto worker = shop.start_worker(R"sh(
    text=$(cat); echo "$text $PARLEY_ATTEMPT" >> "$1"
    case $1:$text:$PARLEY_ATTEMPT in
      dead:* | flaky:*:1) exit 1 ;;
      changing:paid:*) parley put -k notices changing refunded ;;
    esac)sh");
  shop.wait_until_empty("notices");
  CHECK(shop.ok("sort -u dead") == "paid 1\npaid 2\npaid 3\n");
  CHECK(shop.file("flaky").starts_with("paid 1\npaid 2\n"));
  CHECK(shop.ok("cut -d' ' -f1 changing | uniq") == "paid\nrefunded\n");
  CHECK(shop.ok("parley scan -k undelivered; parley get -k undelivered dead") == "dead\npaid");
}

TEST_CASE("tcc recipe: all keys give their amount or none (empty cancel, late try, races)") {
  const RecipeCluster shop("tcc.sh");
  const std::string untouched = "10 50", sold = "8 20";
  const auto fill = [&] { shop.ok("parley apply a HSET free 10; parley apply b HSET free 50"); };
  const auto left = [&] {
    return shop.ok("parley apply a HGET free") + " " + shop.ok("parley apply b HGET free");
  };
  const auto reserve = [&](const std::string& id) {
    CHECK(shop.run("recipe try " + id + " a 2; recipe try " + id + " b 30") ==
          "reserved\nreserved\n");
  };
  fill();
  CHECK(shop.run("recipe cancel empty a b") == "cancel\n");
  CHECK(shop.run("recipe try empty a 2", 1) == "refused\n");
  CHECK(shop.run("recipe confirm empty a b", 1) == "cancel\n");
  CHECK(shop.run("recipe try negative a -2", 1) == "refused\n");
  CHECK(left() == untouched);

  CHECK(shop.run("recipe try short a 2; recipe try short b 51", 1) == "reserved\nrefused\n");
  CHECK(shop.run("recipe confirm short a b", 1) == "cancel\n");
  CHECK(shop.run("recipe cancel short a b") == "cancel\n");
  CHECK(left() == untouched);

  reserve("wrong");
  shop.run("parley put text hello; recipe cancel wrong text a b", 2);
  CHECK(left() == untouched);

  for (int i = 0; i < 2; ++i) reserve("died");
  CHECK(shop.run("recipe confirm died a") == "confirm\n");  // as if it had died before b
  CHECK(shop.run("recipe cancel died a b", 1) == "confirm\n");
  reserve("died");
  CHECK(left() == sold);

  for (int round = 0; round < 5; ++round) {
    const std::string id = std::to_string(round);
    fill();
    reserve(id);
    // A confirm reads before it decides, so the cancel begins a read later in each round.
    const std::string told = shop.run("id=" + id + R"(
      recipe confirm $id a b &
      for i in $(seq $id); do parley apply a HLEN >&2; done
      PARLEY_ENDPOINTS=$N1 recipe cancel $id a b & wait)");
    CAPTURE(round, told);
    CHECK((told == "confirm\nconfirm\n" || told == "cancel\ncancel\n"));
    CHECK(left() == (told.starts_with("confirm") ? sold : untouched));
  }
}

}  // namespace
