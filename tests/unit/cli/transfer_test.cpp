// What `parley import` makes of what a key holds already, and how it tells its progress.
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/import_plan.h"

#include "replication/version/serial_record.h"
#include "tests/catch.h"

namespace parley::cli {
namespace {

// "nothing", "keep", "refuse", or what is written: "a*" replaces what was read.
std::string plan(std::vector<Bytes> wanted, const std::vector<Bytes>& there,
                 const ImportTerms& terms = {}) {
  const Row row{1, "k", std::move(wanted), ""};
  client::ReadResult read;
  read.outcome = client::Outcome::Ok;
  read.found = !there.empty();
  read.context = "seen";
  for (const Bytes& value : there) read.values.push_back({value, "v"});
  const ImportStep step = plan_import(row, read, terms);
  switch (step.what) {
    case ImportStep::What::Nothing: return "nothing";
    case ImportStep::What::Keep: return "keep";
    case ImportStep::What::Refuse: return "refuse";
    case ImportStep::What::Write: break;
  }
  std::string out;
  for (const client::PutItem& item : step.writes) {
    CHECK_FALSE(item.op.is_nil());
    out += (out.empty() ? "" : " ") + *item.value + (item.context ? "*" : "");
  }
  return out;
}

TEST_CASE("import: adds what is missing, and replaces only when it is told to", "[cli]") {
  CHECK(plan({"1"}, {}) == "1*");
  CHECK(plan({"1"}, {"1"}) == "nothing");
  CHECK(plan({"1"}, {"2"}) == "keep");
  CHECK(plan({"1"}, {"1", "2"}) == "keep");
  CHECK(plan({"1", "2"}, {}) == "1* 2*");
  CHECK(plan({"1", "2"}, {"2"}) == "1");
  CHECK(plan({"1", "2"}, {"2", "1"}) == "nothing");
  const ImportTerms replaces{true, false};
  CHECK(plan({"1"}, {"2"}, replaces) == "1*");
  CHECK(plan({"1"}, {"1"}, replaces) == "nothing");
  CHECK(plan({"1", "2"}, {"2", "3"}, replaces) == "1* 2*");
  CHECK(plan({"1", "2"}, {}, {false, true}) == "refuse");
}

TEST_CASE("import: a TTL replaces the expiry of an equal value only when it is told to", "[cli]") {
  client::ReadResult there;
  there.found = true;
  there.context = "seen";
  there.values.push_back({"1", "v", WallTime{5000}});
  const Row row{1, "k", {"1"}, ""};
  const Expiry ttl = Expiry::after(std::chrono::hours(1));
  CHECK(plan_import(row, there, {false, false, ttl}).writes.empty());
  const ImportStep step = plan_import(row, there, {true, false, ttl});
  REQUIRE(step.writes.size() == 1);
  CHECK(step.writes[0].expiry == ttl);
  CHECK(step.writes[0].context == "seen");
}

TEST_CASE("import: the same write has the same id in every run", "[cli]") {
  client::ReadResult there;
  const auto op = [&](const Bytes& key, const Bytes& value) {
    return plan_import({1, key, {value}, ""}, there, {}).writes.at(0).op;
  };
  CHECK(op("k", "v") == op("k", "v"));
  CHECK(op("k", "v") != op("kv", ""));
  const OpId before = op("k", "v");
  there.context = "deleted since";
  CHECK(op("k", "v") != before);
}

TEST_CASE("import: each run has ids of its own (only a minority was read)", "[cli]") {
  client::ReadResult there;
  const auto op = [&](const Bytes& run) {
    return plan_import({1, "k", {"v"}, ""}, there, {.run_id = run}).writes.at(0).op;
  };
  CHECK(op("first") == op("second"));
  there.is_degraded = true;
  CHECK(op("first") != op("second"));
}

TEST_CASE("import: goes by all live replicas, unless fewer answered or the key is serial",
          "[cli]") {
  client::ReadResult live, majority;
  live.values = {{"live", "v"}};
  majority.values = {{"majority", "v"}};
  live.answered = GENERATE(2U, 3U);
  majority.answered = 2;
  const auto chosen = [&] { return choose_read(live, majority).values.at(0).value; };
  CHECK(chosen() == "live");
  SECTION("fewer have answered") { live.answered = 1; }
  SECTION("the key is serial") {
    (GENERATE(true, false) ? live : majority).values[0].version =
        to_text(replication::Dot{replication::serial_actor(), 7});
  }
  CHECK(chosen() == "majority");
}

TEST_CASE("import: a row fails with either of its reads", "[cli]") {
  client::ReadResult shed;
  shed.error = Error{ErrorCode::Overloaded, "busy"};
  CHECK(choose_read(shed, {}).error.has_value());
  CHECK(choose_read({}, shed).error.has_value());
}

TEST_CASE("progress: tells numbers as people read them", "[cli]") {
  CHECK(progress_text(1'234'567, 0.431, std::chrono::seconds(100)) ==
        "1,234,567 keys, 43 %, 12,345 a second");
  CHECK(progress_text(999, -1, std::chrono::seconds(0)) == "999 keys");
}

}  // namespace
}  // namespace parley::cli
