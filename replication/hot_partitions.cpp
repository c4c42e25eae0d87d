#include "replication/hot_partitions.h"

#include <algorithm>
#include <functional>
#include <span>

#include "base/partitioner.h"

namespace parley::replication {

void HotPartitions::add(std::uint32_t keyspace, Token token, ByteView name, bool is_write,
                        Instant now) {
  const std::int64_t number = now.time_since_epoch() / kWindow;
  if (latest_.entries.empty() || latest_.number != number) {
    previous_ = std::move(latest_);
    latest_ = {number, std::vector<Entry>(kSets * kWays)};
  }
  const auto set = std::span(latest_.entries).subspan((token + keyspace) % kSets * kWays, kWays);
  auto entry = std::ranges::find_if(set, [&](const Entry& one) {
    return one.requests.token == token && one.requests.keyspace == keyspace;
  });
  if (entry == set.end()) {
    entry = std::ranges::find(set, 0U, &Entry::weight);
    if (entry == set.end()) {
      for (Entry& other : set) --other.weight;
      return;
    }
    Requests& fresh = entry->requests;
    fresh.keyspace = keyspace;
    fresh.token = token;
    fresh.name.clear();
    fresh.reads = fresh.writes = 0;
  } else if (entry->requests.name.empty()) {
    // Evenly spread keys seldom come so far, and so are not copied.
    entry->requests.name = name.substr(0, kMaxPartitionNameBytes);
  }
  ++entry->weight;
  ++(is_write ? entry->requests.writes : entry->requests.reads);
}

std::vector<HotPartitions::Requests> HotPartitions::hottest(std::size_t count, Instant now) const {
  std::vector<const Requests*> recent;
  for (const Window* window : {&latest_, &previous_}) {
    if (window->number + 1 < now.time_since_epoch() / kWindow) continue;
    for (const Entry& entry : window->entries) {
      if (entry.requests.total() > 0) recent.push_back(&entry.requests);
    }
  }
  std::ranges::stable_sort(recent, std::greater(), &Requests::total);
  std::vector<Requests> out;
  for (const Requests* one : recent) {
    if (out.size() == count) break;
    const auto is_same = [one](const Requests& other) {
      return other.token == one->token && other.keyspace == one->keyspace;
    };
    if (std::ranges::none_of(out, is_same)) out.push_back(*one);
  }
  return out;
}

}  // namespace parley::replication
