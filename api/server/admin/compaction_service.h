// CompactionService: `parley compact`, on this node and on its peers. The request of PeerCompact is
// the id u64, and its reply is a CompactionRow of parley.capnp. A driver.
#pragma once

#include <functional>

#include "api/schema/admin_rows.h"
#include "api/server/peer_rounds.h"
#include "storage/store_admin.h"

namespace parley::api {

class CompactionService {
 public:
  using Rows = client::Gathered<client::CompactionRow>;

  CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                    std::function<membership::ViewPtr()> view);
  ~CompactionService();

  // Members that are down count among those without an answer. `done` may come inside the call.
  void compact(std::uint64_t id, Duration timeout, const storage::Completion<Rows>& done);

 private:
  void compact_own(std::uint64_t id, const std::function<void(client::CompactionRow)>& done);

  runtime::Rpc& rpc_;
  storage::Store& store_;
  const std::function<membership::ViewPtr()> view_;
  PeerRounds rounds_;
  Lifetime lifetime_;
};

}  // namespace parley::api
