// KeyspaceAdmin: what an operator can do to keyspaces, in the words of the client library. Each
// change is one proposal for the layout. `done` may come inside the call. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "api/kv/trash_editor.h"
#include "api/schema/admin_rows.h"
#include "base/random.h"
#include "membership/driver/gossiper.h"
#include "membership/layout/layout.h"

namespace parley::api {

// The rest of the time is for telling the other members.
inline Duration time_to_agree(Duration timeout) { return timeout - timeout / 3; }

class KeyspaceAdmin {
 public:
  using Changed = std::function<void(Result<client::KeyspaceInfo>)>;
  using Finished = std::function<void(Status)>;
  struct Trashed {
    client::KeyspaceInfo keyspace;             // after a truncation
    std::vector<client::KeyspaceInfo> erased;  // trash with keys that has given way
  };
  using MovedToTrash = std::function<void(Result<Trashed>)>;

  KeyspaceAdmin(membership::Gossiper& gossiper, kv::TrashEditor& trash, Random random)
      : gossiper_(gossiper), trash_(trash), random_(std::move(random)) {}

  Result<client::KeyspaceList> list() const;
  // The same status, with each node's share of this keyspace.
  Result<client::ClusterStatus> with_shares_of(const std::string& name,
                                               client::ClusterStatus status) const;

  void create(const std::string& name, const client::KeyspaceSettings& settings, Duration timeout,
              const Changed& done);
  void alter(const std::string& name, const client::KeyspaceSettings& settings, Duration timeout,
             const Changed& done);
  void truncate(const std::string& name, Duration timeout, const MovedToTrash& done);
  void drop(const std::string& name, Duration timeout, const MovedToTrash& done);
  // An empty `new_name` keeps the name.
  void undrop(const std::string& name, const std::string& new_name, Duration timeout,
              const Changed& done);
  void erase(const std::string& name, Duration timeout, const Finished& done);
  void set_redis_compat(bool enabled, Duration timeout, const Finished& done);

 private:
  void propose(membership::LayoutEdit edit, Duration timeout,
               std::function<void(Result<membership::LayoutPtr>)> done);

  membership::Gossiper& gossiper_;
  kv::TrashEditor& trash_;
  Random random_;
};

}  // namespace parley::api
