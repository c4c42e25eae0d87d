// A value is extended in time, while answers that still have its earlier expiry are under way.
#include "replication/version/expiry.h"
#include "tests/unit/membership/test_layouts.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication::test {
namespace {

using runtime::Verb;

// The value of "k" expires in 500 ms, and the answers of its owners take 700 ms.
struct SlowAnswers : Cluster {
  explicit SlowAnswers(bool is_counter = false) {
    membership::Layout layout = *base.layout;
    layout.keyspaces.push_back({.id = {{9}}, .name = "system", .number = 2});  // for batches
    layout.next_keyspace_number = 3;
    membership::set_layout(base, layout);
    publish();
    if (is_counter) {
      REQUIRE_FALSE(wait<ApplyReply>([this](auto done) { add_one(done); }).error);
    } else {
      REQUIRE_FALSE(put(own[0], "k", "v", "all").error);
    }
    REQUIRE_FALSE(write(own[0], touch(Expiry::after(500ms), "all")).error);
    for (const std::size_t owner : own) {
      for (const Verb verb : {Verb::ReadCopy, Verb::ListCopies}) delay(owner, verb, 700ms);
    }
  }
  WriteRequest touch(Expiry expiry, const std::string& level = "quorum") const {
    WriteRequest one = request("k", "", level, 5s);
    one.value.reset();
    one.touch = Touch::Yes;
    one.expiry = expiry;
    return one;
  }
  void add_one(std::function<void(ApplyReply&&)> done) {
    coordinator(own[0]).apply({keyspace(), "k", {{"ADD", "1"}}, Level{}, world.now() + 5s},
                              std::move(done));
  }

  template <typename Reply>
  Reply wait(
      auto ask, const std::function<void()>& meanwhile = [] {}) {
    std::optional<Reply> got;
    ask([&got](Reply reply) { got = std::move(reply); });
    meanwhile();
    REQUIRE(world.run_until([&got] { return got.has_value(); }, 6s));
    return *got;
  }
  // A majority without the first owner gets the extension.
  template <typename Reply>
  Reply beside_extension(auto ask) {
    return wait<Reply>(ask, [this] {
      world.run_for(100ms);
      VersionSet set = *VersionSet::decode(record(own[1], "k").value);
      touch_values(set, kNoExpiry, nodes[own[1]].host->loop().wall());
      for (const std::size_t owner : {own[1], own[2]}) hold(owner, "k", set.encode());
    });
  }

  const std::vector<std::size_t> own = owners("k");
};

TEST_CASE("slow read: a get shows a value that was extended in time", "[expiry]") {
  SlowAnswers c;
  const std::size_t at = GENERATE(false, true) ? c.own[0] : c.others("k")[0];
  const auto read = c.beside_extension<ReadReply>([&](auto done) {
    c.coordinator(at).read({c.keyspace(), "k", Level{}, c.world.now() + 5s}, done);
  });
  CHECK(read.found);
}

TEST_CASE("slow read: a scan lists a value that was extended in time", "[expiry]") {
  SlowAnswers c;
  const ScanWants wants = GENERATE(ScanWants::Keys, ScanWants::Values, ScanWants::Count);
  const auto page = c.beside_extension<ScanReply>([&](auto done) {
    c.coordinator(c.own[0]).scan(
        {c.keyspace(), c.record_key("k").token, {}, wants, 1, Level{}, c.world.now() + 5s}, done);
  });
  CHECK(page.count == 1);
}

TEST_CASE("slow read: a touch finds a value only if that was extended in time", "[expiry]") {
  SlowAnswers c;
  const auto ask = [&c](auto done) {
    c.coordinator(c.own[0]).write(c.touch(Expiry::after(1h)), done);
  };
  const bool is_extended = GENERATE(false, true);
  const auto touched = is_extended ? c.beside_extension<WriteReply>(ask) : c.wait<WriteReply>(ask);
  CHECK(touched.touched.value().values == (is_extended ? 1 : 0));
}

TEST_CASE("slow read: a counter goes on only if it was extended in time", "[expiry]") {
  SlowAnswers c(true);
  const auto ask = [&c](auto done) { c.add_one(done); };
  const bool is_extended = GENERATE(false, true);
  const auto added = is_extended ? c.beside_extension<ApplyReply>(ask) : c.wait<ApplyReply>(ask);
  CHECK(added.replies.at(0).integer == (is_extended ? 2 : 1));
}

TEST_CASE("slow read: a batch changes the expiry of a value that was extended in time",
          "[expiry]") {
  SlowAnswers c;
  const auto batch = c.beside_extension<BatchReply>([&c](auto done) {
    c.coordinator(c.own[0]).batch({{c.touch(Expiry::after(1h))}, c.world.now() + 5s}, done);
  });
  REQUIRE_FALSE(batch.error);
  CHECK(c.get(c.own[0], "k", "quorum").values.at(0).ttl_ms > 0);
}

}  // namespace
}  // namespace parley::replication::test
