// The hints of a store, on top of its records (hint_record.h). Each call is the one of that name in
// store.h. Loop only.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/hints/hint_record.h"
#include "storage/records/record_updater.h"

namespace parley::storage {

class HintKeeper {
 public:
  using Rows = std::vector<HintRow>;

  struct World {
    RecordLoader& loader;
    RecordUpdater& updater;
    Reader& reader;
    Inventory& inventory;
  };
  HintKeeper(const StoreContext& context, World world, HintLedger ledger, WallTime opened)
      : world_(world),
        max_writes_(context.options.max_queued_writes()),
        max_reads_(context.options.max_queued_reads()),
        ledger_(std::move(ledger)),
        opened_(opened),
        post_(context.post) {}

  void update(const HintKey& key, bool sole, WallTime now, Decide decide, Completion<Updated> done);
  void erase(const HintKey& key, std::uint64_t digest, Completion<bool> done);
  void list(const NodeId& target, const std::optional<HintKey>& after, std::size_t limit,
            std::size_t bytes_limit, Completion<Rows> done);
  void find(const RecordKey& key, Completion<Rows> done);
  void drop(const std::optional<NodeId>& target, Completion<std::uint64_t> done);
  const std::map<NodeId, HintTotals>& totals() const { return ledger_.totals(); }
  // A damage mark has replaced a record of this size.
  void rotted(const NodeId& target, std::size_t value_bytes) {
    ledger_.take_bytes(target, value_bytes - std::min(value_bytes, kHintHeadBytes));
  }

 private:
  struct Dropping;
  // How far listings have come from a target's first hint, and the oldest one up to there.
  struct Pass {
    RecordKey last;
    WallTime oldest;
  };
  void follow_pass(const NodeId& target, const std::optional<HintKey>& after, const Rows& rows);

  HintRow row_of(HintKey key, const Found& record) const;
  void list_from(const NodeId& target, const RecordKey& after, std::size_t limit,
                 std::size_t bytes_limit, Completion<Rows> done);
  void erase_if(const HintKey& key, std::function<bool(const HintRow&)> goes,
                Completion<bool> done);
  void drop_next(const std::shared_ptr<Dropping>& it);
  void drop_listed(const std::shared_ptr<Dropping>& it, const Rows& rows);

  const World world_;
  const std::size_t max_writes_, max_reads_;
  HintLedger ledger_;
  std::map<NodeId, Pass> passes_;
  std::deque<std::shared_ptr<Dropping>> drops_;  // one at a time, or each would read every hint
  const WallTime opened_;
  const std::function<void(runtime::Task)> post_;
};

}  // namespace parley::storage
