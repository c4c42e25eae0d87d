// The HintMinter over the Store.
#pragma once

#include "base/lifetime.h"
#include "replication/hints/hint_dots.h"
#include "replication/hints/hint_minter.h"
#include "replication/hints/store_hint_log.h"
#include "replication/version/epoch_lease.h"

namespace parley::replication {

class StoreHintMinter final : public HintMinter {
 public:
  // Updates that wait in the store hold `epochs` too.
  StoreHintMinter(const ReplicationWorld& world, StoreHintLog& hints, StorageId storage,
                  std::shared_ptr<EpochLease> epochs);
  void mint(const NodeId& target, MintRequest request,
            std::function<void(Result<Minted>)> done) override;
  Result<Minted> mint_unkept(const MintRequest& request) override;

  std::function<void()> on_mint = [] {};

 private:
  // Gives back the memory of dots that no write can continue, and does so again every minute.
  void forget_dots();
  void mint_in_room(const NodeId& target, MintRequest request, VersionSet known,
                    std::function<void(Result<Minted>)> done);
  // `bytes`: the room that was found for it.
  void mint_onto(const NodeId& target, std::size_t bytes, MintRequest request, VersionSet known,
                 std::function<void(Result<Minted>)> done);

  StoreHintLog& hints_;
  const std::shared_ptr<EpochLease> epochs_;
  const std::shared_ptr<HintDots> dots_;
  storage::Store& store_;
  runtime::Timer forget_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
