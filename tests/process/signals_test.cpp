// What a signal does to parleyd at any moment of its life.
#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// One node that reads its options from a file.
struct Configured {
  local::ScratchDirectory scratch;
  std::string file = scratch.path() + "/parleyd.toml";
  std::unique_ptr<LocalCluster> cluster;

  explicit Configured(const std::string& text) {
    say(text);
    LocalClusterOptions options;
    options.nodes = 1;
    options.flags = {"--config", file};
    cluster = std::make_unique<LocalCluster>(options);
    REQUIRE(cluster->start());
  }
  void say(const std::string& text) const { std::ofstream(file, std::ios::trunc) << text; }
  void hang_up() const { cluster->process(0)->signal(SIGHUP); }
  // How often the log has this text.
  std::size_t count(const std::string& text) const {
    const std::string log = cluster->log(0);
    std::size_t found = 0;
    for (auto at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) ++found;
    return found;
  }
  bool logs(const std::string& text, std::size_t times = 1) const {
    return eventually(10s, [&] { return count(text) >= times; });
  }
  Json options() const { return cli_json(*cluster, 0, {"info"}).json.at("options"); }
};

// The bounds of every option, as parleyd prints them: "1ms to 30s".
std::map<std::string, std::string> greatest_values() {
  std::map<std::string, std::string> out;
  std::istringstream table(
      local::run({local::program_folder() + "/parleyd", "--print-options"}).out);
  for (std::string line; std::getline(table, line);) {
    std::vector<std::string> cells;
    std::istringstream row(line);
    for (std::string cell; std::getline(row, cell, '|');) cells.push_back(cell);
    const auto to = cells.size() > 3 ? cells[3].find(" to ") : std::string::npos;
    if (to == std::string::npos) continue;
    out[cells[1].substr(2, cells[1].size() - 4)] =
        cells[3].substr(to + 4, cells[3].size() - to - 5);
  }
  return out;
}

// Those that docs/reference/options.md names as taken by SIGHUP.
std::vector<std::string> live_options() {
  const std::string page = local::read_file(source_dir() + "/docs/reference/options.md");
  const auto begin = page.find("## Options that change without a restart");
  REQUIRE(begin != std::string::npos);
  std::vector<std::string> out;
  std::istringstream words(page.substr(begin));
  for (std::string word; std::getline(words, word, '`');) {
    const auto dot = word.find('.');
    if (dot != 0 && dot != std::string::npos && word.find(' ') == std::string::npos) {
      out.push_back(word);
    }
  }
  return out;
}

}  // namespace

TEST_CASE("signals: as process 1 a node that is still starting stops when told to", "[signals]") {
  const int signal = GENERATE(SIGTERM, SIGINT);
  local::ScratchDirectory scratch;
  const std::string config = scratch.path() + "/config",
                    program = local::program_folder() + "/parleyd";
  // The start lasts until somebody writes the configuration into this pipe.
  REQUIRE(mkfifo(config.c_str(), 0600) == 0);
  int told[2];
  REQUIRE(pipe2(told, O_CLOEXEC) == 0);
  const pid_t outer = fork();
  REQUIRE(outer >= 0);
  if (outer == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (unshare(CLONE_NEWPID) != 0) _exit(99);
    const pid_t first = fork();
    if (first == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      execl(program.c_str(), program.c_str(), "--config", config.c_str(), "--data-dir",
            (scratch.path() + "/data").c_str(), nullptr);
      _exit(98);
    }
    if (write(told[1], &first, sizeof first) != sizeof first) _exit(97);
    int status = 0;
    waitpid(first, &status, 0);
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 96);
  }
  close(told[1]);
  pid_t first = 0;
  const bool begun = read(told[0], &first, sizeof first) == sizeof first;
  close(told[0]);
  int writer = -1;
  if (begun) {
    CHECK(eventually(10s, [&] {
      return (writer = open(config.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC)) >= 0;
    }));
    kill(first, signal);
  }
  int status = 0;
  const bool ended = eventually(5s, [&] { return waitpid(outer, &status, WNOHANG) == outer; });
  if (!ended) {
    kill(first, SIGKILL);
    waitpid(outer, &status, 0);
  }
  if (writer >= 0) close(writer);
  if (!begun) {
    report_skip("no process namespace may be made here");
    return;
  }
  CHECK(ended);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);
}

TEST_CASE("signals: SIGHUP takes what can change, names what cannot, and ends nothing",
          "[signals]") {
  Configured node("log_level = \"warn\"\n[repair]\nhint_retry = \"1s\"\n");
  CHECK(node.count("node.ready") == 0);
  node.say(
      "log_level = \"debug\"\nrack = \"other\"\n[repair]\nhint_retry = \"2s\"\n"
      "[membership]\nprobe_interval = \"3s\"\n");
  node.hang_up();
  REQUIRE(node.logs("daemon.reloaded changed=2 need_restart=2"));
  CHECK(node.count("daemon.option_changed option=log-level from=warn to=debug") == 1);
  CHECK(node.count("daemon.option_changed option=repair.hint_retry from=1s to=2s") == 1);
  CHECK(node.count("daemon.needs_restart option=rack from=default to=other") == 1);
  CHECK(node.count("daemon.needs_restart option=membership.probe_interval from=1s to=3s") == 1);
  CHECK(node.options().at("repair.hint_retry") == "2s");
  CHECK(node.options().at("membership.probe_interval") == "1s");

  // A wrong file changes nothing, not even what is right in it.
  for (const char* wrong :
       {"[repair]\nhint_retry = \"3s\"\nlist_keys = 1\n", "[repair", "rack = 5"}) {
    const auto before = node.count("daemon.not_reloaded");
    node.say(wrong);
    node.hang_up();
    REQUIRE(node.logs("daemon.not_reloaded", before + 1));
  }
  CHECK(node.count("list_keys must be 16 to 65536") == 1);
  std::filesystem::remove(node.file);
  node.hang_up();
  REQUIRE(node.logs("daemon.not_reloaded", 4));
  CHECK(node.options().at("repair.hint_retry") == "2s");
  CHECK(node.cluster->cli(0, {"put", "key", "value"}).exit_code == 0);
  CHECK(node.cluster->terminate(0).value_or(-1) == 0);
}

// Whoever opens a file on which another process has a lease waits for that one, for 45 s at most.
TEST_CASE("signals: SIGTERM is heard while SIGHUP reads a file that hangs", "[signals]") {
  Configured node("");
  const int file = open(node.file.c_str(), O_RDWR | O_CLOEXEC);
  REQUIRE(file >= 0);
  REQUIRE(fcntl(file, F_SETSIG, SIGURG) == 0);  // tells of who waits, and does nothing
  if (fcntl(file, F_SETLEASE, F_WRLCK) != 0) {
    close(file);
    report_skip("no lease on this file system");
    return;
  }
  node.hang_up();
  CHECK(eventually(10s, [&] { return fcntl(file, F_GETLEASE) != F_WRLCK; }));
  node.cluster->process(0)->signal(SIGTERM);
  CHECK(node.cluster->process(0)->wait(10s).value_or(-1) == 0);
  close(file);
}

TEST_CASE("signals: every option that the documentation calls live is taken", "[signals]") {
  Configured node("[replication]\nmax_key_bytes = 8\n");
  CHECK(node.cluster->cli(0, {"put", "a long key", "value"}).exit_code != 0);
  const auto greatest = greatest_values();
  const auto live = live_options();
  REQUIRE(live.size() > 10);
  std::map<std::string, std::string> tables;
  for (const std::string& option : live) {
    INFO(option);
    REQUIRE(greatest.contains(option));
    const auto dot = option.find('.');
    tables[option.substr(0, dot)] +=
        option.substr(dot + 1) + " = \"" + greatest.at(option) + "\"\n";
  }
  std::string text;
  for (const auto& [table, lines] : tables) text += "[" + table + "]\n" + lines;
  node.say(text);
  node.hang_up();
  REQUIRE(node.logs("daemon.reloaded"));
  const Json options = node.options();
  for (const std::string& option : live) {
    INFO(option);
    CHECK(options.at(option) == greatest.at(option));
  }
  CHECK(node.count("option=replication.max_key_bytes from=8 ") == 1);
  CHECK(node.count("daemon.needs_restart") == 0);
  CHECK(node.cluster->cli(0, {"put", "a long key", "value"}).exit_code == 0);
}

TEST_CASE("signals: those that other programs know do no harm, also many at once", "[signals]") {
  Configured node("");
  for (int i = 0; i < 50; ++i) {
    for (const int signal : {SIGHUP, SIGUSR1, SIGUSR2, SIGPIPE}) {
      node.cluster->process(0)->signal(signal);
    }
  }
  CHECK(node.logs("daemon.signal_ignored signal=10"));
  CHECK(node.logs("daemon.signal_ignored signal=12"));
  CHECK(node.cluster->cli(0, {"put", "key", "value"}).exit_code == 0);
  for (const int signal : {SIGHUP, SIGTERM, SIGHUP, SIGINT}) {
    node.cluster->process(0)->signal(signal);
  }
  CHECK(node.cluster->process(0)->wait(10s).value_or(-1) == 0);
}
