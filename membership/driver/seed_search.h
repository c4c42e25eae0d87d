// SeedSearch: finds members again that are out of sight. They may have moved, even all at once.
//
// While this node is alone, or a member is down or has not been heard in this boot, it exchanges
// records with up to eight seeds in each dead_probe_interval, at the addresses that their names
// have then. Seeds that are members in sight are left out.
#pragma once

#include "membership/driver/founder.h"
#include "membership/driver/record_sync.h"

namespace parley::membership {

class SeedSearch {
 public:
  SeedSearch(const GossipWorld& world, Swim& swim, const RecordExchange& exchange,
             const CopyGuard& guard, RecordSync& sync, Founder& founder)
      : world_(world),
        swim_(swim),
        exchange_(exchange),
        guard_(guard),
        sync_(sync),
        founder_(founder),
        timer_(world.loop) {}

  // Searches now, and in each interval until stop().
  void search();
  void stop() { timer_.cancel(); }

 private:
  bool are_all_in_sight() const;
  void on_answer(const Endpoint& seed, const Result<MemberSync>& message);

  const GossipWorld& world_;
  Swim& swim_;
  const RecordExchange& exchange_;
  const CopyGuard& guard_;
  RecordSync& sync_;
  Founder& founder_;

  std::size_t next_seed_ = 0;
  runtime::Timer timer_;
};

}  // namespace parley::membership
