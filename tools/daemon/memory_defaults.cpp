#include "tools/daemon/memory_defaults.h"

#include <sys/resource.h>

#include <algorithm>

#include "api/node/option_names.h"
#include "storage/disk/memory_limit.h"

namespace parley::daemon {

std::uint64_t usable_memory() {
  rlimit resident{RLIM_INFINITY, RLIM_INFINITY};
  getrlimit(RLIMIT_RSS, &resident);
  return std::min<std::uint64_t>(storage::memory_limit(), resident.rlim_cur);
}

void fit_defaults(DaemonConfig& config, std::uint64_t memory) {
  constexpr std::uint64_t kMinBytes = 16_MiB;  // a few of the largest records
  const auto fit = [&](const OptionGroup& group, CountOption& option, std::uint64_t share) {
    const std::string name = group.name() + "." + option.name();
    const auto is_it = [&name](const auto& typed) {
      return api::current_option_name(typed) == name;
    };
    if (std::ranges::any_of(config.typed_options, is_it)) return;
    const std::uint64_t bytes = std::max({share / 1_MiB * 1_MiB, kMinBytes, option.bounds().least});
    PARLEY_CHECK(option.set(bytes).ok());
  };
  const auto lower = [&](const OptionGroup& group, CountOption& option, std::uint64_t parts) {
    fit(group, option, std::min(option(), memory / parts));
  };
  api::NodeConfig& node = config.node;
  lower(node.storage, node.storage.memory_bytes, 8);
  lower(node.storage, node.storage.queued_bytes_most, 8);
  lower(node.replication, node.replication.write_bytes_most, 8);
  lower(node.replication, node.replication.max_loaded_bytes, 16);
  lower(node.rpc, node.rpc.unsent_bytes_most, 32);
  lower(node.serve, node.serve.unread_bytes_most, 32);
  lower(node.serve, node.serve.max_client_bytes, 8);
  // Memory counts as short at half of this, and clients may leave twice the other limit unread.
  fit(node.serve, node.serve.max_client_bytes,
      std::max(node.serve.max_client_bytes(), 4 * node.serve.unread_bytes_most()));
}

}  // namespace parley::daemon
