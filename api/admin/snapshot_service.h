// SnapshotService: `parley snapshot`, on this node and on its peers. A driver.
//
// Each member first makes an unfinished snapshot, in the steps of snapshot_taker.h. If
// snapshot_rules.h accepts them, a last round gives them their name, and otherwise it removes them.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/admin/snapshot_taker.h"
#include "api/schema/admin_rows.h"
#include "base/log.h"
#include "base/random.h"
#include "membership/peers.h"

namespace parley::api {

class SnapshotService {
 public:
  using World = SnapshotTaker::World;
  using Rows = client::Gathered<client::SnapshotRow>;
  using Done = storage::Completion<Rows>;

  SnapshotService(World world, Logger log, Random random);

  // Members that are down count among those without an answer. `done` may come inside the call.
  void take(const std::string& name, Duration timeout, const Done& done);
  void list(Duration timeout, const Done& done);
  void remove(const std::string& name, Duration timeout, const Done& done);

 private:
  using LocalRows = std::vector<client::SnapshotRow>;
  struct Taking {
    membership::ViewPtr view;
    SnapshotRequest request;  // of the present step
    Instant deadline;         // for all steps
    Duration last_timeout;    // for the round that names or removes the snapshots
    Done done;
  };

  void ask_step(Taking taking);
  void gather(const SnapshotRequest& request, Duration timeout, const Done& done);
  void finish(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
              const Done& done);
  void give_up(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
               const Error& why, const Done& done);

  void serve(const runtime::RpcRequest& in, const runtime::Responder& respond);
  // An empty name selects all snapshots.
  LocalRows local_rows(const std::string& name) const;

  const World world_;
  const Logger log_;
  Random random_;
  SnapshotTaker taker_{world_};
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
