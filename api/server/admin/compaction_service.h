// CompactionService: carries out `parley compact` on all members. A driver.
#pragma once

#include <functional>

#include "api/schema/admin_rows.h"
#include "membership/peers.h"
#include "storage/store_admin.h"

namespace parley::api {

class CompactionService {
 public:
  using Rows = client::Gathered<client::CompactionRow>;

  CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                    std::function<membership::ViewPtr()> view);

  // Members that are down count among those without an answer. `done` may come inside the call.
  void compact(std::uint64_t id, Duration timeout, const storage::Completion<Rows>& done);

 private:
  void compact_locally(std::uint64_t id, const storage::Completion<client::CompactionRow>& done);

  storage::Store& store_;
  const std::function<membership::ViewPtr()> view_;
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
