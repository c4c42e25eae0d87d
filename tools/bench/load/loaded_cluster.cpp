#include "tools/bench/load/loaded_cluster.h"

#include <utility>

namespace parley::bench {

LoadedCluster::LoadedCluster(const Population& population, const std::string& parleyd,
                             std::vector<std::string> flags, const std::atomic<bool>& interrupted)
    : LoadedCluster(population, {.nodes = kMembers + 1, .name = "bench", .flags = std::move(flags)},
                    interrupted) {
  for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_.use_program(i, parleyd);
}

LoadedCluster::LoadedCluster(const Population& population, local::LocalClusterOptions options,
                             const std::atomic<bool>& interrupted)
    : interrupted_(interrupted),
      nodes_(std::move(options)),
      side_(child_nodes(*parse_endpoint(nodes_.client_endpoint(0))), population, interrupted) {}

Status LoadedCluster::start() {
  if (!nodes_.start_nodes({0, 1, 2})) return Error{ErrorCode::NotReady, nodes_.why()};
  return side_.prepare();
}

Status LoadedCluster::run_parley(std::vector<std::string> words) {
  words.insert(words.begin(),
               {local::program_folder() + "/parley", "-e", nodes_.client_endpoint(0)});
  const local::RunResult result = local::run(words, {}, 1h);
  if (result.exit_code == 0) return Done{};
  return Error{ErrorCode::Unavailable, "parley " + words[3] + " failed: " + result.err};
}

Used LoadedCluster::used() {
  std::vector<pid_t> pids;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_.running(i)) pids.push_back(nodes_.process(i)->pid());
  }
  return used_by(pids);
}

Status LoadedCluster::settle() {
  if (Status learned = side_.servers().start(interrupted_); !learned) return learned;
  side_.wait_until_idle(true);
  return Done{};
}

Result<LoadedCluster::Load> LoadedCluster::run_load(const Work& work, const Pace& pace) {
  Trouble trouble;
  const Result<Row> row = side_.run(work, pace, trouble);
  if (!row) return row.error();
  return Load{*row, std::move(trouble)};
}

void LoadedCluster::begin_load(const Work& work, Pace pace) {
  is_load_over_ = false;
  pace.is_over = &is_load_over_;
  load_ = std::async(std::launch::async, [this, work, pace] { return run_load(work, pace); });
}

Result<LoadedCluster::Load> LoadedCluster::end_load() {
  is_load_over_ = true;
  return load_.get();
}

}  // namespace parley::bench
