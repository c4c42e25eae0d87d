#include "membership/consent/consent_join.h"

#include <algorithm>

namespace parley::membership {

void ConsentJoin::begin_without_layout(Instant now, JoinOutbox& out) {
  granters_.clear();
  grants_.clear();
  announced_.clear();
  has_place_ = false;
  for (const NodeRecord& record : shown().nodes) {
    if (record.node == options_.self) {
      has_place_ = record.ring.has_place();
    } else if (record.ring.owns()) {
      granters_.push_back({record.node, record.peer()});
    }
  }
  std::sort(granters_.begin(), granters_.end(),
            [](const auto& a, const auto& b) { return a.node < b.node; });
  if (granters_.empty()) return rest(now, "a member that is on the ring");
  if (options_.copies && has_place_) {  // the ring stays as it is
    phase_ = Phase::Saving;
    out.allocate = true;
    return;
  }
  phase_ = Phase::WithoutLayout;
  step_ = Step::Granting;
  grants_begun_ = now;
  asked_ = 1;
  out.grants.push_back(granters_.front());
}

void ConsentJoin::on_grant_answer(Instant now, const NodeId& node,
                                  const Result<JoinGrantReply>& answer, JoinOutbox& out) {
  if (!is_at(Step::Granting)) return;
  grants_.insert_or_assign(node, answer);
  const bool yes = answer.ok() && (answer->verdict == GrantVerdict::Granted ||
                                   answer->verdict == GrantVerdict::Already);
  if (asked_ == 1 && yes && granters_.size() > 1) {
    asked_ = granters_.size();
    out.grants.assign(granters_.begin() + 1, granters_.end());
    return;
  }
  if (grants_.size() == asked_) judge_grants(now, out);
}

// One that has its place already can be gone for good, and whoever comes next takes that place.
std::string ConsentJoin::joins_first(const NodeId& node) const {
  for (const NodeRecord& record : shown().nodes) {
    if (record.node != node) continue;
    const std::string at = to_text(record.peer());
    if (!record.ring.moves()) {
      return "the node at " + at +
             ", which is down, cut off or about to change (only if it is stopped for good: parley "
             "remove " +
             record.address + ")";
    }
    if (record.ring.goes()) return "the node at " + at + ", which leaves first";
    return "the node at " + at + ", which joins first (if it is lost, start this node with " +
           "--replace " + at + ")";
  }
  return "another node that joins first: " + to_text(node);
}

void ConsentJoin::judge_grants(Instant now, JoinOutbox& out) {
  std::vector<std::string> missing;
  std::optional<Error> refusal;
  std::string wait;
  bool already = false, copy_first = false;
  for (const auto& granter : granters_) {
    const auto found = grants_.find(granter.node);
    if (found == grants_.end()) continue;
    const Result<JoinGrantReply>& grant = found->second;
    if (!grant.ok()) {
      if (is_final(grant.error())) refusal = grant.error();
      const std::string at = to_text(granter.at);
      const std::string cure = "if its disk is lost, start this node with --replace " + at;
      const bool was_here = granter.at == options_.self_at;
      missing.push_back(at + " (" + (was_here ? cure : grant.error().message) + ")");
    } else if (grant->verdict == GrantVerdict::Already) {
      already = true;
    } else if (grant->verdict == GrantVerdict::Wait) {
      wait = joins_first(grant->first);
    } else if (grant->verdict == GrantVerdict::StaleRing) {
      wait = "the members to agree on the ring";
    } else if (grant->verdict == GrantVerdict::CopyFirst) {
      copy_first = true;
    }
  }
  if (copy_first) {
    release(out);
    phase_ = Phase::Over;
    out.copies_first = true;
    return;
  }
  if (refusal && !already) {
    release(out);
    phase_ = Phase::Over;
    out.refused = refusal;
    return;
  }
  if (!missing.empty() || !wait.empty()) {
    release(out);
    return rest(now, missing.empty() ? wait : "consent of " + listed(missing));
  }
  phase_ = Phase::Saving;
  out.allocate = true;
}

void ConsentJoin::on_saved_without_layout(Instant now, JoinOutbox& out) {
  // A slow disk: the consent may end before the news of us arrives. Ask again.
  const bool consented = !(options_.copies && has_place_);
  if (consented && now - grants_begun_ > options_.lease / 2) {
    release(out);
    return rest(now, "consent, because saving took too long");
  }
  options_.known = shown().cluster;  // from here on this data directory belongs to it
  phase_ = Phase::WithoutLayout;
  step_ = Step::Announcing;
  out.dones = granters_;
}

// One member that knows us is enough to be a member: the others learn it from that one.
void ConsentJoin::on_done_answer(Instant now, const NodeId& node, const Status& answer,
                                 JoinOutbox& out) {
  if (!is_at(Step::Announcing)) return;
  announced_.insert(node);
  if (answer.ok()) return become_member(out);
  if (announced_.size() == granters_.size()) rest(now, "a member to take note of this node");
}

void ConsentJoin::release(JoinOutbox& out) {
  for (const auto& granter : granters_) {
    const auto found = grants_.find(granter.node);
    if (found == grants_.end()) continue;
    // No answer may hide a consent.
    const bool may_hold = found->second.ok() ? found->second->verdict == GrantVerdict::Granted
                                             : found->second.error().code == ErrorCode::NoAnswer;
    if (may_hold) out.releases.push_back(granter);
  }
}

}  // namespace parley::membership
