// GossiperDriver: a member of another cluster with the same name looks for one of its own at this
// node's address (former_cluster.h).
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

namespace {

constexpr Duration kFormerTimeout = 1s;
constexpr Duration kFormerLogInterval = 60s;
// Within this time after a node has become a member, a former cluster that runs has called it.
constexpr Duration kNewMember = 60s;

}  // namespace

// A stream of another cluster is refused before membership sees it. So where no datagrams pass,
// the node there hears of this one by a call that strangers may make.
void GossiperDriver::greet_stranger(const Endpoint& at) {
  call(at, runtime::Verb::JoinDone, encode_join_done({self_.node, cluster_.id, {self_}}),
       kFormerTimeout, [](const Result<Bytes>&) {});
}

// The question names the caller itself: every version answers that with its members.
void GossiperDriver::ask_former(const NodeId& caller, const Endpoint& at) {
  if (!member_ || former_ || loop_.now() < ask_former_from_) return;
  ask_former_from_ = loop_.now() + kFormerTimeout;
  call(at, runtime::Verb::JoinAsk, encode_join_ask({caller, start_.cluster_name}), kFormerTimeout,
       [this, at](const Result<Bytes>& answer) {
         if (leaving_ || !answer.ok()) return;
         const auto reply = decode_join_ask_reply(*answer);
         if (reply.ok() && reply->cluster != cluster_.id) heed_former({at, reply->nodes});
       });
}

void GossiperDriver::heed_former(FormerCluster former) {
  const Instant now = loop_.now();
  const bool is_new = !was_member_ && now - member_since_ < kNewMember;
  const bool established = !is_new && start_.has_records && start_.has_records();
  switch (judge_former(former, records_.nodes(), self_.peer(), established)) {
    case FormerVerdict::Unrelated: return;
    case FormerVerdict::Warn:
      ask_former_from_ = now + kFormerLogInterval;
      return log_.warn("membership.address_claimed", {{"advice", way_back(former)}});
    case FormerVerdict::StopServing:
      log_.error("membership.second_cluster", {{"advice", way_back(former)}});
      former_ = std::move(former);
      return;
  }
}

}  // namespace parley::membership
