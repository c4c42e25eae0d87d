// Joiner: takes a node that is no member into the cluster of its seeds. The driver of
// topology/join.h.
//
// It asks the seeds until one has a cluster, or until this node is to found one. A member then puts
// this node into the layout. The node saves its place, still as not joined, so that it asks the
// members again after a crash. Only then does it become a member. If it first has to copy data, or
// to take a lost member's id, this boot ends and says what the next one is to be.
#pragma once

#include <functional>
#include <optional>

#include "membership/driver/founder.h"
#include "membership/driver/recent_lines.h"
#include "membership/driver/room_check.h"
#include "membership/topology/join.h"

namespace parley::membership {

class Joiner {
 public:
  // `rearm` is called whenever Join::next_wake() may have changed.
  Joiner(const GossipWorld& world, CopyGuard& guard, Founder& founder, Admissions& admissions,
         RoomCheck& room, std::function<void()> rearm);

  // `gave_up`: this node had a cluster of its own until now.
  void start(bool gave_up);
  // To be called at Join::next_wake().
  void tick();
  // Null before start().
  const Join* join() const { return join_ ? &*join_ : nullptr; }

 private:
  void carry_out(const JoinOutbox& out);
  void ask(const Endpoint& node, const std::string& replaces,
           decltype(&Join::on_ask_answer) on_answer);
  Result<std::vector<Applicant>> gather_further_nodes();
  void apply_to(const Endpoint& member);
  void take_slots();
  void take_place(const JoinOutbox::Place& place);
  void copy_first();
  void log_waiting();

  const GossipWorld& world_;
  CopyGuard& guard_;
  Founder& founder_;
  Admissions& admissions_;
  RoomCheck& room_;
  const std::function<void()> rearm_;

  std::optional<Join> join_;
  bool resumes_ = false;  // an earlier boot ended this join without knowing it
  bool gathers_ = false;
  RecentLines logged_;
};

}  // namespace parley::membership
