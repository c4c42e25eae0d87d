// A node's store that tells the Ledger of every change; it changes nothing, not even the number of
// events.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/units.h"
#include "storage/store.h"
#include "tests/sim/truth/ledger.h"

namespace parley::sim {

struct TappedNode {
  std::string address;
  std::function<Instant()> now;      // the world's
  std::function<WallTime()> wall;    // the node's own
  Duration max_hint_age{};           // older ones are dropped
  std::uint64_t max_hint_bytes = 0;  // for one target
  SiblingLedger::Limits limits = {};
};

std::unique_ptr<storage::Store> keep_ledger(std::unique_ptr<storage::Store> store, TappedNode node,
                                            Ledger& ledger);

}  // namespace parley::sim
