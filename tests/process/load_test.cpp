// parley-bench load: what people type, and what is left when they interrupt it.
#include <signal.h>

#include <filesystem>
#include <map>
#include <sstream>

#include "tests/process/harness.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

const std::string kBench = local::program_folder() + "/parley-bench";

RunResult bench(std::vector<std::string> words) {
  words.insert(words.begin(), {kBench, "load"});
  return local::run(words, {}, std::chrono::minutes(2));
}

}  // namespace

TEST_CASE("load: every request is answered, and every answer is right", "[load]") {
  const auto result = bench({"put", "get", "mix:one", "cas", "incr", "--shape", "6x2", "--keys",
                             "300", "--rounds", "2", "--seconds", "0.5", "--json"});
  INFO(result.err);
  REQUIRE(result.exit_code == 0);
  std::istringstream lines(result.out);
  std::size_t loads = 0;
  for (std::string line; std::getline(lines, line); ++loads) {
    INFO(line);
    const Json load = Json::parse(line);
    CHECK(load["requests_per_second"] > 0);
    CHECK(load["sustained_per_second"] > 0);
    CHECK(load["sustained_per_second"] <= load["requests_per_second"]);
    CHECK(load["server_cpu_us"] > 0);
    CHECK(load["resident_mb"] > 0);
    CHECK(load["p50_ms"] <= load["p999_ms"]);
    CHECK(load["not_ok"].empty());
    CHECK(load["wrong"] == 0);
    CHECK(load["fsyncs"].is_number());
  }
  CHECK(loads == 10);
}

TEST_CASE("load: the library's requests are answered, and their fsyncs counted", "[load]") {
  const auto result =
      bench({"put", "get", "ten-puts", "batch", "watched-put", "watch", "--library", "--shape",
             "1x1", "--keys", "300", "--rounds", "1", "--seconds", "0.5", "--json"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  std::map<std::string, double> fsyncs;
  std::istringstream lines(result.out);
  for (std::string line; std::getline(lines, line);) {
    const Json load = Json::parse(line);
    CHECK(load["requests_per_second"] > 0);
    CHECK(load["not_ok"].empty());
    fsyncs[load["work"].get<std::string>()] = load["fsyncs"].get<double>();
  }
  CHECK(fsyncs.size() == 6);
  // A lone put waits for two replicas, and a batch is logged before it is written.
  CHECK(fsyncs["put quorum"] >= 1.9);
  CHECK(fsyncs["batch quorum"] > fsyncs["put quorum"]);
  CHECK(fsyncs["get quorum"] < fsyncs["put quorum"]);
}

TEST_CASE("load: the short commands print a row for each of their loads", "[load]") {
  const auto check = [](std::vector<std::string> words, const std::vector<std::string>& rows) {
    words.insert(words.begin(), kBench);
    const auto result = local::run(words, {}, std::chrono::minutes(2));
    INFO(result.out << result.err);
    CHECK(result.exit_code == 0);
    for (const std::string& row : rows)
      CHECK(result.out.find("\n| 100 B | " + row + " | ") != std::string::npos);
    CHECK(result.out.find("of these loads") == std::string::npos);
  };
  check({"batch", "0.2"}, {"ten-puts quorum | 1x1", "batch quorum | 1x1", "ten-puts quorum | 1x16",
                           "batch quorum | 1x16"});
  check({"watch", "0.2"}, {"watched-put quorum | 1x1", "watch quorum | 1x1"});
  check({"--cluster", "0.1", "get one"}, {"get one | 1x1", "get one | 1x16", "get one | 1x64"});
  CHECK(local::run({kBench, "batch", "soon"}).exit_code == 2);
  CHECK(local::run({kBench, "watch", "1", "put"}).exit_code == 2);
  CHECK(local::run({kBench, "--cluster", "1", "take"}).exit_code == 2);
}

TEST_CASE("datacentres: each ratio gets a row", "[load]") {
  const auto result = local::run({kBench, "--datacentres", "1"}, {}, std::chrono::minutes(4));
  if (result.err.find("it needs ss") != std::string::npos) {
    report_skip("the bytes between centres were not counted: there is no ss");
    return;
  }
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  for (const char* row : {"\nput at local_quorum, p50 ", "\nget at local_quorum, p99 ",
                          "\nbytes across for each put ", "\nfilling 2500 keys / without delay "})
    CHECK(result.out.find(row) != std::string::npos);
}

TEST_CASE("load: by default the data exceeds the memory, and the rate counts the flush", "[load]") {
  const auto result = bench({"put", "--value-size", "100kB", "--nodes", "1", "--rounds", "1",
                             "--seconds", "0.5", "--", "--set", "storage.memory_bytes=16MiB"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  CHECK(result.out.starts_with("== 670 keys"));
  double during_load = 0, sustained = 0;
  std::istringstream(result.out.substr(result.out.find("8x1") + 3)) >> during_load >> sustained;
  CHECK(sustained > 0);
  CHECK(sustained < during_load);
}

TEST_CASE("rebuild: a node is replaced and one joins, and each gets a row", "[load]") {
  const auto result = local::run({kBench, "--rebuild", "--data", "1kB", "--loads", "idle,half",
                                  "--keys", "2000", "--seconds", "0.2"},
                                 {}, std::chrono::minutes(4));
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  for (const char* row : {"| compact | offline | ", "| replace | idle | ", "| replace | half | ",
                          "| join | idle | ", "| join | half | "})
    CHECK(result.out.find(row) != std::string::npos);
}

TEST_CASE("expiry: the benchmark fails (nothing is ever purged)", "[load]") {
  const auto result = local::run({kBench, "--expiry", "4", "--", "--set=purge.after=1h"});
  INFO(result.out << result.err);
  CHECK(result.exit_code == 1);
  CHECK(result.out.find("rows: GROWING") != std::string::npos);
}

TEST_CASE("load: it compares nodes with different numbers of keys", "[load]") {
  const auto result = bench({"get:one", "--shape", "2x1", "--keys", "600", "--against-keys", "20",
                             "--nodes", "1", "--rounds", "1", "--seconds", "0.2"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  CHECK(result.out.find(" with 600 keys / ") != std::string::npos);
  CHECK(result.out.find(" with 20 keys, median") != std::string::npos);
  CHECK(result.out.find("| × 20 keys |") != std::string::npos);
  CHECK(result.out.find("\n| 100 B | get one | 2x1 | ") != std::string::npos);
}

TEST_CASE("load: it compares machines of several nodes with single ones", "[load]") {
  const auto result =
      bench({"mix", "--nodes", "1", "--nodes-per-machine", "3", "--against", "single", "--shape",
             "2x1", "--keys", "60", "--rounds", "1", "--seconds", "0.2", "--json"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  Json several, single;
  std::istringstream lines(result.out);
  lines >> several >> single;
  CHECK(several["requests_per_second"] > 0);
  CHECK(several["not_ok"].empty());
  CHECK(several["resident_mb"] > 2 * single["resident_mb"].get<double>());
  CHECK(bench({"--against", "single"}).exit_code == 2);
  CHECK(bench({"--nodes-per-machine", "22"}).exit_code == 2);
  CHECK(bench({"--nodes-per-machine", "2", "--against", "redis"}).exit_code == 2);
}

TEST_CASE("load: it compares secured nodes with plain ones", "[load]") {
  // A value is larger than a record of TLS.
  const auto result = bench({"mix", "--against", "plain", "--value-size", "20001", "--shape", "3x4",
                             "--keys", "90", "--rounds", "1", "--seconds", "0.5", "--json"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  std::istringstream lines(result.out);
  for (const bool is_secured : {true, false}) {
    Json load;
    lines >> load;
    CHECK(load["servers"].get<std::string>().ends_with(" (secured)") == is_secured);
    CHECK(load["requests_per_second"] > 0);
    CHECK(load["not_ok"].empty());
  }
}

TEST_CASE("load: Redis and etcd get the same mixes (large values, one replica down)", "[load]") {
  const std::string peer = GENERATE("redis", "etcd");
  // A value is larger than the first window of HTTP/2.
  const auto result = bench({"ycsb-a", "ycsb-b", "get:one", "--against", peer, "--one-down",
                             "--value-size", "70kB", "--shape", "2x2", "--rate", "100", "--keys",
                             "40", "--rounds", "1", "--seconds", "0.5", "--json"});
  if (result.err.find("there is no " + peer) != std::string::npos ||
      result.err.find("libnghttp2-dev") != std::string::npos) {
    report_skip("no load was put on " + peer + ": " + result.err);
    return;
  }
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  std::istringstream lines(result.out);
  std::vector<Json> loads;
  for (std::string line; std::getline(lines, line);) loads.push_back(Json::parse(line));
  REQUIRE(loads.size() == 6);
  for (const Json& load : loads) {
    CHECK(load["value_size"] == 70'000);
    CHECK(load["peak_mb"] > 0);
    CHECK(load["not_ok"].empty());
  }
  CHECK(loads[1]["servers"] == peer);
  for (const std::size_t side : {0U, 1U}) {
    CHECK(loads[side]["disk_bytes_per_put"].is_number());
    CHECK(loads[4 + side]["disk_bytes_per_put"].is_null());
    CHECK(loads[4 + side]["requests_per_second"] > 0);
  }
}

TEST_CASE("load: the level all is refused (one replica down)", "[load]") {
  const auto result = bench({"get:all", "--one-down", "--shape", "2x1", "--keys", "20", "--rounds",
                             "1", "--seconds", "0.1", "--json"});
  INFO(result.out << result.err);
  const Json load = Json::parse(result.out);
  CHECK(load["requests_per_second"] == 0);
  CHECK_FALSE(load["not_ok"].empty());
}

TEST_CASE("load: it says when hot keys cannot take their share of the writes", "[load]") {
  const bool is_hot = GENERATE(false, true);
  const auto result =
      bench({"put", "--drawn", is_hot ? "hot:2" : "uniform", "--shape", "4x4", "--keys", "3000",
             "--nodes", "1", "--rounds", "1", "--seconds", "0.5"});
  INFO(result.out << result.err);
  REQUIRE(result.exit_code == 0);
  CHECK((result.out.find("% of the writes went to another key") != std::string::npos) == is_hot);
}

TEST_CASE("load: the program's help leads to it", "[load]") {
  const auto help = local::run({kBench, GENERATE("--help", "-h")});
  CHECK(help.exit_code == 0);
  CHECK(help.out.find("parley-bench load") != std::string::npos);
  CHECK(help.out.find("--benchmark_filter") != std::string::npos);
}

TEST_CASE("load: what it cannot do it says in one line", "[load]") {
  const std::vector<std::vector<std::string>> asked = {{"take"},
                                                       {"get:most"},
                                                       {"--shape", "64"},
                                                       {"--shape", "0x1"},
                                                       {"--keys", "100"},
                                                       {"--drawn", "often"},
                                                       {"--value-size", "3"},
                                                       {"--connect", "nowhere"},
                                                       {"--nodes", "0"},
                                                       {"--value-size", "2MiB"},
                                                       {"--one-down", "--nodes", "2"},
                                                       {"--rate", "-5"},
                                                       {"--rate", "5", "--pause", "5"},
                                                       {"cas", "--library"},
                                                       {"batch", "--secure"},
                                                       {"watch", "--against", "redis"},
                                                       {"--against", "/none"},
                                                       {"--against-keys", "100"},
                                                       {"--parleyd", "/none"},
                                                       {"--", "--listen"},
                                                       {"--", "--no-such-flag"}};
  for (const auto& words : asked) {
    INFO(words.front() << " " << words.back());
    const auto result = bench(words);
    CHECK((result.exit_code == 2 || result.exit_code == 4));
    CHECK(result.out.empty());
    CHECK(result.err.starts_with("parley-bench: "));
    CHECK(std::count(result.err.begin(), result.err.end(), '\n') == 1);
  }
}

TEST_CASE("load: interrupted, it leaves neither nodes nor files", "[load]") {
  const local::ScratchDirectory scratch;
  local::Process load({kBench, "load", "--keys", "3000", "--shape", "8x1"}, "", "",
                      {"TMPDIR=" + scratch.path()});
  const auto has_files = [&] { return !std::filesystem::is_empty(scratch.path()); };
  REQUIRE(eventually(std::chrono::seconds(20), has_files));
  load.signal(SIGINT);
  CHECK(load.wait(std::chrono::seconds(20)) == 130);
  CHECK_FALSE(has_files());
}
