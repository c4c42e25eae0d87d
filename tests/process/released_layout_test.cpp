// Stopped clusters without a layout open whole with only this version's programs. Each archive has
// a directory for each node, named after its address, and expected.json, with the cluster's name,
// the number of hints that wait and the values of every key. docs/develop/development.md tells
// more.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tests/paths.h"
#include "tests/process/expected.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

using Texts = std::vector<std::string>;

constexpr int kProbePort = 7402;

// The nodes remember their addresses, so two runs of these tests on one machine take turns.
class AddressClaim {
 public:
  explicit AddressClaim(const std::string& address) {
    constexpr std::uint16_t kUnusedPort = 7399;
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(kUnusedPort);
    inet_pton(AF_INET, address.c_str(), &at.sin_addr);
    REQUIRE(eventually(
        200s, [&] { return bind(fd_, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0; }));
  }
  ~AddressClaim() { close(fd_); }
  AddressClaim(const AddressClaim&) = delete;
  AddressClaim& operator=(const AddressClaim&) = delete;

 private:
  const int fd_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
};

Texts unpack_nodes(const std::string& archive, const std::string& folder) {
  const std::string file = source_dir() + "/tests/released/" + archive + ".tar.xz";
  const RunResult unpacked = local::run({"tar", "-xf", file, "-C", folder});
  INFO(unpacked.err);
  REQUIRE(unpacked.exit_code == 0);
  Texts addresses;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.is_directory()) addresses.push_back(entry.path().filename());
  }
  std::ranges::sort(addresses);
  return addresses;
}

class KeptCluster {
 public:
  // Starts nothing yet. With `is_moved`, the nodes get other addresses than they had.
  explicit KeptCluster(const std::string& archive, bool is_moved = false)
      : kept_(unpack_nodes(archive, folder_.path())),
        expected_(Json::parse(local::read_file(path("expected.json")))),
        claim_(kept_.at(0)),
        addresses_(kept_),
        processes_(kept_.size()) {
    if (!is_moved) return;
    const std::string prefix = local::fresh_prefix(size()).value();
    for (std::size_t i = 0; i < size(); ++i) addresses_[i] = prefix + std::to_string(i + 1);
  }

  std::size_t size() const { return kept_.size(); }
  const std::string& kept_address(std::size_t i) const { return kept_[i]; }
  std::string path(const std::string& name) const { return folder_.path() + "/" + name; }

  void launch(std::size_t i, const Texts& flags = {}) {
    const local::NodeCommand command{
        local::program_folder() + "/parleyd",       addresses_[i], path(kept_[i]),
        expected_.at("cluster").get<std::string>(), addresses_,    flags};
    processes_[i] = std::make_unique<local::Process>(words_of(command), "", log_file(i));
  }
  void terminate(std::size_t i) {
    processes_[i]->signal(SIGTERM);
    REQUIRE(processes_[i]->wait(30s) == 0);
    processes_[i].reset();
  }
  void restart_all() {
    for (std::size_t i = 0; i < size(); ++i) terminate(i);
    for (std::size_t i = 0; i < size(); ++i) launch(i);
    await_serving();
  }

  std::string run(Texts words) const {
    words.insert(words.begin(), {local::program_folder() + "/parley", "--timeout", "20s"});
    words.insert(words.end(), {"-e", addresses_[0]});
    const RunResult result = local::run(words);
    CAPTURE(words, result.err);
    REQUIRE(result.exit_code == 0);
    return result.out;
  }

  // Node i is alive, but waits for the disk of the node `missing`.
  void check_waits(std::size_t i, std::size_t missing) const {
    HttpAnswer probe;
    const bool names_it = eventually(60s, [&] {
      probe = http_get(addresses_[i], kProbePort, "/readyz");
      return says(probe.body, local::peer_endpoint_of(kept_[missing]));
    });
    CAPTURE(i, probe.body, logs());
    REQUIRE(names_it);
    CHECK(probe.status == 503);
    CHECK(says(probe.body, "--upgrade-without"));
    CHECK(http_get(addresses_[i], kProbePort, "/healthz").status == 200);
    CHECK(eventually(30s,
                     [&] { return says(local::read_file(log_file(i)), "upgrade.waiting for="); }));
  }

  // Each node that runs is ready. It sees those that run as normal members, and the others as down.
  void await_serving() const {
    for (std::size_t i = 0; i < size(); ++i) {
      if (!processes_[i]) continue;
      const bool serves = eventually(90s, [&] {
        return http_get(addresses_[i], kProbePort, "/readyz").status == 200 && sees_all(i);
      });
      CAPTURE(i, logs());
      REQUIRE(serves);
    }
  }

  // By now they may be older than replication.max_hint_age, unless they are the only copies.
  void check_hints_were_kept() const {
    const auto count_hints = [this] {
      double sum = 0;
      for (const std::string& address : addresses_) {
        const std::string page = http_get(address, kProbePort, "/metrics").body;
        for (const std::string name : {"pending", "delivered_total", "expired_total"})
          sum += metric(page, "parley_hints_" + name);
      }
      return sum;
    };
    CHECK(eventually(30s, [&] { return count_hints() >= expected_.at("hints").get<double>(); }));
  }
  void await_hints_delivered() const {
    const auto db = client(0);
    REQUIRE(eventually(60s, [&] { return hints_left(*db) == 0; }));
    check_hints_were_kept();
  }

  void check_values(const std::string& level) const {
    const auto db = client(0);
    Texts wrong;
    for (const auto& item : expected_.at("values").items()) {
      const client::ReadResult read = db->get(item.key(), read_at(level));
      Texts values;
      values.reserve(read.values.size());
      for (const auto& one : read.values) values.push_back(one.value);
      std::ranges::sort(values);
      if (read.error || values != item.value().get<Texts>()) wrong.push_back(item.key());
    }
    CHECK(wrong == Texts());
  }

  // All nodes together have logged the event so often.
  void check_logged(const std::string& event, std::size_t times) const {
    const auto count = [&] {
      const std::string text = logs();
      std::size_t found = 0;
      for (auto at = text.find(event); at != text.npos; at = text.find(event, at + 1)) ++found;
      return found;
    };
    eventually(30s, [&] { return count() >= times; });
    CAPTURE(event, logs());
    CHECK(count() == times);
  }
  void check_nothing_lost() const {
    for (const char* event : {"old_copy", "purge.old_disk", "store.salvag", "store.damaged"})
      check_logged(event, 0);
  }

 private:
  std::string log_file(std::size_t i) const { return path(kept_[i] + ".log"); }
  std::string logs() const {
    std::string text;
    for (std::size_t i = 0; i < size(); ++i)
      text += "--- " + kept_[i] + "\n" + local::read_file(log_file(i));
    return text;
  }
  std::unique_ptr<client::Client> client(std::size_t i) const {
    return std::move(*client::Client::make({.endpoints = {local::client_endpoint_of(addresses_[i])},
                                            .timeout = 20s,
                                            .learn_ring = false}));
  }
  bool sees_all(std::size_t i) const {
    const auto status = client(i)->status();
    if (!status || status->nodes.size() != size()) return false;
    return std::ranges::all_of(status->nodes, [this](const client::StatusRow& row) {
      for (std::size_t j = 0; j < size(); ++j) {
        if (row.address == addresses_[j]) return row.status == (processes_[j] ? "UN" : "DN");
      }
      return false;
    });
  }

  const local::ScratchDirectory folder_;
  const Texts kept_;
  const Json expected_;
  const AddressClaim claim_;
  Texts addresses_;
  std::vector<std::unique_ptr<local::Process>> processes_;
};

// The node of the highest address comes last, and the others wait for it.
void start_in_turn(KeptCluster& cluster) {
  const std::size_t last = cluster.size() - 1;
  for (std::size_t i = 0; i < last; ++i) cluster.launch(i);
  for (std::size_t i = 0; i < last; ++i) cluster.check_waits(i, last);
  cluster.launch(last);
  cluster.await_serving();
  cluster.check_logged("upgrade.first_layout", 1);
}

TEST_CASE("released ring: a stopped cluster waits for all its disks, and then has every key") {
  const std::string archive =
      GENERATE(as<std::string>{}, "884505f/stopped", "ab116ede/stopped", "98e31955/no_layout");
  const bool is_moved = GENERATE(false, true);
  CAPTURE(archive, is_moved);
  KeptCluster cluster(archive, is_moved);
  start_in_turn(cluster);
  cluster.await_hints_delivered();
  cluster.check_values("all");
  cluster.run({"keyspace", "create", "carts"});
  cluster.run({"put", "ann", "milk", "-k", "carts", "-c", "all"});

  cluster.restart_all();
  cluster.check_values("all");
  CHECK(cluster.run({"get", "ann", "-k", "carts"}) == "milk");
  // In no_layout, 0.6.0 has moved the records of two databases, but their journals have old
  // entries.
  cluster.check_logged("store.migrated", 3);
  cluster.check_logged("upgrade.first_layout", 1);
  cluster.check_logged("upgrade.change_taken_back", 0);
  cluster.check_logged("rebuilding", 0);
  cluster.check_nothing_lost();
}

TEST_CASE("released ring: a cluster does without a lost member, which may still return") {
  const std::string archive = GENERATE(as<std::string>{}, "884505f/stopped", "ab116ede/stopped");
  CAPTURE(archive);
  KeptCluster cluster(archive);
  cluster.launch(0);
  cluster.launch(1, {"--upgrade-without", cluster.kept_address(2)});
  cluster.await_serving();
  cluster.check_hints_were_kept();
  cluster.check_values("quorum");

  cluster.launch(2);
  cluster.await_serving();
  cluster.await_hints_delivered();
  cluster.check_values("all");
  cluster.check_logged("upgrade.first_layout", 1);
  cluster.check_nothing_lost();
}

TEST_CASE("released ring: a lone node waits for nobody, and the last writer still wins") {
  const std::string archive = GENERATE(as<std::string>{}, "884505f/lww", "ab116ede/lww");
  CAPTURE(archive);
  KeptCluster cluster(archive);
  cluster.launch(0);
  cluster.await_serving();
  cluster.check_values("all");
  cluster.run({"put", "k0", "newest", "--blind"});
  cluster.restart_all();
  CHECK(cluster.run({"get", "k0"}) == "newest");
  cluster.check_nothing_lost();
}

TEST_CASE(
    "released ring: a join that was stopped is taken back and repeated, unless it had ended") {
  const std::string join =
      GENERATE(as<std::string>{}, "join_copying", "join_stepped_back", "join_ended");
  CAPTURE(join);
  KeptCluster cluster("ab116ede/" + join);
  start_in_turn(cluster);
  cluster.check_logged("upgrade.change_taken_back", join == "join_ended" ? 0 : 1);
  cluster.await_hints_delivered();
  cluster.check_values("all");

  cluster.restart_all();
  cluster.check_values("quorum");
  cluster.check_nothing_lost();

  // The second release has also saved a context and an export, before the join.
  cluster.run({"put", "siblings", "both", "--context", local::read_file(cluster.path("context"))});
  CHECK(cluster.run({"get", "siblings", "-c", "all"}) == "both");
  cluster.run({"keyspace", "create", "imported"});
  cluster.run({"import", cluster.path("export.jsonl"), "-k", "imported"});
  CHECK(cluster.run({"count", "-k", "imported"}) == "191\n");
  CHECK(cluster.run({"get", "before:10", "-k", "imported"}) == "value 10");
}

}  // namespace
}  // namespace parley::process_test
