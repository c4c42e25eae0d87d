// SeedWatch: tells the log and the doctors if this member's flags may let it found a second cluster
// after the loss of its disk. By then it looks like any new node, so it has to tell beforehand.
//
// The condition `seeds_missing` has the seeds to use as its detail, and the count 1 with --found.
// Loop thread only.
#pragma once

#include <optional>

#include "api/schema/health_rows.h"
#include "base/log.h"
#include "membership/driver/gossiper.h"
#include "node/seed_book.h"

namespace parley::node {

class SeedWatch final : public membership::MembershipObserver {
 public:
  // `found`: this node has --found.
  SeedWatch(membership::Gossiper& gossiper, SeedBook& seeds, bool found, Logger log);

  std::optional<client::NodeCondition> condition() const;

  void view_changed(const membership::ViewPtr& view) override;
  void member_returned(const NodeId&) override {}

 private:
  const membership::Gossiper& gossiper_;
  SeedBook& seeds_;
  const bool found_;
  const Logger log_;
  bool has_logged_ = false;
};

}  // namespace parley::node
