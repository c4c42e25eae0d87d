#include "tools/daemon/memory_defaults.h"

#include <sys/resource.h>

#include <algorithm>

#include "storage/disk/memory_limit.h"

namespace parley::daemon {
namespace {

bool is_typed(const DaemonConfig& config, const OptionGroup& group, const CountOption& option) {
  return config.typed_options.contains(group.name() + "." + option.name());
}

}  // namespace

std::uint64_t usable_memory() {
  rlimit resident{RLIM_INFINITY, RLIM_INFINITY};
  getrlimit(RLIMIT_RSS, &resident);
  return std::min<std::uint64_t>(storage::memory_limit(), resident.rlim_cur);
}

void fit_defaults(DaemonConfig& config, std::uint64_t memory) {
  constexpr std::uint64_t kMinBytes = 16_MiB;  // a few of the largest records
  const auto fit = [&](const OptionGroup& group, CountOption& option, std::uint64_t share) {
    if (is_typed(config, group, option)) return;
    const std::uint64_t bytes = std::max({share / 1_MiB * 1_MiB, kMinBytes, option.bounds().least});
    PARLEY_CHECK(option.set(bytes).ok());
  };
  const auto lower = [&](const OptionGroup& group, CountOption& option, std::uint64_t parts) {
    fit(group, option, std::min(option(), memory / parts));
  };
  node::NodeConfig& node = config.node;
  lower(node.storage, node.storage.memory_bytes, 8);
  lower(node.storage, node.storage.max_queued_bytes, 8);
  lower(node.replication, node.replication.max_write_bytes, 8);
  lower(node.replication, node.replication.max_loaded_bytes, 16);
  lower(node.rpc, node.rpc.max_unsent_bytes, 32);
  lower(node.serve, node.serve.max_unread_bytes, 32);
  lower(node.serve, node.serve.max_client_bytes, 8);
  // Memory counts as short at half of this, and clients may leave twice the other limit unread.
  fit(node.serve, node.serve.max_client_bytes,
      std::max(node.serve.max_client_bytes(), 4 * node.serve.max_unread_bytes()));
}

void share_disk(DaemonConfig& config, std::uint32_t nodes) {
  CountOption& reserve = config.node.storage.min_free_bytes;
  if (is_typed(config, config.node.storage, reserve)) return;
  PARLEY_CHECK(reserve.set(reserve() * nodes).ok());
}

}  // namespace parley::daemon
