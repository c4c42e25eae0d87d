// OldDataEraser: erases in place what a disk from before a purge must not keep, where there is no
// room to set the file aside. Nothing else may use the store meanwhile. A driver.
//
// The PurgeState says that the work has begun before the first erasure, and that it is over only
// once the last one is durable. So after a crash the next start erases what is left. Erasures use
// the disk's reserve, and a step that fails is repeated.
#pragma once

#include "base/lifetime.h"
#include "base/log.h"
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
  bool is_old(Token token) const { return !part_ || part_->contains(token); }
  void skip_current_ranges();
  void begin();
  void step();
  void save(const PurgeState& state);
  void erase_records(const std::vector<storage::ListedRecord>& records);
  void erase_hints(const std::vector<storage::HintRow>& hints);
  template <typename T>
  void end_call(const Result<T>& result);
  void end_step();

  // The work that is left. `record` and `hint` are positions in the last entry of their list.
  struct Position {
    PurgeState saved;
    std::vector<storage::KeyspaceNumber> keyspaces = {};
    std::vector<NodeId> targets = {};
    std::optional<storage::RecordKey> record = {};
    std::optional<storage::HintKey> hint = {};
  };

  storage::Store& store_;
  const std::optional<storage::Uncovered> part_;
  const Logger log_;
  const std::function<void()> done_;
  Position at_, next_;  // `next_` counts once all calls of the step have succeeded
  std::size_t calls_ = 0, failed_steps_ = 0;
  std::optional<Error> failure_;  // of this step
  std::string obstacle_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::repair
