// HintDots: gives dots to the writes that no replica could take. It does no I/O.
//
// A hint cannot tell whether it has all dots of an epoch: it is erased once it is delivered, and
// may come back older from another node. So the last dot of each key is remembered in memory, and
// its epoch is continued only by a write whose set accounts for that very dot.
#pragma once

#include <mutex>
#include <unordered_map>

#include "replication/version/mint.h"

namespace parley::replication {

class HintDots {
 public:
  // For one more key, all are forgotten. That only costs each of them another actor.
  static constexpr std::size_t kMaxKeys = 262'144;

  HintDots(StorageId own, const MintLimits& limits) : own_(own), limits_(limits) {}

  // Any thread. `hinted`: all that the hints of the key hold here. Errors as in decide_mint().
  Result<MintDecision> mint(VersionSet hinted, const MintRequest& request, EpochSource& epochs);
  // The same for a write that only other nodes will keep.
  Result<MintDecision> mint_unkept(MintRequest request, EpochSource& epochs);

 private:
  struct LastWrite {
    std::uint64_t epoch = 0, counter = 0;  // both 0: there is none
    Stamp stamp = 0;                       // of its set
  };
  // By a hash of the key. Keys that collide cannot get the same dot, since they share one counter.
  using LastWrites = std::unordered_map<std::uint64_t, LastWrite>;

  static LastWrite& last_write(LastWrites& all, const storage::RecordKey& key);
  Result<MintDecision> mint_after(LastWrite& last, VersionSet set, const MintRequest& request,
                                  EpochSource& epochs) const;

  const StorageId own_;
  const MintLimits limits_;
  std::mutex lock_;
  // They are apart because a full disk may refuse a hint after it has got its dot.
  LastWrites kept_, unkept_;
};

}  // namespace parley::replication
