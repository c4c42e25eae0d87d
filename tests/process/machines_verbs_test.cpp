// The verbs of `parley`, and the features behind them, on machines of several nodes.
#include <filesystem>
#include <fstream>

#include "tests/process/machines.h"
#include "tests/process/own_cluster.h"
#include "tests/process/purge_cluster.h"

namespace parley::process_test {
namespace {

namespace fs = std::filesystem;
using Words = std::vector<std::string>;

constexpr int kRows = 24;

Words parley_words(Words words) {
  words.insert(words.begin(), local::program_folder() + "/parley");
  return words;
}

std::string patiently(Machines& machines, Words words) {
  words.emplace_back("--timeout=50s");
  return machines.ok(words);
}

std::ptrdiff_t lines_in(const std::string& text) { return std::ranges::count(text, '\n'); }

// The machine c has most nodes.
struct SecuredMachines {
  SecuredMachines() {
    std::ofstream(path("secret")) << first_secret;
    machines.log_in_with(path("secret"));
    machines.boot_all({1, 1, 3}, flags);
  }
  static std::string new_secret() { return local::run(parley_words({"secret", "new"})).out; }
  std::string path(const std::string& name) const { return folder.path() + "/" + name; }
  std::string run(Words words) { return patiently(machines, std::move(words)); }

  // It has one row in each of many partitions, and so reaches all nodes.
  void write_batch(const std::string& row) {
    std::ofstream file(path("batch"));
    for (int i = 0; i < kRows; ++i)
      file << Json{{"key", std::to_string(i) + "/" + row}, {"value", row}} << std::endl;
    run({"batch", path("batch"), "-k", "chat"});
  }
  void update_crdts(const std::string& member) {
    run({"counter", "add", "views", "1"});
    run({"crdt-set", "add", "cart", member});
  }
  void use_secrets(const std::string& secrets) {
    const auto shown = [this] {
      return cli_json(machines, 0, {"status"}).json.value("security", Json::array());
    };
    const Json before = shown().at(0).at("fingerprints");
    std::ofstream(path("secret")) << secrets;
    REQUIRE(eventually(kMachineLimit, [&] {
      std::set<Json> done;
      for (const Json& node : shown()) {
        if (!node.at("fingerprints").empty() && node.at("fingerprints") != before)
          done.insert(node.at("address"));
      }
      return done.size() == 5;
    }));
  }

  local::ScratchDirectory folder;
  const std::string first_secret = new_secret();
  const Words flags = {"--secret-file", path("secret"), kQuickPurge};
  Machines machines{3};
};

TEST_CASE_METHOD(SecuredMachines, "machines: all features outlast the loss of most nodes") {
  CHECK(
      says(run({"keyspace", "create", "wide", "--rf=4"}), "3 of its 4 copies until more machines"));
  run({"keyspace", "drop", "wide", "--yes"});
  run({"keyspace", "create", "chat", "--separator=/", "--feed=1MiB"});
  write_batch("a");
  update_crdts("a");
  CHECK(run({"incr", "visits"}).starts_with("1\n"));
  run({"put", "brief", "value", "--ttl=1s"});

  machines.kill9(2);
  machines.await(2, 3);
  local::Process watch(parley_words({"watch", "-k", "chat", "--timeout=50s", "--secret-file",
                                     path("secret"), "-e", machines.client_endpoint(1)}),
                       path("events"), path("notes"));
  const auto await_text = [this](const char* file, const std::string& text) {
    REQUIRE(eventually(kMachineLimit, [&] { return says(local::read_file(path(file)), text); }));
  };
  await_text("notes", "watching");
  write_batch("b");
  update_crdts("b");
  run({"crdt-set", "remove", "cart", "a"});
  for (int i = 0; i < kRows; ++i) await_text("events", "put\t" + std::to_string(i) + "/b\tb\n");
  CHECK(run({"incr", "visits"}).starts_with("2\n"));
  CHECK(
      says(run({"user", "add", "app", "--write=chat"}), "reached " + machines.address(2) + " yet"));
  CHECK_FALSE(says(run({"backup", path("backup")}), "majority"));
  const auto asked = machines.patient();
  const std::int64_t hints = hints_left(*asked);
  run({"hints", "drop", "--target=c.1", "--yes"});
  CHECK((hints_left(*asked) > 0 && hints_left(*asked) < hints));
  run({"hints", "drop", "--target=c", "--yes"});
  CHECK(hints_left(*asked) == 0);

  machines.boot(2, 3, flags);
  machines.await(5);
  run({"repair", "--wait"});
  CHECK(eventually(kMachineLimit, [&] {
    machines.cli(0, {"purge", "--wait"});
    return are_erased(*asked, {"brief"});
  }));
  CHECK_FALSE(says(local::read_file(path("events")), "/a\t"));
  const std::string next = new_secret();
  for (const auto& secrets : {first_secret + next, next + first_secret, next}) use_secrets(secrets);
  write_batch("c");
  update_crdts("c");
  run({"backup", path("backup")});
  run({"backup", "verify", path("backup")});

  Machines other(1);
  other.boot_all({2});
  patiently(other, {"restore", path("backup")});
  CHECK(patiently(other, {"count", "-k", "chat"}).starts_with(std::to_string(3 * kRows) + "\n"));
  CHECK(patiently(other, {"range", "7/", "-k", "chat"}).starts_with("7/a\ta\n7/b\tb\n7/c\tc\n"));
  CHECK(patiently(other, {"incr", "visits"}).starts_with("3\n"));
  CHECK(patiently(other, {"counter", "get", "views"}).starts_with("3\n"));
  CHECK(patiently(other, {"crdt-set", "get", "cart"}).starts_with("b\nc\n"));
}

TEST_CASE("machines: export and compact take all nodes of a data directory") {
  Machines machine(1);
  machine.boot_all({3});
  Expected acked;
  write_all(*machine.patient(), "key", 60, "old", acked);
  const std::string data = machine.data_dir(0);
  const local::ScratchDirectory old_copy;
  REQUIRE(machine.terminate(0, kMachineLimit) == 0);
  fs::copy(data + "/nodes/3", old_copy.path(), fs::copy_options::recursive);
  machine.boot_all({3});
  const auto exported = [&] {
    return local::run(parley_words({"export", "-", "--data-dir", data}));
  };
  const auto compacted = [&] { return local::run(parley_words({"compact", "--data-dir", data})); };
  check_refused(exported(), 2, "in use");
  check_refused(compacted(), 2, "in use");
  for (const char* flag : {"--yes", "--abort"})
    check_refused(machine.cli(0, {"decommission", "a.1", flag}), 2, "its whole machine: name a ");
  CHECK(says(machine.ok({"weight", "a", "32"}), "each of the 3 nodes"));
  for (int time = 0; time < 2; ++time)
    CHECK(says(machine.ok({"decommission", "a.3", "--yes"}),
               ":7421 has left the cluster; its folder nodes/3.left "));
  REQUIRE(eventually(kMachineLimit, [&] { return fs::exists(data + "/nodes/3.left"); }));
  write_all(*machine.patient(), "key", 60, "new", acked);
  REQUIRE(machine.terminate(0, kMachineLimit) == 0);

  const RunResult whole = exported();
  CHECK((whole.exit_code == 0 && lines_in(whole.out) == 60 && !says(whole.out, "old")));
  CHECK(says(whole.err, "nodes/3.left reads it"));
  // Keys that have just moved are in two folders, as these old copies are.
  fs::create_directory_symlink(old_copy.path(), data + "/nodes/3");
  CHECK(
      says(local::run(parley_words({"export", "-", "--data-dir", data + "/nodes/3"})).out, "old"));
  const auto written = fs::last_write_time(data + "/nodes/2/parley.db");
  CHECK(compacted().exit_code == 0);
  CHECK(fs::last_write_time(data + "/nodes/2/parley.db") > written);
  CHECK(exported().out == whole.out);

  fs::remove_all(data + "/nodes/2");
  for (const char* cause : {"nodes/2 is missing", "nodes/2/parley.db"}) {
    const RunResult part = exported();
    CAPTURE(part.err);
    CHECK((part.exit_code == 1 && says(part.err, cause) && lines_in(part.out) > 0));
    fs::create_directory(data + "/nodes/2");
  }
  CHECK(says(compacted().err, "compacted only 2 of 3 nodes"));
}

TEST_CASE("machines: a test cluster pauses, cuts, kills and wipes them whole") {
  const OwnCluster cluster;
  check_refused(cluster.run("up", {"--nodes-per-machine=0"}), 2, "must be in 1..64");
  cluster.json("up", {"--nodes=2", "--nodes-per-machine=2", "--allow-faults"});
  const std::string first = cluster.node(1).at("endpoint");
  const auto states = [&] {
    const Json status =
        Json::parse(local::run(parley_words({"status", "-o", "json", "-e", first})).out);
    std::string all;
    for (const Json& node : status.value("nodes", Json::array())) all += node.value("status", "");
    return all;
  };
  const auto comes_to = [&](const char* wanted) {
    return eventually(kMachineLimit, [&] { return states() == wanted; });
  };
  CHECK(states() == "UNUNUNUN");
  cluster.json("pause", {"n2"});
  CHECK(comes_to("UNUNDNDN"));
  cluster.json("resume", {"n2"});
  for (const auto& [fault, wanted] :
       {std::pair(Words{"fault", "partition", "1/2"}, "UNUNDNDN"),
        std::pair(Words{"fault", "drop", "n2.2", "all"}, "UNUNUNDN")}) {
    REQUIRE(comes_to("UNUNUNUN"));
    REQUIRE(cluster.parley(fault).exit_code == 0);
    CHECK(comes_to(wanted));
    REQUIRE(cluster.parley({"fault", "heal"}).exit_code == 0);
  }
  check_refused(cluster.run("kill", {"n2.2"}), 2, "whole machines");
  cluster.json("kill", {"n2"});
  cluster.json("restart", {"n2"});
  REQUIRE(comes_to("UNUNUNUN"));
  REQUIRE(cluster.parley({"decommission", "n2", "--yes"}).exit_code == 0);
  REQUIRE(eventually(kMachineLimit, [&] { return cluster.pids().back() == 0; }));
  cluster.json("down");
  cluster.json("up");
  CHECK(states() == "UNUNUNUN");
  cluster.json("down", {"--wipe", "--yes"});
  CHECK_FALSE(fs::exists(cluster.directory()));
}

}  // namespace
}  // namespace parley::process_test
