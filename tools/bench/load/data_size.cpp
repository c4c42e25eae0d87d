#include "tools/bench/load/data_size.h"

#include <algorithm>
#include <string_view>

#include "storage/sqlite/sqlite_store.h"

namespace parley::bench {
namespace {

constexpr std::uint64_t kTimesMemory = 4;
constexpr std::uint64_t kRecordOverhead = 60;  // bytes that a record has beside key and value
constexpr std::size_t kReplicas = 3;
constexpr std::uint64_t kMinMemory = 16_MiB;  // so that each request in flight finds a key

std::uint64_t memory_of_node(const std::vector<std::string>& flags) {
  constexpr std::string_view kSetting = "storage.memory_bytes=";
  storage::StoreOptions options;
  for (const std::string& flag : flags) {
    const auto at = flag.find(kSetting);
    // A wrong value is left for parleyd to report.
    if (at != flag.npos) (void)options.memory_bytes.set_text(flag.substr(at + kSetting.size()));
  }
  return std::max(options.memory_bytes(), kMinMemory);
}

}  // namespace

std::uint64_t keys_beyond_memory(const Sizes& sizes, std::size_t nodes,
                                 const std::vector<std::string>& flags) {
  const std::uint64_t bytes =
      kTimesMemory * memory_of_node(flags) * std::max(nodes, kReplicas) / kReplicas;
  return bytes / (sizes.key + sizes.value + kRecordOverhead);
}

}  // namespace parley::bench
