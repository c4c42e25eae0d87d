// DirectoryWatch: notices what others do to the directory of an open store. Writes to a deleted
// file succeed, and so would be acknowledged as durable. It also sets aside and lists the stray
// runs. Loop only; the disk is asked on a thread.
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/overwrite_check.h"
#include "storage/job_queue.h"
#include "storage/run/run_files.h"
#include "storage/salvage/data_files.h"

namespace parley::storage {

class DirectoryWatch {
 public:
  // `close` ends all writes, and copies the log into the database.
  DirectoryWatch(const StoreContext& context, const std::string& directory, RunFiles& runs,
                 OverwriteCheck& overwrites, std::vector<StrayFolder>& strays,
                 std::function<void()> close);
  void stop();

  // What others have done that ends the store. Only an overwritten database counts as damage, and
  // so is salvaged. It blocks; any thread.
  std::optional<Error> interference() const;

 private:
  using FileId = std::pair<dev_t, ino_t>;
  struct Seen {
    std::optional<Error> failure;
    bool lacks_only_log = false;
    std::vector<StrayFolder> strays;
  };

  bool is_replaced(const std::string& name) const;
  void look_later();
  void look(Seen& seen);
  void act_on(Seen& seen);
  std::vector<StrayFolder> list_strays(const std::vector<StrayFolder>& known) const;

  const StoreContext& context_;
  const DataFiles files_;
  RunFiles& runs_;
  OverwriteCheck& overwrites_;
  std::vector<StrayFolder>& strays_;
  const std::function<void()> close_;
  std::map<std::string, FileId> opened_;
  std::vector<RunName> amiss_;  // as RunFiles::set_strays_aside() gave them last
  runtime::Timer timer_;
  JobQueue jobs_;
};

}  // namespace parley::storage
