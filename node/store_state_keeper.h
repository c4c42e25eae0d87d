// StoreStateKeeper: membership's state, kept among the store's named values. A driver.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/lifetime.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "membership/records/record_codec.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::node {

class StoreStateKeeper final : public membership::StateKeeper {
 public:
  StoreStateKeeper(storage::Store& store, runtime::Loop& loop, Logger log,
                   ByteView name = membership::kStateName)
      : store_(store), name_(name), log_(log), retry_(loop) {}

  std::optional<Bytes> stored() const;
  // One save is under way at a time and the newest state waits behind it, so an older one can
  // never come last. A full or busy store is tried again until it takes the state; other failures
  // end the process in the store itself.
  void save(Bytes state, std::function<void()> done) override;
  // Gives the store the state that waits, since there may be no later turn.
  void flush();
  std::uint64_t commits() const override { return store_.commits(); }

 private:
  using Waiting = std::vector<std::function<void()>>;
  void write();

  storage::Store& store_;
  const Bytes name_;
  const Logger log_;
  runtime::Timer retry_;
  std::optional<Bytes> newest_;
  Waiting waiting_;  // for `newest_`
  bool writing_ = false;
  Lifetime lifetime_;
};

// Lets the gossiper read and save its exclusion through that keeper. Errors: Damaged.
Status keep_exclusion(membership::GossiperStart& start, StoreStateKeeper& keeper);

}  // namespace parley::node
