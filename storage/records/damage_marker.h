// Deals with values that have rotted in a run. Runs never change, so a rotten value is replaced
// like any other, through the journal: by its sound copy if the memtable has one, and otherwise by
// a *damage mark*. A mark counts in no sum, so the replica then differs from its peers.
//
// A report may be out of date, so the record is loaded first and has to have the reported digest.
// Reports beyond a bound reach only the observer, whose reads then meet the rot again. Loop only.
#pragma once

#include <functional>
#include <map>

#include "storage/disk/disk_budget.h"
#include "storage/records/commit_queue.h"
#include "storage/records/record_loader.h"

namespace parley::storage {

class DamageMarker {
 public:
  struct World {
    Memtable& memtable;
    RecordLoader& loader;
    CommitQueue& commits;
    Inventory& inventory;
    std::function<DiskBudget()> budget;
    std::function<void(const NodeId& target, std::size_t value_bytes)> hint_rotted;
  };
  DamageMarker(const StoreContext& context, World world);

  // `digest`: of the entry whose value has rotted; 0: a damage mark was met. It adds no record to
  // the memtable, and takes none away.
  void met(const RecordKey& key, std::uint64_t digest);
  void stop();

 private:
  bool may_write() const;
  void tell(const RecordKey& key) const;
  void replace(const RecordKey& key, std::uint64_t digest, Memtable::Place place);
  void retry_later(const RecordKey& key, std::uint64_t digest);
  void count(const RecordKey& stored);

  const Logger log_;
  const World world_;
  const std::size_t max_loads_;
  std::size_t loads_ = 0, writes_ = 0;
  std::map<RecordKey, std::uint64_t> retries_;
  runtime::Timer retry_timer_;
  bool is_stopped_ = false;
  Counter damaged_;
};

}  // namespace parley::storage
