// A node that may open few files, and more clients and monitors than fit.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tools/local/node_command.h"

using namespace parley;
using namespace parley::process_test;

namespace {

constexpr int kFiles = 100;

// Connections that say nothing and stay, as far as the node lets them.
class Crowd {
 public:
  Crowd(const std::string& address, int port, int count) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(port));
    inet_pton(AF_INET, address.c_str(), &to.sin_addr);
    for (int i = 0; i < count; ++i) {
      const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      REQUIRE(connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
      sockets_.push_back(fd);
    }
  }
  ~Crowd() {
    for (const int fd : sockets_) close(fd);
  }
  Crowd(const Crowd&) = delete;
  Crowd& operator=(const Crowd&) = delete;

 private:
  std::vector<int> sockets_;
};

// Three nodes; the first may open kFiles.
struct Crowded {
  PatientCluster cluster{[] {
    LocalClusterOptions options;
    options.nodes = 3;
    return options;
  }()};
  local::ScratchDirectory logs;
  std::unique_ptr<local::Process> first;

  Crowded() {
    std::vector<std::string> command = {
        "/bin/sh", "-c", "ulimit -n " + std::to_string(kFiles) + "; exec \"$@\"", "sh"};
    for (const auto& word : local::words_of({local::program_folder() + "/parleyd",
                                             cluster.address(0),
                                             cluster.data_dir(0),
                                             "local",
                                             {cluster.address(0)}})) {
      command.push_back(word);
    }
    first = std::make_unique<local::Process>(command, "", log_file());
    cluster.launch(1);
    cluster.launch(2);
    REQUIRE(eventually(
        20s, [&] { return http_get(cluster.address(0), 7402, "/readyz").status == 200; }));
    for (const std::size_t i : {0U, 1U, 2U}) REQUIRE(cluster.wait_sees_up(i, {0, 1, 2}));
  }
  std::string log_file() const { return logs.path() + "/first.log"; }
  std::string metrics() const { return http_get(cluster.address(0), 7402, "/metrics").body; }
};

std::size_t lines_with(const std::string& text, const std::string& word) {
  std::size_t count = 0;
  for (auto at = text.find(word); at != text.npos; at = text.find(word, at + 1)) ++count;
  return count;
}

TEST_CASE("descriptors: peers, monitors and operators find room beside any crowd",
          "[descriptors]") {
  Crowded nodes;
  PatientCluster& cluster = nodes.cluster;
  const std::string& address = cluster.address(0);
  const Crowd clients(address, 7400, 150), monitors(address, 7402, 150);

  cluster.kill9(1);
  const Crowd later(address, 7400, 50);
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  CHECK(cluster.wait_sees_up(1, {0, 1, 2}));
  const auto client = cluster.client({1}, 20s, false);
  client::WriteOptions all;
  all.level = "all";
  for (int i = 0; i < 5; ++i) {
    const auto put = client->put("key" + std::to_string(i), "value", all);
    INFO((put.error ? put.error->message : ""));
    CHECK(put.outcome == client::Outcome::Ok);
  }

  CHECK(http_get(address, 7402, "/healthz").status == 200);
  // The crowd gives way to operators once it has been quiet for a second.
  CHECK(eventually(3s, [&] { return cluster.cli(0, {"status"}).exit_code == 0; }));
  CHECK(cluster.cli(0, {"get", "key1"}).exit_code == 0);
  const std::string metrics = nodes.metrics();
  CHECK(metric(metrics, "process_max_fds ") == kFiles);
  CHECK(metric(metrics, "process_open_fds ") < kFiles);
  CHECK(metric(metrics, "parley_client_connections_most ") < kFiles);
  const std::string log = local::read_file(nodes.log_file());
  INFO(log);
  CHECK(lines_with(log, "cannot_accept") == 0);
  CHECK(lines_with(log, "node.few_files") == 1);
  CHECK(lines_with(log, "client.no_place") <= 1);
}

}  // namespace
