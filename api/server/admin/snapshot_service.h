// SnapshotService: `parley snapshot`, on this node and on its peers. A driver.
//
// A snapshot takes two rounds. In the first each member makes an unfinished one. If
// snapshot_rules.h accepts them, the second gives them their name, and otherwise it removes them.
//
// The request of PeerSnapshot is an action u8, a token u32 and a name. The reply to Take has the
// three numbers u64 of SnapshotMarks, and the others are the message that clients get.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/schema/admin_rows.h"
#include "api/server/peer_rounds.h"
#include "base/log.h"
#include "base/random.h"
#include "storage/store_admin.h"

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
  ~SnapshotService();

  // Members that are down count among those without an answer. `done` may come inside the call.
  void take(const std::string& name, Duration timeout, const Done& done);
  void list(Duration timeout, const Done& done);
  void remove(const std::string& name, Duration timeout, const Done& done);

 private:
  enum class Action : std::uint8_t { List, Take, Finish, Remove };
  struct Request {
    Action action = Action::List;
    storage::SnapshotId id = {};
  };
  using Reply = std::function<void(Result<Bytes>)>;

  // `done` has an answer or an error for every member, this node included.
  void ask_all(const membership::ViewPtr& view, const Request& request, Duration timeout,
               std::function<void(const PeerAnswers<Bytes>&)> done);
  void gather(const Request& request, Duration timeout, const Done& done);
  void finish(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
              const Done& done);
  void give_up(const membership::ViewPtr& view, const storage::SnapshotId& id, Duration timeout,
               const Error& why, const Done& done);

  void serve(const Request& request, const Reply& reply);
  Result<std::uint64_t> quiet_ring() const;
  void take_own(const storage::SnapshotId& id, const Reply& reply);
  // Of that name, or all.
  Bytes own_rows(const std::string& name) const;

  const World world_;
  Random random_;
  PeerRounds rounds_;
  Lifetime lifetime_;
};

}  // namespace parley::api
