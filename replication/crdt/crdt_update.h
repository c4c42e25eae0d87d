// What an owner mints for commands that update a CRDT. Pure.
#pragma once

#include <vector>

#include "base/expiry.h"
#include "replication/crdt/expired_siblings.h"
#include "replication/version/mint.h"

namespace parley::replication {

struct CrdtUpdate {
  std::vector<Command> commands;
  // What the other owners had, as far as the level asks them. If the commands change nothing, the
  // decision leaves here all that they have looked at.
  VersionSet read;
  Time time;
  Expiry default_expiry = {};
  std::size_t max_value_bytes = 1_MiB;
  WallTime settled = {}, purged = {};         // as in ExpiredSiblings
  ReadReach reach = ReadReach::Minority;      // of `read`
  ReadReach max_reach = ReadReach::Minority;  // of a further read that the decision may ask for
  bool is_clock_checked = true;               // for a standstill
  WallTime fetched = {};                      // as in ExpiredSiblings

  // Set by the decision.
  std::vector<CommandReply> replies = {};
  std::size_t work = 0;
  std::optional<ReadReach> wanted_read = {};
  std::optional<WallTime> wanted_fetch = {};
  bool wants_clock_check = false;
};

// For a request with an update. Errors: those of decide_mint(), ClockSkew, and ConditionFailed if
// the commands have their replies and change nothing, or if it wants a read or a check first.
Result<MintDecision> decide_crdt_update(LocalState local, const MintRequest& request,
                                        const StorageId& own, EpochSource& epochs,
                                        const MintLimits& limits);

}  // namespace parley::replication
