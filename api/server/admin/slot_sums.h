// SlotSumService: asks the owners of slots for their sums, so that a backup can skip what has not
// changed, and answers such requests of peers. Driver of slot_agreement.h; loop thread only.
#pragma once

#include <functional>
#include <string>

#include "api/server/admin/slot_agreement.h"
#include "api/server/peer_rounds.h"
#include "repair/repair.h"
#include "storage/store.h"

namespace parley::api {

class SlotSumService {
 public:
  struct World {
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    repair::Repair& repair;
    std::function<membership::ViewPtr()> serving_view;  // null while this node answers no reads
  };
  explicit SlotSumService(World world);
  ~SlotSumService();

  // `done` may come inside the call.
  void gather(const std::string& keyspace, std::uint32_t first, std::uint32_t count,
              Duration timeout, std::function<void(Result<client::SlotSums>)> done);

 private:
  void answer(const SumsQuestion& question, std::function<void(Result<NodeSums>)> done);
  Result<NodeSums> own_sums(const SumsQuestion& question) const;

  const World world_;
  PeerRounds rounds_;
  Lifetime lifetime_;
};

}  // namespace parley::api
