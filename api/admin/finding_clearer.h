// FindingClearer: carries out `parley doctor --clear` on all members. A driver.
#pragma once

#include <string>

#include "api/schema/admin_rows.h"
#include "membership/peers.h"
#include "storage/store.h"

namespace parley::api {

class FindingClearer {
 public:
  using Cleared = client::Gathered<std::string>;

  FindingClearer(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store);

  // Members that are down count among those without an answer. `done` never comes inside the call.
  void clear(const Result<membership::ViewPtr>& view, const std::string& id, Duration timeout,
             const storage::Completion<Cleared>& done);

 private:
  void clear_locally(const std::string& id, const storage::Completion<bool>& done);

  runtime::Loop& loop_;
  storage::Store& store_;
  membership::Peers peers_;
  Lifetime lifetime_;
};

}  // namespace parley::api
