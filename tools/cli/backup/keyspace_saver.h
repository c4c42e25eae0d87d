// KeyspaceSaver: writes the parts of one keyspace, from earlier parts and from scans. Driver of
// reuse.h.
#pragma once

#include <functional>

#include "tools/cli/backup/cluster_calls.h"
#include "tools/cli/backup/directory.h"
#include "tools/cli/backup/fences.h"
#include "tools/cli/backup/part_file.h"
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
  };
  KeyspaceSaver(World world, const client::KeyspaceInfo& keyspace);

  // After an error it may be called again, and goes on with the part that failed.
  Result<SavedKeyspace> save(Waits waits);
  // True if the last error was the cluster's, and not one of the directory.
  bool has_scan_failed() const { return has_scan_failed_; }
  std::uint64_t keys_read() const { return keys_read_; }

 private:
  // These concern the next part.
  Result<Part> save_part();
  Part earlier_part() const;
  std::vector<client::SlotSum> sums();
  // Without `out` it reads only the fences.
  Status read_run(const SlotRun& run, PartWriter* out);
  Status load_fences(Part& earlier);
  Status save_fences(Part& part) const;
  std::filesystem::path fence_file_of(const Part& part) const;
  std::filesystem::path file_of(const Part& part) const;
  std::uint32_t first_slot() const;

  const World world_;
  SavedKeyspace saved_;
  Fences fences_;  // of the next part
  std::uint64_t keys_ = 0, keys_read_ = 0;
  Waits waits_ = Waits::Always;
  bool has_scan_failed_ = false;
  bool has_sums_ = true, has_fences_ = true;  // false: the nodes are of an earlier version
};

}  // namespace parley::cli::backup
