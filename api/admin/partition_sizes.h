// PartitionSizes: measures this node's largest partitions when it is asked, and keeps the result
// for a while. The store names candidates, of which it counts the rows and reads one key. A driver.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "api/admin/partition_report.h"
#include "storage/store.h"

namespace parley::api {

class PartitionSizes {
 public:
  static constexpr Duration kMaxWait = 250ms;
  static constexpr std::size_t kMaxWaiting = 64;

  PartitionSizes(runtime::Loop& loop, storage::Store& store)
      : loop_(loop), store_(store), timeout_(loop) {}

  // `done` may come inside the call. If the measurement takes longer than kMaxWait, it gets the
  // previous result.
  void get(const membership::View& view, std::function<void(PartitionReport)> done);

 private:
  struct Measurement {
    Instant begun;
    std::deque<membership::KeyspaceRecord> keyspaces = {};  // the first is being measured
    std::vector<storage::TokenSize> candidates = {};        // of that keyspace
    std::vector<PartitionFigures> found = {};
  };

  void next_keyspace();
  void next_candidate();
  void read_name(const storage::KeyInterval& rows, PartitionFigures figures);
  void finish(bool is_complete);
  PartitionReport report() const;
  void answer_waiting();

  runtime::Loop& loop_;
  storage::Store& store_;
  std::optional<Measurement> running_;
  std::vector<PartitionFigures> latest_;
  Instant recent_until_ = Instant::min(), next_at_ = Instant::min();
  std::vector<std::function<void(PartitionReport)>> waiting_;
  runtime::Timer timeout_;
  Lifetime alive_;
};

}  // namespace parley::api
