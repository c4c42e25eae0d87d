#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "tools/bench/load/dialogue.h"
#include "tools/bench/load/etcd_wire.h"
#include "tools/bench/load/servers.h"
#include "tools/local/node_command.h"

namespace parley::bench {
namespace {

constexpr std::uint16_t kEtcdClientPort = 2379, kEtcdPeerPort = 2380;
constexpr std::size_t kEtcdMembers = 3;

bool page_says(const Endpoint& member, const std::string& path, std::string_view text) {
  const auto page =
      ask_once(member, "GET " + path + " HTTP/1.0\r\n\r\n", [](const Bytes&) { return false; });
  return page.ok() && page->find(text) != Bytes::npos;
}

class EtcdServers final : public Servers {
 public:
  std::string name() const override { return "etcd"; }
  // etcd's own client takes turns among all members too.
  const std::vector<Endpoint>& nodes() const override { return nodes_; }
  const Placement* placement() const override { return nullptr; }

  Status start(const std::atomic<bool>& interrupted) override {
    if (!etcd_wire(false)) {
      return Error{ErrorCode::Unavailable,
                   "this build cannot talk to etcd: build it with libnghttp2-dev"};
    }
    const auto program = local::find_program("etcd");
    if (!program) {
      return Error{ErrorCode::Unavailable,
                   "there is no etcd: ./dev bench --against etcd fetches it"};
    }
    Status done = launcher_.add_temporary(kEtcdMembers);
    for (std::size_t i = 0; done && i < kEtcdMembers; ++i) done = launch(*program, i);
    if (!done) return done;
    return await_servers(launcher_, "etcd", interrupted,
                         [this] { return std::ranges::all_of(nodes_, is_healthy); });
  }

  Status kill_replica(const std::atomic<bool>&) override {
    const auto follower = std::find_if(nodes_.begin(), nodes_.end(), [](const Endpoint& member) {
      return page_says(member, "/metrics", "\netcd_server_is_leader 0");
    });
    if (follower == nodes_.end()) return Error{ErrorCode::Unavailable, "etcd has no follower"};
    launcher_.discard(static_cast<std::size_t>(follower - nodes_.begin()));
    nodes_.erase(follower);
    return Done{};
  }

  std::function<std::unique_ptr<Wire>()> wires(const Work& work, const Sizes&) override {
    return [serializable = is_serializable(work)] { return etcd_wire(serializable); };
  }

  std::string words_for(const Work& work) const override {
    if (work.kind == Work::Kind::Cas) return "Txn";
    return work.in_words(is_serializable(work) ? "Range local" : "Range", "Put");
  }

  std::optional<Used> used() override { return used_by(processes_of(launcher_)); }

 private:
  static bool is_serializable(const Work& work) { return work.level == "one" || work.level == "1"; }
  static bool is_healthy(const Endpoint& member) {
    return page_says(member, "/health", R"("health":"true")");
  }

  Status launch(const std::string& program, std::size_t number) {
    const auto url = [this](std::size_t member, std::uint16_t port) {
      return fmt::format("http://{}:{}", launcher_[member].address, port);
    };
    std::string cluster;
    for (std::size_t i = 0; i < kEtcdMembers; ++i) {
      cluster += fmt::format("{}n{}={}", i == 0 ? "" : ",", i, url(i, kEtcdPeerPort));
    }
    const std::vector<std::string> command = {
        program, fmt::format("--name=n{}", number), "--data-dir=" + launcher_[number].data_dir,
        "--listen-client-urls=" + url(number, kEtcdClientPort),
        "--advertise-client-urls=" + url(number, kEtcdClientPort),
        "--listen-peer-urls=" + url(number, kEtcdPeerPort),
        "--initial-advertise-peer-urls=" + url(number, kEtcdPeerPort),
        "--initial-cluster=" + cluster,
        // It keeps every revision, and would refuse writes from 2 GiB on.
        fmt::format("--quota-backend-bytes={}", 8192_MiB)};
    nodes_.push_back({launcher_[number].address, kEtcdClientPort});
    return launcher_.start(number, command);
  }

  local::Launcher launcher_;
  std::vector<Endpoint> nodes_;
};

}  // namespace

std::unique_ptr<Servers> etcd_nodes() { return std::make_unique<EtcdServers>(); }

}  // namespace parley::bench
