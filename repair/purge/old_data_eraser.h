// OldDataEraser: erases in place what a disk from before a purge must not keep, where there is no
// room to set the file aside. Nothing else may use the store meanwhile. A driver.
//
// The PurgeState says that the work has begun before the first erasure, and that it is over only
// once the last one is durable. So after a crash the next start erases what is left. Erasures use
// the disk's reserve, and a step that fails is repeated.
#pragma once

#include "base/lifetime.h"
#include "base/log.h"
#include "repair/cleanup/page_eraser.h"
#include "repair/purge/purge_state.h"
#include "runtime/loop.h"
#include "storage/salvage/uncovered.h"

namespace parley::repair {

class OldDataEraser {
 public:
  // `part`: the tokens that are old; nullopt: all. `done` comes in a later turn.
  OldDataEraser(runtime::Loop& loop, storage::Store& store, PurgeState state,
                std::optional<storage::Uncovered> part, Logger log, std::function<void()> done);
  // For people: what it does, or what it waits for.
  std::string state() const;

 private:
  bool is_old(const storage::RecordKey& key, ByteView set) const;
  void skip_current_ranges();
  void step();
  void save(const PurgeState& state);
  void end_step(const Status& status);

  storage::Store& store_;
  const std::optional<storage::Uncovered> part_;
  const Logger log_;
  const std::function<void()> done_;
  PurgeState saved_;
  std::vector<storage::KeyspaceNumber> keyspaces_;  // that are not begun
  PageEraser pages_{store_};
  std::size_t failed_steps_ = 0;
  std::string obstacle_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::repair
