// DamageWatch: remembers this node's damaged records until they are mended or written off. Slot
// sums take such a record for absent, so a comparison may pass it without a word.
//
// A few records are watched by their keys. Of all others only the slot is noted, which is listed
// when there is room and the node owns it. A driver.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "base/lifetime.h"
#include "repair/world.h"

namespace parley::repair {

class DamageWatch {
 public:
  // `mend` is called again and again while a record of this node stays damaged.
  DamageWatch(const RepairWorld& world, std::function<void(const storage::RecordKey&)> mend);

  void add(const storage::RecordKey& key);
  void replaced(storage::KeyspaceNumber keyspace, Token token, ByteView key);
  void look_soon();
  // In a slot that this node owns. True while it cannot tell yet.
  bool has_damage() const;

 private:
  bool is_beyond_repair(const storage::RecordKey& key) const;
  void look();
  void check(const storage::RecordKey& key);
  void list_next();
  void on_listed(const std::vector<storage::ListedRecord>& records);
  void end_read();

  const RepairWorld& world_;
  const std::function<void(const storage::RecordKey&)> mend_;
  std::map<storage::RecordKey, std::uint64_t> keys_;  // with `met_` when each was met last
  std::uint64_t met_ = 0;
  std::set<std::pair<storage::KeyspaceNumber, Slot>> slots_;
  std::optional<storage::RecordKey> after_;  // in the slot that is being listed
  std::size_t reads_ = 0;                    // under way
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::repair
