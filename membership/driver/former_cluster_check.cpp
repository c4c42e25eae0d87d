#include "membership/driver/former_cluster_check.h"

#include <utility>

#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kFormerTimeout = 1s;
constexpr Duration kFormerLogInterval = 60s;
// A former cluster that runs calls a new member within this time.
constexpr Duration kNewMember = 60s;

}  // namespace

void FormerClusterCheck::serve() {
  world_.rpc.serve(kGreet, [this](const Greeting& greeting) {
    if (greeting.cluster != world_.local.cluster.id)
      on_called_by(greeting.sender.node, greeting.sender.peer());
    return Done{};
  });
}

// A stream of another cluster is refused before membership sees it. So where no datagrams pass,
// the node there hears of this one by a call that strangers may make.
void FormerClusterCheck::greet_stranger(const Endpoint& at) {
  const LocalMember& local = world_.local;
  world_.rpc.call(kGreet, {at, {}, kFormerTimeout}, {local.cluster.id, local.self},
                  [](const Status&) {});
}

// The question names the caller itself, because a member is shown the others in any case.
void FormerClusterCheck::on_called_by(const NodeId& caller, const Endpoint& at) {
  if (!world_.local.is_member || found_ || world_.loop.now() < next_question_) return;
  next_question_ = world_.loop.now() + kFormerTimeout;
  world_.rpc.call(kJoinAsk, {at, {}, kFormerTimeout}, {caller, world_.start.cluster_name},
                  [this, at](const Result<JoinAskReply>& reply) {
                    if (world_.local.is_stopping || !reply.ok()) return;
                    if (reply->cluster != world_.local.cluster.id) judge({at, reply->nodes});
                  });
}

void FormerClusterCheck::judge(FormerCluster former) {
  const LocalMember& local = world_.local;
  const Instant now = world_.loop.now();
  const bool is_new = !local.was_member && now - member_since_ < kNewMember;
  const bool is_established = !is_new && world_.holds_data();
  switch (judge_former(former, local.records.nodes(), local.self.peer(), is_established)) {
    case FormerVerdict::Unrelated: return;
    case FormerVerdict::Warn:
      next_question_ = now + kFormerLogInterval;
      return world_.log.warn("membership.address_claimed", {{"advice", way_back(former)}});
    case FormerVerdict::StopServing:
      world_.log.error("membership.second_cluster", {{"advice", way_back(former)}});
      found_ = std::move(former);
      return world_.start.on_view_hidden();
  }
}

void FormerClusterCheck::on_records_changed() {
  if (found_ && !found_->covers(world_.local.records.nodes())) found_.reset();
}

}  // namespace parley::membership
