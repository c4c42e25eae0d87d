// Batches outside the home, after writes that only their own centre has yet.
#include "tests/sim/cases/dc_cluster.h"

namespace parley::sim {
namespace {

// The home is A. Of the other centre, only B and C have the value.
struct LocalCart : DcCluster {
  explicit LocalCart(bool is_lww) : DcCluster({"A", "BCD"}, {"east"}, {}, is_lww) {
    set_clocks("BC", 2s);  // so that a later stamp has to come from reading this one
    connect("BC");
    REQUIRE(write('B', "cart", "local_quorum"));
    connect(all);
  }

  client::Outcome send(const std::string& level, const client::BatchWrite& change, int more = 0) {
    std::vector<client::BatchWrite> writes{change, {"default", "order", "value"}};
    for (int i = 0; i < more; ++i) writes.push_back({"default", std::to_string(i), "value"});
    std::optional<client::Outcome> outcome;
    client::WriteOptions options;
    options.level = level;
    client::run_batch(door('D').core(), writes, options, Door::kTimeout + more * 2ms,
                      [&](const auto& result) { outcome = result.outcome; });
    REQUIRE(comes_true([&] { return outcome.has_value(); }));
    return outcome.value_or(client::Outcome::Unknown);
  }
};

TEST_CASE("local batch: it deletes a value that the home lacks") {
  LocalCart cluster(GENERATE(false, true));
  const char* level = GENERATE("local_quorum", "quorum", "each_quorum");
  REQUIRE(cluster.send(level, {"default", "cart"}) == client::Outcome::Ok);
  CHECK(cluster.read('A', "cart", "all") == "nothing");
}

TEST_CASE("local batch: it changes the expiry of a value that the home lacks") {
  LocalCart cluster(false);
  REQUIRE(cluster.send("local_quorum",
                       {.key = "cart", .expiry = Expiry::after(5s), .is_touch = true}) ==
          client::Outcome::Ok);
  CHECK(cluster.read('A', "cart", "all") == "value");
  cluster.pass(10s);
  CHECK(cluster.read('A', "cart", "all") == "nothing");
}

TEST_CASE("local batch: it deletes a value that the home lacks (the key has become serial)") {
  LocalCart cluster(false);
  cluster.connect("AD");
  REQUIRE(cluster.increment('A', "cart") == "1");
  cluster.connect(cluster.all);
  REQUIRE(cluster.send("local_quorum", {"default", "cart"}) == client::Outcome::Ok);
  CHECK(cluster.read('A', "cart", "all") == "nothing");
}

TEST_CASE("local batch: only a local level needs a majority of its own centre") {
  LocalCart cluster(false);
  cluster.connect("AD");
  CHECK(cluster.send("local_quorum", {"default", "cart"}) == client::Outcome::NotWritten);
  CHECK(cluster.read('A', "order", "quorum") == "nothing");
  CHECK(cluster.send("quorum", {"default", "cart"}, GENERATE(0, 3000)) == client::Outcome::Ok);
}

}  // namespace
}  // namespace parley::sim
