// ConsentJoin: the phases of a join into a cluster without a layout. A decider.
//
// Consent of every member on the ring makes joins one at a time, so each joiner allocates its slots
// against the ring as it then is. Members are asked in order of their ids, the lowest alone first:
// ordered acquisition cannot deadlock.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "membership/topology/join.h"

namespace parley::membership {

class ConsentJoin final : public Join {
 public:
  using Join::Join;

  void on_grant_answer(Instant now, const NodeId& node, const Result<JoinGrantReply>& answer,
                       JoinOutbox& out);
  void on_done_answer(Instant now, const NodeId& node, const Status& answer, JoinOutbox& out);

 private:
  enum class Step : std::uint8_t { Granting, Announcing };

  void begin_without_layout(Instant now, JoinOutbox& out) override;
  void on_saved_without_layout(Instant now, JoinOutbox& out) override;
  bool is_at(Step step) const { return phase_ == Phase::WithoutLayout && step_ == step; }
  std::string joins_first(const NodeId& node) const;
  void judge_grants(Instant now, JoinOutbox& out);
  void release(JoinOutbox& out);

  Step step_ = Step::Granting;
  std::vector<JoinOutbox::Grant> granters_;  // sorted by id
  std::map<NodeId, Result<JoinGrantReply>> grants_;
  std::size_t asked_ = 0;   // of granters_
  bool has_place_ = false;  // on the ring that was shown
  Instant grants_begun_{};
  std::set<NodeId> announced_;  // answered our JoinDone
};

}  // namespace parley::membership
