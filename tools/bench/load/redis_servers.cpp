#include <fmt/format.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "tools/bench/load/dialogue.h"
#include "tools/bench/load/redis_wire.h"
#include "tools/bench/load/servers.h"
#include "tools/local/node_command.h"

namespace parley::bench {
namespace {

constexpr std::uint16_t kPort = 6379;
constexpr std::size_t kNodes = 3;

class RedisServers final : public Servers {
 public:
  std::string name() const override { return "redis"; }
  const std::vector<Endpoint>& nodes() const override { return nodes_; }
  const Placement* placement() const override { return nullptr; }

  Status start(const std::atomic<bool>& interrupted) override {
    Status done = launcher_.add_temporary(kNodes);
    if (done) done = find_server();
    for (std::size_t i = 0; done && i < kNodes; ++i) done = launch(i);
    if (!done) return done;
    nodes_ = {{launcher_[0].address, kPort}};
    return await_servers(launcher_, "redis-server", interrupted, [this] { return has_replicas(); });
  }

  Status kill_replica(const std::atomic<bool>&) override {
    launcher_.discard(kNodes - 1);
    return Done{};
  }

  std::function<std::unique_ptr<Wire>()> wires(const Work& work, const Sizes&) override {
    return [replicas = replicas_for(work)] { return redis_wire(replicas); };
  }

  std::string words_for(const Work& work) const override {
    const std::uint32_t replicas = replicas_for(work);
    const std::string set = replicas == 0 ? "SET" : fmt::format("SET + WAIT {}", replicas);
    return work.in_words("GET", set);
  }

  std::optional<Used> used() override { return used_by(processes_of(launcher_)); }

 private:
  // Beside the node that takes the write.
  static std::uint32_t replicas_for(const Work& work) {
    if (work.level == "all") return kNodes - 1;
    return work.level == "quorum" || work.level == "2" ? 1 : 0;
  }

  // Debian's redis-tools has the server too, under the name of a checker: it does what it is
  // called. So nobody need install redis-server, which would start one for the whole machine.
  Status find_server() {
    const auto server = local::find_program("redis-server");
    const auto checker = local::find_program("redis-check-rdb");
    if (!server && !checker) {
      return Error{ErrorCode::Unavailable, "there is no redis-server (Debian: redis-tools)"};
    }
    program_ = std::filesystem::path(launcher_[0].data_dir).replace_filename("redis-server");
    std::filesystem::create_symlink(server ? *server : *checker, program_);
    return Done{};
  }

  Status launch(std::size_t i) {
    const local::Launcher::Node& node = launcher_[i];
    std::filesystem::create_directory(node.data_dir);
    std::vector<std::string> command = {
        program_, "--port", std::to_string(kPort), "--bind", node.address, "--dir", node.data_dir,
        // Only the log of writes, synced before each answer.
        "--save", "", "--appendonly", "yes", "--appendfsync", "always",
        "--auto-aof-rewrite-percentage", "0", "--repl-diskless-sync-delay", "0"};
    if (i > 0)
      command.insert(command.end(), {"--replicaof", launcher_[0].address, std::to_string(kPort)});
    return launcher_.start(i, command);
  }

  bool has_replicas() const {
    const auto told = ask_once(nodes_.front(), "INFO replication\r\nQUIT\r\n",
                               [](const Bytes&) { return false; });
    std::size_t online = 0;
    for (auto at = told.ok() ? told->find("state=online") : Bytes::npos; at != Bytes::npos;
         at = told->find("state=online", at + 1)) {
      ++online;
    }
    return online == kNodes - 1;
  }

  local::Launcher launcher_;
  std::string program_;
  std::vector<Endpoint> nodes_;
};

}  // namespace

std::unique_ptr<Servers> redis_nodes() { return std::make_unique<RedisServers>(); }

}  // namespace parley::bench
