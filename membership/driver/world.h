// What every part of the gossiper may use. A part gets the other parts that it needs through its
// constructor, and gossiper.cpp connects them.
#pragma once

#include <functional>

#include "membership/driver/member_rpc.h"
#include "membership/driver/state_saver.h"

namespace parley::membership {

struct GossipWorld {
  const MembershipOptions& options;
  const GossiperStart& start;
  runtime::Loop& loop;
  Random& random;
  Logger log;
  LocalMember& local;
  MemberRpc& rpc;
  StateSaver& saver;

  // Hands what Swim wants done to the parts that do it.
  std::function<void(SwimOutbox)> carry_out;
  // Starts all that a member does. The caller has set `local.is_member`.
  std::function<void()> become_member;
  // Both end this boot. The second withdraws the view at once, and refuses after a last save.
  std::function<void(const Refusal&)> refuse, save_and_refuse;

  // What the seeds mean at this moment.
  Seeds seeds() const { return start.seeds_now ? start.seeds_now() : Seeds(); }
  bool holds_data() const { return start.has_records && start.has_records(); }
};

}  // namespace parley::membership
