// What requests load counts against replication.max_loaded_bytes, and is freed with their answers.
#include "replication/throttles.h"
#include "tests/unit/replication/layout_cluster.h"

namespace parley::replication::test {
namespace {

struct SmallCluster : LayoutCluster {
  SmallCluster() {
    REQUIRE(options.max_loaded_bytes.set(16_MiB).ok());
    REQUIRE(rpc_options.max_unsent_bytes.set(16_MiB).ok());
    restart_all();
    tell_all();
    REQUIRE_FALSE(put(own[0], "k", large, "all").error);
  }
  std::size_t loaded(std::size_t at) const {
    const std::string text = nodes[at].metrics->render(), name = "\nparley_loaded_bytes ";
    return static_cast<std::size_t>(std::stod(text.substr(text.find(name) + name.size())));
  }
  void read_many(std::size_t at, int count, const std::string& level, Duration timeout) {
    for (int i = 0; i < count; ++i) {
      coordinator(at).read({keyspace(), "k", *parse_level(level), world.now() + timeout},
                           [this, at](const ReadReply& reply) {
                             ++answers[reply.error ? reply.error->message : "ok"];
                             if (reply.error) return;
                             CHECK((reply.values.at(0).value == large));
                             peak = std::max(peak, loaded(at));
                           });
    }
  }

  const Bytes large = Bytes(1_MiB, 'v');
  std::map<std::string, int> answers;
  std::size_t peak = 0;
};

TEST_CASE_METHOD(SmallCluster, "loaded bytes: a burst of large reads waits, and all are served",
                 "[loaded]") {
  const std::size_t at = GENERATE(true, false) ? own[0] : other;
  read_many(at, 60, GENERATE("one", "quorum"), 2s);
  world.run_for(3s);
  CHECK(answers == std::map<std::string, int>{{"ok", 60}});
  CHECK(peak >= 2_MiB);
  CHECK(peak <= 12_MiB);
  CHECK(loaded(at) == 0);
}

TEST_CASE_METHOD(SmallCluster, "loaded bytes: reads of large hints wait, and all are served",
                 "[loaded]") {
  const std::size_t second = others("k")[1];
  for (const std::size_t owner : own) down(owner);
  refuse(second, runtime::Verb::StoreHint, ErrorCode::Overloaded);
  REQUIRE_FALSE(put(other, "k", large, "any").error);
  delay(second, runtime::Verb::FindHints, 20ms);
  const std::size_t at = GENERATE(true, false) ? other : second;
  read_many(at, 40, "any", 2s);
  world.run_for(3s);
  CHECK(answers == std::map<std::string, int>{{"ok", 40}});
  CHECK(peak >= 2_MiB);
  CHECK(peak <= 12_MiB);
  CHECK(loaded(at) == 0);
}

TEST_CASE_METHOD(SmallCluster,
                 "loaded bytes: small reads pass, and late ones are told why (no room)",
                 "[loaded]") {
  REQUIRE_FALSE(put(own[0], "small", Bytes(10_KiB, 's'), "all").error);
  delay(own[1], runtime::Verb::ReadCopy, 1500ms);
  read_many(own[0], 4, "all", 2s);
  read_many(own[0], 9000, "all", 1s);
  world.run_for(10ms);
  CHECK(get(own[0], "small", "quorum", 500ms).found);
  world.run_for(3s);
  CHECK(answers["ok"] == 4);
  CHECK(answers[no_room_for_value().message] > 8000);
  CHECK(loaded(own[0]) == 0);
}

TEST_CASE_METHOD(
    SmallCluster,
    "loaded bytes: an answered request holds nothing, and names the cause (behind scripts)",
    "[loaded]") {
  runtime::Throttle& scripts = *coordinator(own[0]).script_throttle();
  scripts.spend(40'000_MiB);
  ApplyRequest script = wanting({Command{GENERATE("EVAL", "EVAL_RO"), "return 1", large}});
  script.deadline = world.now() + 100ms;
  const ApplyReply reply = apply(own[0], script);
  CHECK(reply.outcome == Outcome::NotWritten);
  CHECK(reply.error.value_or(Error{}).message == no_time_for_commands().message);
  world.run_for(1ms);
  CHECK(scripts.waiting() == 0);
  CHECK(loaded(own[0]) == 0);
  CHECK_FALSE(apply(own[0], wanting({Command{"STRLEN"}})).error);
}

TEST_CASE_METHOD(SmallCluster, "loaded bytes: the results of scripts count until they are chosen",
                 "[loaded]") {
  for (std::size_t i = 1; i < nodes.size(); ++i) delay(i, runtime::Verb::StoreCopy, 30ms);
  for (int i = 0, sent = 0; sent < 10; ++i) {
    ApplyRequest script = wanting({Command{"EVAL", "return {ARGV[1], ARGV[1]}", large}});
    script.key = std::to_string(i);
    if (owners(script.key)[0] != 0) continue;
    ++sent;
    coordinator(0).apply(script, [this](const ApplyReply& reply) {
      ++answers[reply.error ? reply.error->message : "ok"];
    });
  }
  for (int i = 0; i < 100; ++i) {
    world.run_for(10ms);
    peak = std::max(peak, loaded(0));
  }
  CHECK(answers == std::map<std::string, int>{{"ok", 10}});
  CHECK(peak >= 2_MiB);
  CHECK(peak <= 12_MiB);
}

}  // namespace
}  // namespace parley::replication::test
