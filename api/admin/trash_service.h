// TrashService: asks the members how much the keyspaces in the trash hold, proposes an edit that
// depends on that (membership/layout/trash.h), and logs what has given way. A driver; loop thread
// only.
//
// A keyspace's size is the number of slots in which members have records, which they know without
// a read. A member that does not answer adds one, so that nothing is taken for empty in doubt.
#pragma once

#include "api/kv/trash_editor.h"
#include "membership/driver/gossiper.h"
#include "membership/peers.h"
#include "repair/repair.h"
#include "replication/time/timekeeper.h"

namespace parley::api {

class TrashService final : public kv::TrashEditor {
 public:
  TrashService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
               const repair::Repair& repair, membership::Gossiper& gossiper,
               const replication::Timekeeper& time, Logger log);

  void propose(const std::set<std::string>& added, Edit edit, Duration timeout,
               Chosen done) override;

 private:
  using Numbers = std::vector<std::uint32_t>;

  Result<Numbers> local_sizes(const Numbers& keyspaces) const;
  void measure(const std::set<std::string>& added, Edit edit, Duration timeout, Chosen done);
  void propose_with(membership::TrashAccount measured, Edit edit, Duration timeout, Chosen done);

  runtime::Loop& loop_;
  storage::Store& store_;
  const repair::Repair& repair_;
  membership::Gossiper& gossiper_;
  const replication::Timekeeper& time_;
  const Logger log_;
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
