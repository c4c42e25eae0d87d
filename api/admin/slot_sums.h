// SlotSumService: asks the owners of slots, or of intervals within slots, for their sums, so that a
// backup can skip what has not changed, and answers such requests of peers. Driver of
// slot_agreement.h; loop thread only.
#pragma once

#include <functional>
#include <string>

#include "api/admin/slot_agreement.h"
#include "membership/peers.h"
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

  using Gathered = std::function<void(Result<client::SlotSums>)>;
  // `level` tells in which data centres a majority has to agree. `done` may come inside the call.
  void gather(const std::string& keyspace, std::uint32_t first, std::uint32_t count,
              std::string_view level, Duration timeout, Gathered done);
  void gather(const std::string& keyspace, std::vector<client::KeyInterval> intervals,
              std::string_view level, Duration timeout, Gathered done);

 private:
  using Answered = std::function<void(Result<NodeSums>)>;
  struct Summing;

  void ask_owners(const std::string& keyspace,
                  const runtime::PeerCall<SumsQuestion, NodeSums>& call, SumsQuestion question,
                  std::string_view level, Duration timeout, Gathered done);
  void answer(const SumsQuestion& question, Answered done);
  // An error says why this node's sums must not count now.
  Result<membership::ViewPtr> view_for(const SumsQuestion& question) const;
  Result<NodeSums> local_sums(const SumsQuestion& question) const;
  void sum_next_slot(const std::shared_ptr<Summing>& summing);

  const World world_;
  membership::Peers peers_;
  std::size_t summings_ = 0;  // under way here
  Lifetime lifetime_;
};

}  // namespace parley::api
