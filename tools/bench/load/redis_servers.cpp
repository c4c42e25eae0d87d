#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "tools/bench/load/dialogue.h"
#include "tools/bench/load/redis_wire.h"
#include "tools/bench/load/servers.h"
#include "tools/local/node_command.h"
#include "tools/local/process.h"

namespace parley::bench {
namespace {

constexpr std::uint16_t kPort = 6379;
constexpr std::size_t kNodes = 3;
constexpr auto kRedisStartMost = std::chrono::seconds(30);

class RedisServers final : public Servers {
 public:
  std::string name() const override { return "redis"; }
  const std::vector<Endpoint>& nodes() const override { return nodes_; }
  const Placement* placement() const override { return nullptr; }

  Status start(const std::atomic<bool>& interrupted) override {
    if (const Status found = find_server(); !found) return found.error();
    const auto prefix = local::fresh_prefix(kNodes);
    if (!prefix) return prefix.error();
    nodes_ = {{*prefix + "1", kPort}};
    for (std::size_t i = 1; i <= kNodes; ++i) launch(*prefix, i);
    bool ended = false;
    const bool ready = local::eventually(kRedisStartMost, [&] {
      for (const auto& process : processes_) ended = ended || process->exit_code().has_value();
      return ended || interrupted || has_replicas();
    });
    if (ready && !ended) return Done{};
    return Error{ErrorCode::Unavailable,
                 "redis-server did not start: " + last_words_in(directory_.path() + "/n1.log")};
  }

  Status kill_replica(const std::atomic<bool>&) override {
    processes_.pop_back();
    pids_.pop_back();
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

  std::optional<Used> used() override { return used_by(pids_); }

 private:
  // Beside the node that takes the write.
  static std::uint32_t replicas_for(const Work& work) {
    if (work.level == "all") return kNodes - 1;
    return work.level == "quorum" || work.level == "2" ? 1 : 0;
  }

  // Debian's redis-tools has the server too, under the name of a checker: it does what it is
  // called. So nobody need install redis-server, which would start one for the whole machine.
  Status find_server() {
    const auto server = find_program("redis-server"), checker = find_program("redis-check-rdb");
    if (!server && !checker) {
      return Error{ErrorCode::Unavailable, "there is no redis-server (Debian: redis-tools)"};
    }
    program_ = directory_.path() + "/redis-server";
    std::filesystem::create_symlink(server ? *server : *checker, program_);
    return Done{};
  }

  void launch(const std::string& prefix, std::size_t number) {
    const std::string name = fmt::format("{}/n{}", directory_.path(), number);
    std::filesystem::create_directory(name);
    std::vector<std::string> command = {program_, "--port", std::to_string(kPort), "--bind",
                                        prefix + std::to_string(number), "--dir", name,
                                        // Only the log of writes, synced before each answer.
                                        "--save", "", "--appendonly", "yes", "--appendfsync",
                                        "always", "--auto-aof-rewrite-percentage", "0",
                                        "--repl-diskless-sync-delay", "0"};
    if (number > 1) {
      command.insert(command.end(), {"--replicaof", prefix + "1", std::to_string(kPort)});
    }
    const std::string log = name + ".log";
    processes_.push_back(std::make_unique<local::Process>(command, log, log));
    pids_.push_back(processes_.back()->pid());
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

  local::ScratchDirectory directory_;
  std::string program_;
  std::vector<Endpoint> nodes_;
  std::vector<std::unique_ptr<local::Process>> processes_;
  std::vector<pid_t> pids_;
};

}  // namespace

std::unique_ptr<Servers> redis_nodes() { return std::make_unique<RedisServers>(); }

}  // namespace parley::bench
