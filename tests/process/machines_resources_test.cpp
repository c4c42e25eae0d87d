// What the nodes of a machine share: memory, cores, the disk, and the signals of one service.
#include <csignal>
#include <random>

#include "tests/paths.h"
#include "tests/process/machines.h"
#include "tests/process/small_disk.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

std::string option_at(const Machines& machines, std::uint16_t port, const std::string& name) {
  client::ClientOptions options;
  options.endpoints = {to_text(Endpoint{machines.address(0), port})};
  options.timeout = 20s;
  const auto info = (*client::Client::make(options))->info();
  REQUIRE(info.ok());
  return std::map(info->options.begin(), info->options.end()).at(name);
}

// It runs in a mount namespace of its own, whose cgroup files tell these limits.
std::string limited_parleyd(const std::string& folder, std::size_t bytes, int cores) {
  std::string program = folder + "/parleyd";
  std::ofstream(program) << "#!/bin/sh\nexec unshare -m sh -ec '"
                         << "mount -t tmpfs tmpfs /sys/fs/cgroup; cd /sys/fs/cgroup; mkdir memory; "
                         << "echo " << cores << "00000 100000 > cpu.max; "
                         << "echo " << bytes << " | tee memory.max > memory/memory.limit_in_bytes; "
                         << "exec \"$@\"' sh '" << local::program_folder() << "/parleyd' \"$@\"\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  return program;
}

TEST_CASE("machine resources: auto grows with the cgroup's cores, and fewer stop no node") {
#ifdef PARLEY_SANITIZED
  return report_skip("a sanitizer's runtime wants to be loaded first");
#endif
  if (geteuid() != 0) return report_skip("needs root");
  const local::ScratchDirectory scratch;
  LocalClusterOptions options{.nodes = 1};
  options.node_environment = {{"LD_PRELOAD=" + binary_dir() + "/libmany_cores.so"}};
  Machines machines(options);
  Expected acked;
  for (const auto& [cores, nodes] : {std::pair(5, 2), std::pair(6, 3), std::pair(1, 3)}) {
    CAPTURE(cores);
    machines.use_program(0, limited_parleyd(scratch.path(), 3072_MiB, cores));
    machines.boot(0, 1, {"--nodes", "auto"});
    machines.await(nodes);
    write_all(*machines.patient(), "key" + std::to_string(cores), 30, "value", acked);
    CHECK(count_wrong(*machines.patient(), acked) == 0);
    REQUIRE(machines.terminate(0, kMachineLimit) == 0);
  }
}

TEST_CASE("machine resources: memory is divided among all nodes (also if auto now means one)") {
  if (geteuid() != 0) return report_skip("needs root");
  const local::ScratchDirectory scratch;
  Machines machines(1);
  machines.use_program(0, limited_parleyd(scratch.path(), 768_MiB, 8));
  machines.boot_all({1}, {"--nodes", "auto"});
  CHECK(option_at(machines, 7400, "replication.max_write_bytes") == std::to_string(96_MiB));
  CHECK_FALSE(std::filesystem::exists(machines.data_dir(0) + "/nodes"));
  for (const char* nodes : {"2", "auto"}) {
    REQUIRE(machines.terminate(0, kMachineLimit) == 0);
    machines.boot(0, 1, {"--nodes", nodes, "--set", "storage.memory_bytes=70MiB"});
    machines.await(2);
    for (const auto port : std::vector<std::uint16_t>{7405, 7410}) {
      CHECK(option_at(machines, port, "replication.max_write_bytes") == std::to_string(48_MiB));
      CHECK(option_at(machines, port, "storage.memory_bytes") == std::to_string(70_MiB));
    }
  }
  REQUIRE(machines.terminate(0, kMachineLimit) == 0);
}

TEST_CASE("machine resources: nodes that fill one disk refuse puts, and deletes give room back") {
  if (geteuid() != 0) return report_skip("needs root");
  const bool has_ballast =
      GENERATE(false, true);  // so little data needs it only with a small reserve
  CAPTURE(has_ballast);
  const SmallDisk disk(has_ballast ? "80m" : "256m");
  LocalClusterOptions options{.nodes = 1, .replace_data_dir = true};
  if (has_ballast) options.flags = {"--set", "storage.min_free_bytes=12MiB"};
  Machines machines(options);
  machines.boot_all({3}, {"--data-dir", disk.path() + "/data"});
  CHECK(option_at(machines, 7410, "storage.min_free_bytes") ==
        std::to_string(has_ballast ? 12_MiB : 192_MiB));
  const auto db = machines.patient();
  Bytes value(256_KiB, 0);
  std::ranges::generate(
      value, [random = std::mt19937(1)]() mutable { return static_cast<char>(random()); });
  Expected acked;
  for (int key = 0, refused = 0; refused < 100; ++key) {
    REQUIRE(key < 2000);
    const auto error = db->put(std::to_string(key), value).error;
    if (error) REQUIRE(error->code == ErrorCode::DiskFull);
    if (!error) acked[std::to_string(key)] = value;
    refused = error ? refused + 1 : 0;
  }
  CHECK(acked.size() > 50);
  for (const char* node : {"", "/nodes/2", "/nodes/3"}) {
    const std::string ballast = disk.path() + "/data" + node + "/parley.ballast";
    if (has_ballast)
      CHECK(eventually(kMachineLimit, [&] { return !local::read_file(ballast).empty(); }));
  }
  CHECK(count_wrong(*db, acked) == 0);
  for (const auto& key : keys_of(acked)) {
    client::WriteOptions seen;
    seen.context = db->get(key).context;
    REQUIRE_FALSE(db->del(key, seen).error);
  }
  for (int key = 0; key < 30; ++key)
    REQUIRE(eventually(kMachineLimit, [&] { return !db->put(std::to_string(key), value).error; }));
  CHECK_FALSE(says(machines.log(0), "machine.node_ended"));
}

// The kernel treats such a file like one with capabilities, and forgets the parent's death signal.
TEST_CASE("machine signals: the nodes end with a killed supervisor (parleyd is setgid)") {
  if (geteuid() != 0) return report_skip("needs root");
  const local::ScratchDirectory scratch;
  const std::string program = scratch.path() + "/parleyd";
  std::filesystem::copy_file(local::program_folder() + "/parleyd", program);
  REQUIRE(chown(program.c_str(), 0, getgid() + 1) == 0);
  std::filesystem::permissions(program, std::filesystem::perms(02750));
  Machines machines(1);
  machines.use_program(0, program);
  machines.boot_all({2});
  machines.kill9(0);
  CHECK_FALSE(send_tcp(machines.address(0), 7410, "").connected);
}

TEST_CASE("machine signals: each node gets them, and all stop cleanly (sent to one or to all)") {
  Machines machines(1);
  for (const bool is_to_all : {false, true}) {
    machines.boot_all({2});
    const std::size_t before = machines.log(0).size();
    const auto all_log = [&](const std::string& event, int signal) {
      const std::string text = machines.log(0).substr(before);
      const std::string line = event + " signal=" + std::to_string(signal) + " process=";
      return says(text, line + "1") && says(text, line + "2");
    };
    machines.process(0)->signal(SIGUSR1);
    CHECK(eventually(kMachineLimit, [&] { return all_log("daemon.signal_ignored", SIGUSR1); }));
    const std::vector<pid_t> nodes = {machines.pid_of(0, 1), machines.pid_of(0, 2)};
    for (const pid_t pid : is_to_all ? nodes : std::vector<pid_t>()) kill(pid, SIGTERM);
    machines.process(0)->signal(SIGINT);
    CHECK(machines.process(0)->wait(kMachineLimit) == 0);
    CHECK(all_log("daemon.stopping", SIGTERM));
    for (const pid_t pid : nodes) CHECK(kill(pid, 0) != 0);
  }
}

}  // namespace
}  // namespace parley::process_test
