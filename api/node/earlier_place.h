// EarlierPlace: this disk's last life was at another address, and nobody said there that it ends.
// Its process may only be paused or cut off, and this disk be a copy of its one. Of two processes
// that are one replica, clients must never be told that both make a majority with others. So this
// one counts for nothing until no member counts on the other one, or its patience ends
// (docs/internals/identity.md).
#pragma once

#include <functional>
#include <string>

#include "base/lifetime.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "repair/repair.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::api {

struct EarlierPlaceWorld {
  runtime::Loop& loop;
  membership::Gossiper& gossiper;
  repair::Repair& repair;
  storage::Store& store;
  Duration patience;
  Logger log;
  std::function<void()> serves;  // once
};

class EarlierPlace {
 public:
  explicit EarlierPlace(EarlierPlaceWorld world);
  void start();
  // Why this node is not ready. For people.
  std::string state() const;

 private:
  void wait_for_others();
  void compare_again();
  void end();

  EarlierPlaceWorld world_;
  runtime::Timer patience_;
  Lifetime lifetime_;
};

// Why a node at a new address is not ready yet, although it takes requests. The others may have
// moved too, and their names lead to them only after a while. So it waits until it has heard of a
// majority of the cluster or of its centre, but only for `timeout`, since they may be lost.
std::optional<std::string> awaits_majority(const membership::Gossiper& gossiper, Duration uptime,
                                           Duration timeout);

}  // namespace parley::api
