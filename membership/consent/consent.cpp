#include "membership/consent/consent.h"

#include <algorithm>
#include <string>

#include "membership/member.h"
#include "membership/topology/removal.h"
#include "ring/shift.h"

namespace parley::membership {
namespace {

Error moves_already(const NodeRecord& record, bool removes) {
  const char* what = record.ring.comes()    ? " joins at the moment"
                     : record.ring.shifts() ? " changes its weight or rack at the moment"
                                            : " leaves at the moment";
  const std::string advice = removes ? "take that back first (parley topology abort), or if it is "
                                       "lost too, name both"
                                     : "only one node can at a time";
  return {ErrorCode::NotReady, "the node at " + to_text(record.peer()) + what + ": " + advice,
          1000};
}

// All that own keys have to consent to a join. While one is away, a lease would only keep the
// others from removing it.
std::optional<JoinGrantReply> absent_owner(const View& view) {
  for (const Member& member : view.members) {
    const bool is_asked = member.record.ring.owns() && member.record.node != view.self;
    if (is_asked && !member.is_up()) return JoinGrantReply{GrantVerdict::Wait, member.record.node};
  }
  return std::nullopt;
}

}  // namespace

Result<std::vector<Endpoint>> who_must_consent(const View& view, const std::vector<NodeId>& lost) {
  const auto is_lost = [&lost](const NodeRecord& record) {
    const bool named = std::find(lost.begin(), lost.end(), record.node) != lost.end();
    return named || (!lost.empty() && record.ring.is_removed());
  };
  for (const Member* member : view.lacking(Feature::Changes)) {
    if (!is_lost(member->record)) return too_old(member->record);
  }
  std::vector<Endpoint> members;
  std::string absent, rebuilding;
  std::vector<NodeId> silent;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (is_lost(record) || (lost.empty() && record.node == view.self)) continue;
    const bool waits = !lost.empty() && ring::rests(record.ring);
    if (record.ring.moves() && !waits) return moves_already(record, !lost.empty());
    if (record.node == view.self || !record.ring.has_place()) continue;
    if (!member.is_up()) {
      absent += " " + record.address;
      silent.push_back(record.node);
    } else if (!member.serves() && lost.empty()) {  // a rebuild may wait for this very removal
      rebuilding += " " + record.address;
    }
    members.push_back(record.peer());
  }
  if (absent.empty() && rebuilding.empty()) return members;
  if (absent.empty()) {
    return Error{ErrorCode::Unavailable,
                 "all other nodes have to serve, and these still fetch their data:" + rebuilding +
                     ". Try again when they have it"};
  }
  std::string advice = ": they may still be serving";
  if (!lost.empty())
    advice = ". Only if they are stopped for good too, name them as well";
  else if (check_majority(view, silent))
    advice = ". Only if they are stopped for good, use parley remove" + absent;
  return Error{ErrorCode::Unavailable, "all other nodes have to serve, and these do not:" + absent +
                                           ". Start them, or repair the link" + advice};
}

std::optional<JoinGrantReply> objection_to(const JoinGrant& grant,
                                           const std::map<NodeId, NodeRecord>& nodes,
                                           const View* view) {
  std::vector<NodeId> meant = grant.lost;
  meant.push_back(grant.node);
  for (const auto& [node, record] : nodes) {
    // Of the one that asks we may not know yet that it stayed after all.
    const bool is_meant = std::find(meant.begin(), meant.end(), node) != meant.end();
    const bool waits = grant.removes && (record.ring.is_removed() || ring::rests(record.ring));
    if (!record.ring.moves() || is_meant || waits) continue;
    return JoinGrantReply{GrantVerdict::Wait, node};
  }
  for (const NodeId& node : grant.removes ? meant : std::vector<NodeId>()) {
    const auto known = nodes.find(node);
    if (known == nodes.end() || known->second.ring.is_out()) {
      return JoinGrantReply{GrantVerdict::StaleRing, {}};
    }
    if (view == nullptr || view->is_up(node)) return JoinGrantReply{GrantVerdict::IsUp, {}};
  }
  return grant.leaves || view == nullptr ? std::nullopt : absent_owner(*view);
}

void Consents::heard(const Endpoint& member, const Result<JoinGrantReply>& answer) {
  heard_.push_back(member);
  // Whoever knows better than the caller is not outvoiced by others that were slow.
  if (!refused_.ok() && refused_.error().code == ErrorCode::Refused) return;
  const std::string at = to_text(member);
  if (!answer.ok()) {
    refused_ = Error{ErrorCode::Unavailable, at + " did not consent: " + answer.error().message};
  } else if (answer->verdict == GrantVerdict::IsUp) {
    refused_ = Error{ErrorCode::Refused, "it is not lost: " + at + " reaches it"};
  } else if (answer->verdict != GrantVerdict::Granted) {
    refused_ = Error{ErrorCode::NotReady, at + " lets another node join or leave first", 1000};
  }
}

Status Consents::outcome(Instant now) const {
  if (now <= good_until_) return refused_;
  return Error{ErrorCode::Unavailable, "the members answered too slowly: try again"};
}

}  // namespace parley::membership
