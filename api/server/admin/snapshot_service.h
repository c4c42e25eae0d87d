// SnapshotService: `parley snapshot`, on this node and on its peers. A driver.
//
// A snapshot takes two rounds. In the first each member makes an unfinished one. If
// snapshot_rules.h accepts them, the second gives them their name, and otherwise it removes them.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/schema/admin_rows.h"
#include "api/server/admin/snapshot_rules.h"
#include "base/log.h"
#include "base/random.h"
#include "membership/peers.h"

namespace parley::api {

class SnapshotService {
 public:
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    std::function<membership::ViewPtr()> view;
    std::function<std::optional<std::string>()> not_ready;
    Logger log;
  };
  using Rows = client::Gathered<client::SnapshotRow>;
  using Done = storage::Completion<Rows>;

  SnapshotService(World world, Random random);

  // Members that are down count among those without an answer. `done` may come inside the call.
  void take(const std::string& name, Duration timeout, const Done& done);
  void list(Duration timeout, const Done& done);
  void remove(const std::string& name, Duration timeout, const Done& done);

 private:
  using LocalRows = std::vector<client::SnapshotRow>;

  void gather(const SnapshotRequest& request, Duration timeout, const Done& done);
  void finish(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
              const Done& done);
  void give_up(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
               const Error& why, const Done& done);

  void serve(const runtime::RpcRequest& in, const runtime::Responder& respond);
  // Returns the stage of the layout, or an error if this node must not take a snapshot now.
  Result<std::uint64_t> quiet_ring() const;
  void take_locally(const SnapshotRequest& request, const storage::Completion<SnapshotMarks>& done);
  // An empty name selects all snapshots.
  LocalRows local_rows(const std::string& name) const;

  const World world_;
  Random random_;
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
