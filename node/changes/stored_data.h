// StoredData: tells a change how far this node's store, hints and anti-entropy are.
#pragma once

#include <algorithm>

#include "node/changes/copy_progress.h"
#include "node/changes/world.h"
#include "replication/replication.h"

namespace parley::node {

class StoredData final : public OwnData {
 public:
  StoredData(storage::Store& store, replication::Replication& replication, repair::Repair& repair)
      : store_(store), replication_(replication), repair_(repair) {}

  std::map<NodeId, membership::Source> sources(bool hurry) override {
    return repair_.sources(hurry);
  }
  bool has_damage() const override { return repair_.has_damage(); }
  bool hurry_cleanup() override { return repair_.hurry_cleanup(); }
  bool is_full() const override { return store_.room().free_bytes < kMinRoomToCopy; }
  // Anti-entropy brings an absent target what the other owners have.
  bool holds_hints(const membership::View& view) const override {
    return std::ranges::any_of(replication_.hints().totals(), [&view](const auto& one) {
      return one.second.sole_hints > 0 || (one.second.hints > 0 && view.is_up(one.first));
    });
  }

 private:
  storage::Store& store_;
  replication::Replication& replication_;
  repair::Repair& repair_;
};

}  // namespace parley::node
