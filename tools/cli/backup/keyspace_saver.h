// KeyspaceSaver: writes the parts of one keyspace, from earlier parts and from scans. Driver of
// reuse.h.
#pragma once

#include <functional>

#include "tools/cli/backup/cluster_calls.h"
#include "tools/cli/backup/directory.h"
#include "tools/cli/backup/file_stamp.h"
#include "tools/cli/backup/reuse.h"

namespace parley::cli::backup {

class KeyspaceSaver {
 public:
  struct World {
    client::Client& client;
    Patience& patience;
    const Directory& directory;
    bool reads_all = false;
    std::function<void(std::uint64_t keys, double share)> show;
    std::function<void(const std::string&)> warn;
    std::string level;  // of scans and sums
  };
  KeyspaceSaver(World world, const client::KeyspaceInfo& keyspace);

  // After an error it may be called again, and goes on with the part that failed.
  Result<SavedKeyspace> save(Waits waits);
  // True if the last error was the cluster's, and not one of the directory.
  bool has_scan_failed() const { return has_scan_failed_; }
  std::uint64_t keys_read() const { return keys_read_; }

 private:
  using TakeRow = std::function<Status(const client::KeyBound&, const client::ScannedKey&)>;
  struct Draft;

  // These concern the next part.
  Result<Part> save_part(Checks checks);
  Part earlier_part(Checks checks) const;
  Status mend_fences(Part& part, Checks checks);
  std::vector<client::SlotSum> sums();
  Status descend(Intervals& intervals);
  Status read_runs(const Intervals& earlier, const std::vector<ScanRun>& runs, Draft& draft);
  Status scan(const client::KeyInterval& keys, std::uint64_t expected, client::ScanWants wants,
              const TakeRow& take);
  Status save_sums(const Intervals& intervals, const std::vector<client::SlotSum>& before,
                   Part& part);
  PartPaths paths() const { return world_.directory.paths(saved_.name, saved_.parts.size()); }
  std::uint32_t first_slot() const;

  const World world_;
  SavedKeyspace saved_;
  std::uint64_t keys_ = 0, keys_read_ = 0, part_keys_read_ = 0;
  Waits waits_ = Waits::Always;
  bool has_scan_failed_ = false;
};

}  // namespace parley::cli::backup
