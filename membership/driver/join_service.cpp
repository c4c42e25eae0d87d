#include "membership/driver/join_service.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/layout/outdated.h"
#include "membership/peer_calls.h"
#include "membership/placement.h"

namespace parley::membership {

JoinService::JoinService(const GossipWorld& world, const Swim& swim, const ViewPublisher& views,
                         std::function<const Join*()> own_join)
    : world_(world),
      swim_(swim),
      views_(views),
      own_join_(std::move(own_join)),
      waiting_(world.options.join_retry()) {}

void JoinService::serve() {
  world_.rpc.serve(kJoinAsk,
                   [this](const runtime::RpcRequest& in, const JoinAsk& ask, const auto& respond) {
                     respond(answer(ask, in.remote.address));
                   });
}

Result<JoinAskReply> JoinService::answer(const JoinAsk& ask, const std::string& from) {
  const LocalMember& local = world_.local;
  if (ask.cluster_name != world_.start.cluster_name) {
    return Error{ErrorCode::WrongCluster, to_text(local.self.peer()) + " is a node of cluster '" +
                                              world_.start.cluster_name + "', not of '" +
                                              ask.cluster_name +
                                              "': correct --cluster, or the seed"};
  }
  if (local.is_member) return answer_as_member(ask, from);
  const Join* join = own_join_();
  if (join == nullptr || !join->is_looking()) {
    return Error{ErrorCode::NotReady, "this node is about to be in a cluster", 100};
  }
  JoinAskReply reply;
  reply.node = local.self.node;
  reply.would_found = join->would_found();
  reply.has_cluster = false;
  // Further nodes copy their share first if their first node does.
  reply.holds_data = world_.start.machine.nodes > 1 && !local.self.serves;
  return reply;
}

Result<JoinAskReply> JoinService::answer_as_member(const JoinAsk& ask, const std::string& from) {
  const LocalMember& local = world_.local;
  const std::string& name = world_.start.cluster_name;
  if (!has_feature(ask.features, feature_to_read(*local.records.layout())))
    return too_old_for_layout(*local.records.layout(), ask.at.empty() ? from : ask.at);
  note_waiting(ask, from);
  const NodeRecord* known = local.records.find(ask.node);
  const bool has_place = known != nullptr && known->ring.has_place();
  if (!has_place) {
    auto place = place_for(ask, from);
    if (!place.ok() || place->place != PlaceVerdict::None) return place;
  }
  const bool holds_data = world_.holds_data();
  // A node that does not say where it is only wants to know whether there is data (Founder).
  if (holds_data && !has_place && ask.at.empty())
    return Error{ErrorCode::Refused, "cluster '" + name + "' holds data"};
  const Join* join = own_join_();
  JoinAskReply reply;
  reply.node = local.self.node;
  reply.would_found = join != nullptr && join->would_found();
  reply.has_cluster = true;
  reply.cluster = local.cluster.id;
  reply.cluster_name = name;
  reply.cluster_key = local.cluster_key;
  reply.nodes = local.records.all_nodes();
  reply.keyspaces = local.records.all_keyspaces();
  reply.holds_data = holds_data;
  reply.layout = local.records.layout_news();
  return reply;
}

// A node with a member's name asks about that member by its id.
void JoinService::note_waiting(JoinAsk ask, const std::string& from) {
  const ViewPtr& view = views_.latest();
  const auto id = parse_uuid(ask.replaces);
  const Member* member = view && id ? view->find(*NodeId::from_bytes(*id)) : nullptr;
  const std::string name = lower_case(ask.name.value_or(""));
  if (member == nullptr || name.empty() || name != lower_case(name_of(*view, member->record.node)))
    return waiting_.heard(world_.loop.now(), ask);
  const Endpoint at = member->record.peer();
  // A clone of this node may have its --advertise too.
  if (member->record.node == view->self && ask.at == to_text(at))
    ask.at = to_text(Endpoint{from, at.port});
  waiting_.heard(world_.loop.now(), ask, ask.at == to_text(at) ? NodeId{} : member->record.node);
}

// An address alone proves a place only if the question comes from there, and from a node that does
// not go by names.
Result<JoinAskReply> JoinService::place_for(const JoinAsk& ask, const std::string& from) const {
  const LocalMember& local = world_.local;
  const ViewPtr& view = views_.latest();
  const auto at = parse_endpoint(ask.at).value_or(Endpoint{});
  // A member that was stopped by its operator may be on its way to another address.
  const auto moves = [this, &ask](const Member& member) {
    const auto peer = swim_.peers().find(member.record.node);
    return ask.replaces.empty() && member.liveness == Liveness::Left &&
           peer != swim_.peers().end() && peer->second.last_heard &&
           world_.loop.now() - *peer->second.last_heard < world_.options.takeover_timeout();
  };
  const auto is_up = [&view, &moves](const NodeId& node) {
    const Member* member = view ? view->find(node) : nullptr;
    return !view || (member != nullptr && (member->is_up() || moves(*member)));
  };
  const bool by_address = !ask.name && at.address == from;
  const auto found = find_place(local.records.nodes(), by_address ? at : Endpoint{}, ask.replaces,
                                is_up, [&view](const NodeId& one, const NodeId& other) {
                                  return !view || share_keys(*view, one, other);
                                });
  if (!found.ok()) return found.error();
  JoinAskReply reply;
  reply.place = found->verdict;
  if (reply.place == PlaceVerdict::None) return reply;
  const NodeRecord& member = *found->member;
  reply.has_cluster = true;
  reply.node = local.self.node;
  reply.cluster = local.cluster.id;
  reply.cluster_name = world_.start.cluster_name;
  reply.nodes = {member};
  if (ask.name) reply.layout = local.records.layout_news().brief();
  // The asker has to see that the member is of its own centre and machine, and its further nodes.
  const bool has_further = !further_seats(*local.records.layout(), member.node).empty();
  if ((view && view->has_dcs()) || member.ring.machine != 0 || has_further)
    reply.layout = local.records.layout_news();
  reply.place_generation = member.generation;
  const auto peer = swim_.peers().find(member.node);
  if (peer != swim_.peers().end()) {
    reply.place_generation = std::max(member.generation, peer->second.claim.generation);
  }
  // This node has forgotten that member's boots (CopyGuard), and the next one has to be above them.
  if (reply.place == PlaceVerdict::Free && reply.place_generation == 0) {
    return Error{ErrorCode::NotReady, "the boots of that member are not known here yet", 200};
  }
  return reply;
}

// A node that has come in, or taken a lost node's place, is up as a member.
std::vector<WaitingJoiner> JoinService::waiting_joiners() const {
  const ViewPtr& view = views_.latest();
  auto joiners = waiting_.list(world_.loop.now());
  std::erase_if(joiners, [&view](const WaitingJoiner& joiner) {
    const Member* member = view ? view->find_peer(joiner.at) : nullptr;
    return member != nullptr && (member->is_up() || member->record.node == joiner.node);
  });
  return joiners;
}

}  // namespace parley::membership
