// RunRemains: what is left of a run that may be damaged, cut or missing, for the salvage.
//
// It needs neither head nor indexes, but searches the whole file for sound blocks. Blocks are
// numbered and the last one says so, which tells where some are lost. It throws only for errors
// that say nothing about the data.
#pragma once

#include "storage/run/run_cursor.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

class RunRemains {
 public:
  // The run had entries strictly between these keys, which may be of different keyspaces.
  struct Lost {
    std::optional<RecordKey> after, before;  // nullopt: no bound
    bool contains(const KeyView& key) const {
      return (!after || KeyView(*after) < key) && (!before || key < KeyView(*before));
    }
  };

  // What lies behind `max_bytes` counts as lost.
  RunRemains(RunFiles& files, const RunName& name, std::uint64_t max_bytes = UINT64_MAX);

  // nullopt: both of its copies are lost.
  const std::optional<RunLabel>& label() const { return label_; }
  const std::vector<Lost>& lost() const { return lost_; }  // in order
  // The entries of the sound blocks. It must not outlive this object.
  SourcePtr cursor() const;

 private:
  void find_blocks();

  std::unique_ptr<RunStream> stream_;
  std::optional<RunLabel> label_;
  std::vector<std::uint64_t> blocks_;  // their positions
  std::vector<Lost> lost_;
};

// False: `read` met damage. Other errors say nothing about the data, and are thrown.
template <typename Read>
bool reads_without_damage(const Read& read) {
  try {
    read();
    return true;
  } catch (const SqliteError& error) {
    if (!error.corrupt()) throw;
    return false;
  }
}

}  // namespace parley::storage
