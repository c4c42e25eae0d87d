// Sweeper: turns this node's expired values into tombstones, which frees their bytes. Readers do
// not depend on it. Every replica does that by itself and gets the same record, so it works while
// others are down. It pauses unless most members' clocks agree with the own one.
//
// After a start, all slots are due once. A store that never had an expiring value is not swept.
// A driver around DueSlots.
#pragma once

#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "replication/expiry/due_slots.h"
#include "replication/world.h"

namespace parley::replication {

class Sweeper {
 public:
  explicit Sweeper(const ReplicationWorld& world);
  // After a record has taken a value with this expiry time.
  void stored(Token token, WallTime expires);

 private:
  void start();
  void mark_store();
  std::optional<WallTime> cutoff() const;
  void step();
  void list();
  void on_listed(const Result<std::vector<storage::ListedRecord>>& records);
  bool visit(const storage::ListedRecord& record, WallTime time);
  void drop_values(const storage::RecordKey& key, WallTime time, std::size_t weight);
  void step_after(Duration pause);

  const ReplicationWorld& world_;
  std::optional<DueSlots> due_;    // nullopt: nothing has ever expired here
  std::optional<Slot> last_slot_;  // of the range that is being listed
  storage::RecordKey after_;       // where that listing goes on
  std::size_t page_records_ = 0;
  std::size_t updates_in_flight_ = 0;  // a large record counts as several
  bool is_marked_ = false;
  Instant next_listing_{};
  Counter expired_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
