// HintBatches: hints are listed by token, with their keyspaces mixed, but a message is of one
// keyspace. They wait here, and the longest queue goes first. With one message for each listed
// page, the messages soon are as large as the pages. Pure.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <vector>

#include "storage/store.h"

namespace parley::repair {

class HintBatches {
 public:
  bool is_empty() const { return queues_.empty(); }
  // No more should be listed.
  bool is_full() const { return bytes_ > kMaxBytes; }

  void add(storage::HintRow row) {
    bytes_ += bytes_of(row);
    auto& queue = queues_[row.key.record.keyspace];
    queue.push_back(std::move(row));
  }

  // At least one hint; there must be one. `max_bytes` is of their values.
  std::vector<storage::HintRow> take(std::size_t max_rows, std::size_t max_bytes) {
    const auto longest =
        std::ranges::max_element(queues_, {}, [](const auto& one) { return one.second.size(); });
    auto& queue = longest->second;
    std::vector<storage::HintRow> out;
    out.reserve(std::min(max_rows, queue.size()));
    for (std::size_t bytes = 0; !queue.empty() && out.size() < max_rows; queue.pop_front()) {
      bytes += queue.front().value.size();
      if (!out.empty() && bytes > max_bytes) break;
      bytes_ -= bytes_of(queue.front());
      out.push_back(std::move(queue.front()));
    }
    if (queue.empty()) queues_.erase(longest);
    return out;
  }

 private:
  static constexpr std::size_t kMaxBytes = 4_MiB;
  static std::size_t bytes_of(const storage::HintRow& row) {
    return sizeof row + row.key.record.key.size() + row.value.size();
  }

  std::map<storage::KeyspaceNumber, std::deque<storage::HintRow>> queues_;  // none is empty
  std::size_t bytes_ = 0;
};

}  // namespace parley::repair
