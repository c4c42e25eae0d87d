// HintDots: gives dots to the writes that no replica could take. It does no I/O.
//
// A hint cannot tell whether it has all dots of an epoch: it is erased once it is delivered, and
// may come back older from another node. So the last dots of each key's epochs are remembered
// in memory. An epoch is continued only by a write whose set accounts for that very dot, and whose
// reply can cover the new one.
#pragma once

#include <mutex>
#include <unordered_map>
#include <vector>

#include "replication/version/mint.h"

namespace parley::replication {

class HintDots {
 public:
  // For one more key, all are forgotten. That only costs each of them another actor.
  static constexpr std::size_t kMaxKeys = 262'144;
  // So many writers of one key can take turns, each in an epoch of its own.
  static constexpr std::size_t kMaxEpochs = 8;

  HintDots(StorageId own, const MintLimits& limits) : own_(own), limits_(limits) {}

  // Any thread. `hinted`: all that the hints of the key hold here. Errors as in decide_mint().
  Result<MintDecision> mint(VersionSet hinted, const MintRequest& request, EpochSource& epochs);
  // The same for a write that only other nodes will keep.
  Result<MintDecision> mint_unkept(MintRequest request, EpochSource& epochs);
  // Frees the memory of mint(), or of mint_unkept().
  void forget_kept();
  void forget_unkept();

 private:
  struct LastWrite {
    std::uint64_t epoch = 0, counter = 0;
    Stamp stamp = 0;  // of its set
  };
  using LastWrites = std::vector<LastWrite>;  // one for each epoch, the latest first
  // By a hash of the key. Keys that collide cannot get the same dot, since they share the counters.
  using Keys = std::unordered_map<std::uint64_t, LastWrites>;

  static LastWrites& last_writes(Keys& all, const storage::RecordKey& key);
  Result<MintDecision> mint_after(LastWrites& lasts, VersionSet set, const MintRequest& request,
                                  EpochSource& epochs) const;
  Result<MintDecision> decide(const LastWrites& lasts, VersionSet set, const MintRequest& request,
                              EpochSource& epochs) const;

  const StorageId own_;
  const MintLimits limits_;
  std::mutex lock_;
  // They are apart because a full disk may refuse a hint after it has got its dot.
  Keys kept_, unkept_;
};

}  // namespace parley::replication
