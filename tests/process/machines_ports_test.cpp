// One address serves the clients of all nodes of a machine. tests/python/machines_test.py has the
// client libraries.
#include <csignal>
#include <filesystem>
#include <fstream>

#include "tests/process/machines.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

double sample(const Machines& machines, const std::string& name, int number,
              const std::string& labels = "") {
  return metric(machines.page(0, "/metrics").body,
                "parley_" + name + "{process=\"" + std::to_string(number) + "\"" + labels);
}

// A machine is ready a moment before the node that has joined last gets connections.
void await_second_node(const Machines& machines) {
  REQUIRE(eventually(kMachineLimit, [&] {
    http_get(machines.address(0), kApiPort, "/v1/default/absent");
    return sample(machines, "api_requests_total", 2) > 0;
  }));
}

// Each port is asked twice, as it has two nodes. Returns the name of the node at the client port.
std::string check_all_ports(Machines& machines) {
  for (int i = 0; i < 2; ++i) {
    CHECK(HeldConnection(machines.address(0), kRedisPort).ask("PING\r\n") == "+PONG\r\n");
    CHECK(http_get(machines.address(0), kApiPort, "/v1/default/absent?level=one").status == 404);
    CHECK(machines.page(0, "/healthz").status == 200);
  }
  const auto info = machines.client({0}, 20s, false)->info();
  return info ? info->name : info.error().message;
}

TEST_CASE(
    "machine ports: Redis and HTTP connections are spread, and operators get the first node") {
  Machines machines(1);
  machines.boot_all({2}, {"--redis-port", "7403", "--allow-faults"});
  await_second_node(machines);
  std::vector<std::unique_ptr<HeldConnection>> held;
  for (int i = 0; i < 6; ++i) {
    held.push_back(std::make_unique<HeldConnection>(machines.address(0), kRedisPort));
    CHECK(held.back()->ask("INCR count\r\n") == ":" + std::to_string(i + 1) + "\r\n");
    CHECK(http_get(machines.address(0), kApiPort, "/v1/default/count").status == 200);
    CHECK(info_of(machines, 0).name == "a");
  }
  for (const int number : {1, 2}) {
    CHECK(eventually(kMachineLimit, [&] {
      return sample(machines, "redis_connections", number) == 3 &&
             sample(machines, "api_requests_total", number, ",status=\"200\"") == 3;
    }));
  }
  const auto status = machines.patient()->status();
  for (const auto& row : status->nodes) {
    client::ClientOptions options;
    options.endpoints = {to_text(Endpoint{row.address, row.client_port})};
    CHECK((*client::Client::make(options))->info()->node == row.node);
  }
  CHECK_FALSE(local::read_file(machines.data_dir(0) + "/console-token").empty());
  CHECK(local::read_file(machines.data_dir(0) + "/nodes/2/console-token").empty());
}

TEST_CASE("machine ports: all serve while either node hangs or is down") {
  Machines machines(2);
  const local::ScratchDirectory scratch;
  const std::string config = scratch.path() + "/parley.toml";
  // The file is replaced whole, since a node would start on an empty one.
  const auto configure = [&config](const char* text) {
    std::ofstream(config + ".new") << text;
    std::filesystem::rename(config + ".new", config);
  };
  configure("redis_port = 7403\n");
  machines.boot_all({2, 1}, {"--config", config});
  await_second_node(machines);
  for (const int number : {1, 2}) {
    CAPTURE(number);
    const std::string other = number == 1 ? "a.2" : "a";
    const pid_t pid = machines.pid_of(0, number);
    kill(pid, SIGSTOP);
    CHECK(check_all_ports(machines) == other);

    configure("no node starts with this");
    kill(pid, SIGKILL);
    REQUIRE(eventually(kMachineLimit, [&] { return machines.pid_of(0, number) != pid; }));
    CHECK(check_all_ports(machines) == other);
    CHECK(says(machines.page(0, "/readyz").body, "node " + std::to_string(number) + " of this"));
    CHECK(sample(machines, "ready", 3 - number) == 1);
    CHECK(says(machines.page(0, "/metrics").body,
               "parley_ready{process=\"" + std::to_string(number) + "\"} 0\n"));

    configure("redis_port = 7403\n");
    machines.await(3);
    CHECK(check_all_ports(machines) == "a");
  }
}

TEST_CASE("machine ports: another parleyd is refused them, but gets the unasked port of the API") {
  Machines machines(1);
  machines.boot_all({2});
  await_second_node(machines);
  const local::ScratchDirectory scratch;
  for (const char* nodes : {"1", "2"}) {
    const auto second =
        local::run({local::program_folder() + "/parleyd", "--listen", machines.address(0),
                    "--data-dir", scratch.path() + "/" + nodes, "--nodes", nodes, "--peer-port",
                    "7501", "--client-port", "7404"});
    CHECK(second.exit_code == 1);
    CHECK(says(second.err, machines.address(0) + ":7402: address already in use"));
  }
  CHECK(machines.page(0, "/readyz").status == 200);
}

TEST_CASE("machine ports: each node takes TLS and the logins of users") {
  SecuredCluster cluster(1, {"--nodes", "2"});
  cluster.nodes().launch(0);
  REQUIRE(cluster.nodes().wait_ready(0, kMachineLimit));
  REQUIRE(eventually(kMachineLimit, [&] { return cluster.metric_at(0, "parley_ready{") == 2; }));
  cluster.add_user("app", "--write default");
  std::vector<std::unique_ptr<HeldConnection>> held;
  const auto log_in = [&] {
    auto& redis = *held.emplace_back(std::make_unique<HeldConnection>(
        cluster.nodes().address(0), kRedisPort, cluster.client_tls()));
    CHECK(redis.ask("GET key\r\n").starts_with("-NOAUTH"));
    CHECK(redis.ask("AUTH " + cluster.first_line("app.pw") + "\r\n") == "+OK\r\n");
    CHECK(redis.ask("SET key value\r\n") == "+OK\r\n");
  };
  CHECK(eventually(kMachineLimit, [&] {
    log_in();
    return cluster.metric_at(0, "parley_redis_connections{process=\"2\"") > 0;
  }));
}

}  // namespace
}  // namespace parley::process_test
