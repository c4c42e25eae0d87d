// BackupCheck: saves a keyspace with a separator amid faults, brings that backup up to date after
// healing, restores it into a new keyspace, and compares the two by gets.
//
// KeyspaceSaver and KeyspaceLoader need real threads and files. This drives their deciders instead,
// slot by slot, with tiny pages and intervals, and keeps the lines in memory.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/run/scene.h"
#include "tools/cli/backup/intervals.h"

namespace parley::sim {

// Fails as `restored`. Values that expire before `horizon` may differ. If a node has refused a
// value for its limits, the copy may lack values. Pure.
std::optional<Violation> judge_restored(const std::string& key,
                                        const std::vector<client::Value>& original,
                                        const std::vector<client::Value>& restored,
                                        WallTime horizon, bool was_refused, const Excuses& excuses);

class BackupCheck {
 public:
  explicit BackupCheck(Scene& scene);

  // Lets time pass. Slots that fail, or that there is no time for, are left to must_restore().
  void save_until(Instant limit);
  // Comes last in a run, when no client writes any more. Fails as `restored` or `available`.
  void must_restore();

 private:
  struct Saved {
    cli::backup::Intervals intervals;
    std::vector<Bytes> lines;
  };
  std::map<Slot, std::vector<std::string>> keys_by_slot() const;
  Door& any_door();
  Status save(Slot slot);
  Status scan(const client::KeyInterval& keys, Saved& out);
  Status restore(const Bytes& line);
  Status copy_and_compare(Slot slot, const std::vector<std::string>& keys);
  bool create_target();
  // Repeats a call of a healed cluster a few times.
  Status retry(const std::function<Status()>& call);

  Scene& scene_;
  Random random_;
  const std::uint32_t source_;
  std::uint32_t target_ = 0;
  std::map<Slot, Saved> saved_;
  std::set<Bytes> over_limits_;  // keys that a node with lower limits has refused
};

}  // namespace parley::sim
