#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <memory>

#include "tools/bench/load/dialogue.h"
#include "tools/bench/load/etcd_wire.h"
#include "tools/bench/load/servers.h"
#include "tools/local/node_command.h"
#include "tools/local/process.h"

namespace parley::bench {
namespace {

constexpr std::uint16_t kEtcdClientPort = 2379, kEtcdPeerPort = 2380;
constexpr std::size_t kEtcdMembers = 3;
constexpr auto kEtcdStartTimeout = std::chrono::seconds(60);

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
    const std::string beside = local::program_folder() + "/etcd";
    const auto program = access(beside.c_str(), X_OK) == 0 ? beside : find_program("etcd");
    if (!program) {
      return Error{ErrorCode::Unavailable,
                   "there is no etcd: ./dev bench --against etcd fetches it"};
    }
    const auto prefix = local::fresh_prefix(kEtcdMembers);
    if (!prefix) return prefix.error();
    for (std::size_t i = 1; i <= kEtcdMembers; ++i) launch(*program, *prefix, i);
    std::optional<std::size_t> ended;
    const bool ready = local::eventually(kEtcdStartTimeout, [&] {
      for (std::size_t i = 0; i < processes_.size(); ++i) {
        if (processes_[i]->exit_code()) ended = i + 1;
      }
      return ended || interrupted || std::all_of(nodes_.begin(), nodes_.end(), is_healthy);
    });
    if (ready && !ended) return Done{};
    return Error{ErrorCode::Unavailable,
                 "etcd did not start: " + last_words_in(folder_of(ended.value_or(1)) + ".log")};
  }

  Status kill_replica(const std::atomic<bool>&) override {
    const auto follower = std::find_if(nodes_.begin(), nodes_.end(), [](const Endpoint& member) {
      return page_says(member, "/metrics", "\netcd_server_is_leader 0");
    });
    if (follower == nodes_.end()) return Error{ErrorCode::Unavailable, "etcd has no follower"};
    const auto index = follower - nodes_.begin();
    processes_.erase(processes_.begin() + index);
    pids_.erase(pids_.begin() + index);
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

  std::optional<Used> used() override { return used_by(pids_); }

 private:
  static bool is_serializable(const Work& work) { return work.level == "one" || work.level == "1"; }
  static bool is_healthy(const Endpoint& member) {
    return page_says(member, "/health", R"("health":"true")");
  }
  std::string folder_of(std::size_t number) const {
    return fmt::format("{}/n{}", directory_.path(), number);
  }

  void launch(const std::string& program, const std::string& prefix, std::size_t number) {
    const auto url = [&prefix](std::size_t member, std::uint16_t port) {
      return fmt::format("http://{}{}:{}", prefix, member, port);
    };
    std::string cluster;
    for (std::size_t i = 1; i <= kEtcdMembers; ++i) {
      cluster += fmt::format("{}n{}={}", i == 1 ? "" : ",", i, url(i, kEtcdPeerPort));
    }
    const std::vector<std::string> command = {
        program, fmt::format("--name=n{}", number), "--data-dir=" + folder_of(number),
        "--listen-client-urls=" + url(number, kEtcdClientPort),
        "--advertise-client-urls=" + url(number, kEtcdClientPort),
        "--listen-peer-urls=" + url(number, kEtcdPeerPort),
        "--initial-advertise-peer-urls=" + url(number, kEtcdPeerPort),
        "--initial-cluster=" + cluster,
        // It keeps every revision, and would refuse writes from 2 GiB on.
        fmt::format("--quota-backend-bytes={}", 8192_MiB)};
    const std::string log = folder_of(number) + ".log";
    processes_.push_back(std::make_unique<local::Process>(command, "", log));
    pids_.push_back(processes_.back()->pid());
    nodes_.push_back({prefix + std::to_string(number), kEtcdClientPort});
  }

  local::ScratchDirectory directory_;
  std::vector<Endpoint> nodes_;
  std::vector<std::unique_ptr<local::Process>> processes_;
  std::vector<pid_t> pids_;
};

}  // namespace

std::unique_ptr<Servers> etcd_nodes() { return std::make_unique<EtcdServers>(); }

}  // namespace parley::bench
