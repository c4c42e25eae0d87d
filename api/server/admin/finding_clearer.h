// FindingClearer: `parley doctor --clear`, on this node and on its peers. The request of PeerClear
// is the finding's id, and its reply is "1" if the node had it, or else "0". A driver.
#pragma once

#include <string>

#include "api/schema/admin_rows.h"
#include "api/server/peer_rounds.h"
#include "storage/store.h"

namespace parley::api {

class FindingClearer {
 public:
  using Cleared = client::Gathered<std::string>;

  FindingClearer(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store);
  ~FindingClearer();

  // Members that are down count among those without an answer. `done` never comes inside the call.
  void clear(const Result<membership::ViewPtr>& view, const std::string& id, Duration timeout,
             const storage::Completion<Cleared>& done);

 private:
  void clear_own(const storage::Completion<bool>& done);

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  storage::Store& store_;
  PeerRounds rounds_;
  Lifetime lifetime_;
};

}  // namespace parley::api
