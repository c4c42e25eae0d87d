// The parts of `parleyd --nodes`. tests/process/machines_test.cpp runs them together.
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>

#include "tests/catch.h"
#include "tools/daemon/exit_code.h"
#include "tools/daemon/machine/board.h"
#include "tools/daemon/machine/merged_metrics.h"
#include "tools/daemon/machine/node_settings.h"
#include "tools/daemon/machine/supervision.h"
#include "tools/local/process.h"

namespace parley::daemon {
namespace {

constexpr std::uint64_t kMachine = 77;
constexpr int kKilled = 137;

struct Bench : Supervision {
  using Supervision::Supervision;

  std::string steps(Duration later = {}) {
    constexpr std::array kWords = {"start ", "stop ", "kill ", "aside "};
    std::string text;
    for (const Step& step : take_steps(now += later)) {
      text += text.empty() ? "" : ", ";
      text += kWords.at(static_cast<std::size_t>(step.kind)) + std::to_string(step.node);
    }
    return text;
  }
  void first_serves(const std::set<NodeNumber>& owners = {}, bool can_grow = true) {
    on_report(1, {now, "", false, kMachine, can_grow, owners, owners, false, false, true});
  }

  void first_lists(const std::set<NodeNumber>& owners, Duration span) {
    for (const Instant end = now + span; now < end; first_serves(owners)) now += 1s;
  }

  Instant now{Duration(100s)};
};

TEST_CASE("supervision: a machine grows once the cluster can take it, and serves meanwhile") {
  Bench machine({{}, 0, 3});
  CHECK(machine.steps() == "start 1");
  CHECK(machine.not_ready(machine.now));
  machine.first_serves({}, false);
  CHECK(machine.steps().empty());
  machine.first_serves();
  CHECK(machine.steps() == "start 2, start 3");
  CHECK_FALSE(machine.not_ready(machine.now));
  machine.first_serves({3});
  CHECK(machine.not_ready(machine.now) == "node 3 of this machine: it is starting");
}

TEST_CASE("supervision: all nodes of the directory and the layout run (fewer are wanted)") {
  Bench machine({{3, 4}, kMachine, 2});
  CHECK(machine.steps() == "start 1, start 3, start 4");
  machine.first_serves({3, 4, 6});
  CHECK(machine.steps() == "start 6");
  CHECK(machine.sharers() == 4);
}

TEST_CASE("supervision: a node keeps crashing from its third crash until it has been stable") {
  Bench machine({{2}, kMachine, 2});
  for (const int code : {kRefused, kStopped, kRefused, kKilled}) {
    CHECK(machine.crashing(machine.now).empty());
    machine.steps(Supervision::kStableTime / 2);
    machine.on_exit(2, code, machine.now);
  }
  const NodeReport report{.members = {2},
                          .crashing = machine.crashing(machine.now + Supervision::kStableTime)};
  CHECK(report.crashing == std::vector<node::CrashingNode>{{2, 3, kKilled}});
  CHECK(decode_report(encode_report(report)) == report);
  machine.steps(Supervision::kStableTime + 1s);
  CHECK(machine.crashing(machine.now).empty());
  machine.on_exit(2, kKilled, machine.now);
  CHECK(machine.crashing(machine.now).empty());
}

TEST_CASE("supervision: a node that ends is started again, after ever longer pauses") {
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  Duration pause = Supervision::kMinPause;
  for (int round = 0; round < 12; ++round, pause = std::min(2 * pause, Supervision::kMaxPause)) {
    machine.on_exit(2, round % 3, machine.now);
    CHECK(machine.steps(pause - 1ms).empty());
    CHECK(machine.steps(1ms) == "start 2");
  }
  machine.on_exit(2, kKilled, machine.now += 1h);
  CHECK(machine.steps(Supervision::kMinPause) == "start 2");
}

TEST_CASE("supervision: a node that has left stays away (the first has not heard of it)") {
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  machine.first_serves({2});
  machine.on_report(2, {machine.now, "gone", true});
  machine.on_exit(2, kStopped, machine.now);
  machine.first_lists({2}, Supervision::kMaxLayoutLag);
  CHECK(machine.steps(2min).empty());
  machine.first_serves({2});  // it has stood still
  CHECK(machine.steps().empty());
  machine.first_serves();
  CHECK(machine.steps() == "aside 2");
  machine.first_serves();
  CHECK(machine.steps(2 * Supervision::kMaxPause).empty());
}

TEST_CASE("supervision: a seat with another member runs again (an old copy of the disk)") {
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  machine.on_report(2, {machine.now, "gone", true});
  machine.on_exit(2, kRefused, machine.now);
  machine.first_serves({2});
  CHECK(machine.not_ready(machine.now).value_or("").starts_with("node 2 of this machine"));
  machine.first_lists({2}, Supervision::kMaxLayoutLag + 1s);
  CHECK(machine.steps() == "aside 2, start 2");
}

TEST_CASE("supervision: a node that leaves while its machine joins is set aside, and stays away") {
  Bench machine({{}, 0, 2});
  machine.steps();
  machine.on_report(1, {machine.now, "it joins", false, kMachine, true, {2}, {}, true});
  CHECK(machine.steps() == "start 2");
  machine.on_report(2, {machine.now, "gone", true});
  machine.on_exit(2, kStopped, machine.now);
  CHECK(machine.steps() == "aside 2");
  machine.first_serves();
  machine.on_folders({2});
  CHECK(machine.steps(1s).empty());
}

TEST_CASE("supervision: further nodes wait for a first one that had lost its place") {
  Bench machine({{2}, kMachine, 2, {}, true});
  CHECK(machine.steps() == "start 1");
  CHECK(machine.steps(5s).empty());
  machine.first_serves({2});
  CHECK(machine.steps() == "start 2");
  const bool has_left = GENERATE(false, true);
  machine.on_report(
      1, {.at = machine.now, .not_ready = "out", .has_left = has_left, .is_replaced = !has_left});
  machine.on_exit(1, kRefused, machine.now);
  CHECK(machine.is_excluded());
}

TEST_CASE("supervision: a machine that is removed keeps the folders of all its nodes") {
  Bench machine({{2, 3}, kMachine, 3});
  machine.steps();
  machine.first_serves({2, 3});
  machine.on_report(2, {machine.now, "gone", true});
  machine.on_exit(2, kRefused, machine.now);
  machine.first_serves({}, false);
  CHECK(machine.steps().empty());
  machine.on_report(1, {machine.now, "gone", true});
  machine.on_exit(1, kRefused, machine.now);
  CHECK(machine.steps() == "stop 3");
}

TEST_CASE("supervision: the machine ends if another one has taken the first node's place") {
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  machine.first_serves({2});
  machine.on_report(1, {.at = machine.now, .not_ready = "replaced", .is_replaced = true});
  machine.on_exit(1, kRefused, machine.now);
  CHECK(machine.steps(1s) == "stop 2");
}

TEST_CASE("supervision: a node that hangs while the machine stops is killed, and the code stays") {
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  machine.on_exit(1, kFailStop, machine.now += 1h);
  CHECK(machine.steps() == "stop 2");
  machine.on_report(2, {machine.now += 30s, "it drains"});
  CHECK(machine.steps(Supervision::kStopTimeout).empty());
  CHECK(machine.steps(1s) == "kill 2");
  machine.on_exit(2, kKilled, machine.now);
  CHECK(machine.exit_code() == kFailStop);
}

TEST_CASE("supervision: the machine ends with a failed disk, or a first node that cannot run") {
  const int code = GENERATE(kRefused, kMisconfigured, kFailStop);
  const bool has_served = GENERATE(false, true);
  Bench machine({{2}, kMachine, 2});
  machine.steps();
  if (has_served) machine.first_serves();
  machine.on_exit(1, code, machine.now);
  const bool ends = !has_served || code == kFailStop;
  CHECK(machine.steps(1s) == (ends ? "stop 2" : "start 1"));
  CHECK_FALSE(machine.exit_code());
  machine.on_exit(2, kStopped, machine.now);
  CHECK(machine.exit_code().value_or(-1) == (ends ? code : -1));
}

TEST_CASE("supervision: nodes do not run beside another first node than their own") {
  Bench machine({{2}, kMachine + 1, 3});
  machine.steps();
  machine.first_serves();
  CHECK(machine.steps() == "stop 1, stop 2");
  CHECK(machine.is_mismatched());
}

TEST_CASE("supervision: all nodes of a replaced machine run (it is being decommissioned)") {
  Bench machine({{}, 0, 2});
  machine.steps();
  machine.first_serves({}, false);
  machine.on_folders({2, 3});
  CHECK(machine.steps() == "start 2, start 3");
}

TEST_CASE("supervision: nodes follow a first node that joins again under a new id") {
  Bench machine({{2}, 0, 2});
  CHECK(machine.steps() == "start 1");
  machine.on_report(1, {.at = machine.now, .machine = kMachine + 1, .is_joining = true});
  CHECK(machine.steps() == "start 2");
  machine.on_report(1, {.at = machine.now, .machine = kMachine, .is_joining = true});
  CHECK(machine.steps() == "stop 2");
  machine.on_exit(2, kStopped, machine.now);
  CHECK(machine.steps(1s) == "start 2");
  CHECK(machine.joined_machine() == 0);
  machine.first_serves({2});
  CHECK(machine.joined_machine() == kMachine);
  machine.stop(kStopped);
  CHECK(machine.steps() == "stop 1, stop 2");
}

TEST_CASE("supervision: a silent node is not ready, and the watchdog kills it once") {
  Bench machine({{}, 0, 1, 1min});
  machine.steps();
  machine.first_serves();
  CHECK(machine.steps(1min).empty());
  CHECK(machine.not_ready(machine.now) == "node 1 of this machine: it does not answer");
  CHECK(machine.steps(1s) == "kill 1");
  CHECK(machine.steps(1s).empty());
}

TEST_CASE("supervision: the watchdog begins anew after a pause of the whole machine") {
  Bench machine({{}, 0, 1, 1min});
  machine.steps();
  machine.first_serves();
  machine.on_resume(machine.now + 1h);
  CHECK(machine.steps(1h + 1min).empty());
  CHECK(machine.steps(1s) == "kill 1");
}

TEST_CASE("supervision: without systemd, a silent node is killed unless it still opens its data") {
  Bench machine({{2, 3}, kMachine, 3});
  machine.steps();
  machine.first_serves();
  machine.on_report(3, {.at = machine.now, .not_ready = "it rebuilds", .is_periodic = true});
  CHECK(machine.steps(Supervision::kDefaultWatchdog).empty());
  CHECK(machine.steps(1h) == "kill 1, kill 3");
}

TEST_CASE("board: an entry is whole although its writer has stopped in the middle") {
  const Board board = *Board::create();
  CHECK_FALSE(decode_report(board.read(0, Board::Topic::Report)));
  const NodeReport report{Board::now(), "why", true,  kMachine, true,
                          {2, 64},      {64},  false, true,     true};
  board.write(0, Board::Topic::Report, encode_report(report));
  board.write(0, Board::Topic::Metrics, "other");
  REQUIRE(pwrite(board.descriptor(), "torn", 4, 14) == 4);
  CHECK(decode_report(board.read(0, Board::Topic::Report)) == report);
  close(board.descriptor());
}

TEST_CASE("merged metrics: each family comes once, with the samples of all nodes") {
  const std::string a = "# HELP a A.\n# TYPE a gauge\n", b = "# HELP b B.\n# TYPE b histogram\n";
  CHECK(merge_metrics({{1, a + "a 1\n" + b + "b_sum{k=\"x y\"} 2\n"}, {2, ""}, {3, a + "a 3\n"}}) ==
        a + "a{process=\"1\"} 1\na{process=\"3\"} 3\n" + b + "b_sum{process=\"1\",k=\"x y\"} 2\n");
}

TEST_CASE("nodes auto: it follows the cores and the memory that the cgroup allows") {
  CHECK(fitting_nodes(0.5, 65536_MiB) == 1);
  CHECK(fitting_nodes(33, 65536_MiB) == 16);
  CHECK(fitting_nodes(32, 2048_MiB) == 4);
  CHECK(fitting_nodes(256, 65536_MiB) == kMaxNodes);
  const local::ScratchDirectory root;
  const auto write = [&root](const std::string& name, const char* text) {
    const std::filesystem::path path = root.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  };
  write("/proc/self/cgroup", "3:cpu,cpuacct:/old\n0::/pod/app\n");
  write("/sys/fs/cgroup/pod/app/cpu.max", "max 100000\n");
  write("/sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "-1\n");
  write("/sys/fs/cgroup/cpu/old/cpu.cfs_period_us", "100000\n");
  CHECK(usable_cores(root.path()) >= 1);
  write("/sys/fs/cgroup/pod/cpu.max", "50000 100000\n");
  CHECK(usable_cores(root.path()) == 0.5);
  write("/sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "25000\n");
  CHECK(usable_cores(root.path()) == 0.25);
}

TEST_CASE("node settings: a further node has its own ports, name and folder, and founds nothing") {
  DaemonConfig config;
  config.node.node_name = "db";
  config.node.found = true;
  config.node.seeds = {{"db.example", 7401}};
  config.node.advertise = config.advertise = Endpoint{"127.0.0.9", 9001};
  REQUIRE(take_seat(config, {kMachine, 3}).ok());
  CHECK(config.node.client_port == 7420);
  CHECK(config.node.redis_port == 0);
  CHECK(config.node.configured_client_port() == 7400);
  CHECK(config.node.own_names == std::vector<std::string>{"db.example"});
  CHECK(config.node.reached_at().port == 9021);
  CHECK(config.node.seeds == std::vector<Endpoint>{{"127.0.0.9", 9001}});
  CHECK(config.node.node_name == "db.3");
  CHECK(config.node.data_dir == "parley-data/nodes/3");
  CHECK_FALSE(config.node.found);
}

TEST_CASE("node settings: advice to empty the data directory spares the other nodes") {
  const Error damage{ErrorCode::Damaged, "use an empty --data-dir"};
  CHECK(explain_at_seat(damage, "data", 3) ==
        "use an empty --data-dir (this is node 3 of the machine, so empty only data/nodes/3)");
  CHECK(explain_at_seat(damage, "data", 1).ends_with("keep the folder nodes and any secret)"));
  const Error removed{ErrorCode::Refused, "use an empty --data-dir"};
  CHECK(explain_at_seat(removed, "data", 2).ends_with("node 2 of the machine)"));
  CHECK(explain_at_seat(invalid("no port"), "data", 2) ==
        "no port (this is node 2 of the machine)");
}

TEST_CASE("node settings: ports that collide or overflow are refused") {
  DaemonConfig config;
  config.node.redis_port = 7420;
  CHECK(check_nodes(config, 2).ok());
  CHECK(check_nodes(config, 3).error().message.ends_with(
      "--redis-port and the client port of node 3 would both be 7420"));
  config.node.redis_port = 7405;
  CHECK_FALSE(check_nodes(config, 2).ok());
  config.node.redis_port = 0;
  config.node.peer_port = 65530;
  CHECK_FALSE(check_nodes(config, 2).ok());
}

}  // namespace
}  // namespace parley::daemon
