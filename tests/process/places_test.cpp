// Nodes whose disks come up elsewhere: moved, copied, or meant for another cluster.
#include <csignal>
#include <filesystem>
#include <map>

#include "tests/process/firewall.h"
#include "tests/process/harness.h"
#include "tests/skip.h"
#include "tools/local/node_command.h"

using namespace parley;
using namespace parley::process_test;

namespace {

namespace fs = std::filesystem;

// Data directories, each of which may be started at any of the block's addresses.
class Disks {
 public:
  explicit Disks(std::size_t places) {
    const auto prefix = local::fresh_prefix(places);
    REQUIRE(prefix.ok());
    prefix_ = *prefix;
  }
  std::string at(int place) const { return prefix_ + std::to_string(place); }
  std::string folder(const std::string& disk) const { return scratch_.path() + "/" + disk; }
  std::string log(const std::string& disk) const { return local::read_file(folder(disk) + ".log"); }

  std::vector<std::string> command(const std::string& disk, int place,
                                   const std::vector<int>& seeds) const {
    local::NodeCommand node{local::program_folder() + "/parleyd", at(place), folder(disk), "test"};
    for (const int seed : seeds) node.seeds.push_back(at(seed));
    return local::words_of(node);
  }
  void start(const std::string& disk, int place, const std::vector<int>& seeds) {
    running_[disk] =
        std::make_unique<local::Process>(command(disk, place, seeds), "", folder(disk) + ".log");
  }
  local::Process& process(const std::string& disk) { return *running_.at(disk); }
  void end(const std::string& disk, int signal = SIGTERM) {
    process(disk).signal(signal);
    REQUIRE(process(disk).wait(std::chrono::seconds(10)).has_value());
  }
  bool runs(const std::string& disk) { return !process(disk).exit_code(); }
  void copy(const std::string& from, const std::string& to) const {
    fs::copy(folder(from), folder(to), fs::copy_options::recursive);
  }

  std::unique_ptr<client::Client> client(int place) const {
    client::ClientOptions options;
    options.endpoints = {at(place) + ":7400"};
    options.timeout = std::chrono::seconds(5);
    options.learn_ring = false;
    auto made = client::Client::make(options);
    REQUIRE(made.ok());
    return std::move(*made);
  }
  // Until the node there serves and sees exactly so many members, all of them up.
  bool sees(int place, std::size_t members) const {
    const auto asked = client(place);
    return eventually(std::chrono::seconds(40), [&] {
      const auto status = asked->status();
      return status.ok() && status->nodes.size() == members &&
             std::all_of(status->nodes.begin(), status->nodes.end(),
                         [](const auto& node) { return node.status == "UN"; });
    });
  }

 private:
  std::string prefix_;
  local::ScratchDirectory scratch_;
  std::map<std::string, std::unique_ptr<local::Process>> running_;
};

client::WriteOptions at_all() {
  client::WriteOptions options;
  options.level = "all";
  return options;
}

client::ReadOptions read_all() {
  client::ReadOptions options;
  options.level = "all";
  return options;
}

// Three nodes at the places 1 to 3, and a key on all of them.
void found_three(Disks& disks) {
  for (const int i : {1, 2, 3}) disks.start(std::to_string(i), i, {1, 2, 3});
  for (const int i : {1, 2, 3}) REQUIRE(disks.sees(i, 3));
  REQUIRE(disks.client(1)->put("key", "value", at_all()).outcome == client::Outcome::Ok);
}

void check_whole(const Disks& disks, const std::vector<int>& places) {
  for (const int place : places) {
    INFO("place " << place);
    REQUIRE(disks.sees(place, places.size()));
    // For a moment after a start the members may still be listed where they were.
    client::ReadResult read;
    const bool answered = eventually(std::chrono::seconds(40), [&] {
      read = disks.client(place)->get("key", read_all());
      return !read.error;
    });
    INFO((answered ? "" : read.error->message));
    REQUIRE(read.values.size() == 1);
    CHECK(read.values[0].value == "value");
  }
}

bool says(const std::string& text, const std::string& word) {
  return text.find(word) != std::string::npos;
}

}  // namespace

TEST_CASE("places: all nodes find each other at new addresses, through one seed", "[places]") {
  Disks disks(20);
  found_three(disks);
  const int how = GENERATE(SIGTERM, SIGKILL);
  for (const int i : {1, 2, 3}) disks.end(std::to_string(i), how);
  for (const int i : {1, 2, 3}) disks.start(std::to_string(i), 10 + i, {9, 12});
  check_whole(disks, {11, 12, 13});
}

TEST_CASE("places: two of three move while the third is down, which comes back where it was",
          "[places]") {
  Disks disks(20);
  found_three(disks);
  disks.end("3", SIGKILL);
  for (const int i : {1, 2}) disks.end(std::to_string(i));
  for (const int i : {1, 2}) disks.start(std::to_string(i), 10 + i, {11});
  REQUIRE(eventually(std::chrono::seconds(40), [&] {
    const auto status = disks.client(12)->status();
    if (!status.ok()) return false;
    return std::count_if(status->nodes.begin(), status->nodes.end(),
                         [](const auto& node) { return node.status == "UN"; }) == 2;
  }));
  disks.start("3", 3, {11});
  check_whole(disks, {11, 12, 3});
}

TEST_CASE("places: two nodes swap their addresses, and each copy counts once", "[places]") {
  Disks disks(20);
  found_three(disks);
  for (const int i : {1, 2}) disks.end(std::to_string(i), SIGKILL);
  disks.start("1", 2, {3});
  disks.start("2", 1, {3});
  check_whole(disks, {1, 2, 3});
  const auto put = disks.client(3)->put("other", "value", at_all());
  REQUIRE(put.outcome == client::Outcome::Ok);
  std::set<std::string> nodes;
  for (const auto& replica : put.replicas) nodes.insert(replica.node);
  CHECK(nodes.size() == 3);
}

// The copies have the higher generations: they were started often where they reached nobody.
TEST_CASE("places: copies of a backup harm no running cluster", "[places]") {
  if (!Firewall::available()) {
    report_skip("needs root to make namespaces");
    return;
  }
  Disks disks(20);
  found_three(disks);
  for (const std::string disk : {"1", "2", "3"}) {
    disks.end(disk);
    disks.copy(disk, "copy" + disk);
    disks.start(disk, std::stoi(disk), {1, 2, 3});
  }
  check_whole(disks, {1, 2, 3});
  for (int start = 0; start < 3; ++start) {
    std::vector<std::unique_ptr<local::Process>> alone;  // killed at the end of each round
    std::vector<std::string> logs;
    for (const int i : {1, 2, 3}) {
      std::string command = "ip link set lo up; exec";
      for (const auto& word : disks.command("copy" + std::to_string(i), 10 + i, {10 + i})) {
        command += " '" + word + "'";
      }
      const std::string log = disks.folder("alone" + std::to_string(start * 3 + i)) + ".log";
      const std::vector<std::string> words = {"unshare", "--net", "sh", "-c", command};
      alone.push_back(std::make_unique<local::Process>(words, "", log));
      logs.push_back(log);
    }
    for (const std::string& log : logs) {
      INFO(local::read_file(log));
      REQUIRE(eventually(std::chrono::seconds(20),
                         [&] { return says(local::read_file(log), "node.ready"); }));
    }
  }
  for (const int i : {1, 2, 3}) disks.start("copy" + std::to_string(i), 10 + i, {11, 12, 13});
  for (const std::string copy : {"copy1", "copy2", "copy3"}) {
    const auto ended = disks.process(copy).wait(std::chrono::seconds(30));
    INFO(disks.log(copy));
    REQUIRE(ended == 1);
    CHECK(says(disks.log(copy), "another process runs with this node's id"));
    CHECK(says(disks.log(copy), disks.at(copy.back() - '0') + ":7401"));
  }
  for (const std::string disk : {"1", "2", "3"}) REQUIRE(disks.runs(disk));
  check_whole(disks, {1, 2, 3});
}

TEST_CASE("places: a node that founded a cluster of its own learns that its seed is in another",
          "[places]") {
  Disks disks(20);
  disks.start("1", 1, {1});
  REQUIRE(disks.sees(1, 1));
  disks.start("2", 2, {});
  REQUIRE(disks.sees(2, 1));
  SECTION("it holds no data, and joins that one") {
    disks.end("2");
    disks.start("2", 2, {1});
    CHECK(disks.sees(1, 2));
    CHECK(disks.sees(2, 2));
  }
  SECTION("both hold data, and it says so") {
    REQUIRE(disks.client(1)->put("key", "another", {}).outcome == client::Outcome::Ok);
    REQUIRE(disks.client(2)->put("key", "value", {}).outcome == client::Outcome::Ok);
    disks.end("2");
    disks.start("2", 2, {1});
    CHECK(disks.process("2").wait(std::chrono::seconds(20)) == 1);
    CHECK(says(disks.log("2"), "is in another cluster than this data directory"));
    disks.start("2", 2, {});  // as the line says
    CHECK(disks.sees(2, 1));
    CHECK(disks.client(2)->get("key", {}).values.size() == 1);
  }
}
