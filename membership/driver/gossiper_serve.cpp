// GossiperDriver: what other nodes ask of this one.
#include <algorithm>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"
#include "membership/placement.h"

namespace parley::membership {

namespace {

constexpr Duration kQuietPoll = 10ms;

Error lacks_layout(const std::string& at) {
  return {ErrorCode::Refused,
          "the cluster agrees on its ring and keyspaces in a way that the earlier version at " +
              at + " does not know: start a newer version"};
}

}  // namespace

void GossiperDriver::serve(runtime::Verb verb, runtime::Admission admission, Handler handler) {
  served_.push_back(verb);
  rpc_.serve(
      verb, admission,
      lifetime_.guard([this, handler = std::move(handler)](const runtime::RpcRequest& request,
                                                           const runtime::Responder& respond) {
        if (leaving_ || own_life_.doubted()) {
          return respond(Error{ErrorCode::NotReady, "the node takes no part now", 100});
        }
        handler(request, respond);
      }));
}

void GossiperDriver::serve_all() {
  using runtime::Admission;
  using runtime::Verb;
  serve(Verb::JoinAsk, Admission::Strangers,
        std::bind_front(&GossiperDriver::serve_join_ask, this));
  serve(Verb::MemberSync, Admission::Cluster, std::bind_front(&GossiperDriver::serve_sync, this));
  serve(Verb::TcpProbe, Admission::Cluster,
        std::bind_front(&GossiperDriver::serve_stream_probe, this));
  consent_.serve_all();
}

Error GossiperDriver::other_cluster(const std::string& theirs) const {
  return {ErrorCode::WrongCluster, to_text(self_.peer()) + " is a node of cluster '" +
                                       start_.cluster_name + "', not of '" + theirs +
                                       "': correct --cluster, or the seed"};
}

void GossiperDriver::serve_join_ask(const runtime::RpcRequest& request,
                                    const runtime::Responder& respond) {
  const auto ask = decode_join_ask(request.body);
  if (!ask.ok()) return respond(ask.error());
  if (ask->cluster_name != start_.cluster_name) return respond(other_cluster(ask->cluster_name));
  // Who is about to be in a cluster must not be taken for one without: the asker might found
  // another.
  if (!member_ && (!join_ || !join_->is_looking())) {
    return respond(Error{ErrorCode::NotReady, "this node is about to be in a cluster", 100});
  }
  if (const auto refusal = lacks_expiry(*ask)) return respond(*refusal);
  if (member_ && has_layout() && !has_feature(ask->features, Feature::Layout)) {
    return respond(lacks_layout(ask->at.empty() ? request.remote.address : ask->at));
  }
  if (member_) waiting_joiners_.heard(loop_.now(), *ask);
  const NodeRecord* known = records_.find(ask->node);
  const bool has_place = known != nullptr && known->ring.has_place();
  if (member_ && !has_place) {
    const auto place = place_for(*ask, request.remote.address);
    if (!place.ok()) return respond(place.error());
    if (place->place != PlaceVerdict::None) return respond(encode_join_ask_reply(*place));
  }
  const bool holds = member_ && start_.has_records && start_.has_records();
  // Who does not say where it is will not copy its share: it runs an earlier version, or wants to
  // know only whether there is data (ask_other_cluster).
  if (holds && !has_place && ask->at.empty()) return respond(holds_data());
  const bool knows_racks = has_feature(ask->features, Feature::Changes);
  if (member_ && records_.ring()->spreads() && !knows_racks) return respond(spreads());
  JoinAskReply reply;
  reply.node = self_.node;
  reply.would_found = join_ && join_->would_found();
  reply.has_cluster = member_;
  if (member_) {
    reply.cluster = cluster_.id;
    reply.cluster_name = start_.cluster_name;
    reply.cluster_key = cluster_key_;
    reply.nodes = records_.all_nodes();
    reply.keyspaces = records_.all_keyspaces();
    reply.holds_data = holds;
    reply.layout = records_.layout_news();
  }
  respond(encode_join_ask_reply(reply));
}

// An address alone proves a place only to whoever comes from there.
Result<JoinAskReply> GossiperDriver::place_for(const JoinAsk& ask, const std::string& from) const {
  JoinAskReply reply;
  const auto at = parse_endpoint(ask.at).value_or(Endpoint{});
  // Whoever was stopped by its operator may be on its way to another address.
  const auto moves = [this, &ask](const Member& member) {
    const auto peer = swim_.peers().find(member.record.node);
    return ask.replaces.empty() && member.liveness == Liveness::Left &&
           peer != swim_.peers().end() && peer->second.last_heard &&
           loop_.now() - *peer->second.last_heard < options_.copy_patience();
  };
  const auto is_up = [this, &moves](const NodeId& node) {
    const Member* member = view_ ? view_->find(node) : nullptr;
    return !view_ || (member != nullptr && (member->is_up() || moves(*member)));
  };
  const auto found =
      find_place(records_.nodes(), at.address == from ? at : Endpoint{}, ask.replaces, is_up,
                 [this](const NodeId& one, const NodeId& other) {
                   return !view_ || share_keys(*view_, one, other);
                 });
  if (!found.ok()) return found.error();
  reply.place = found->verdict;
  if (reply.place == PlaceVerdict::None) return reply;
  const NodeRecord& member = *found->member;
  reply.has_cluster = true;
  reply.node = self_.node;
  reply.cluster = cluster_.id;
  reply.cluster_name = start_.cluster_name;
  reply.nodes = {member};
  reply.place_generation = member.generation;
  const auto peer = swim_.peers().find(member.node);
  if (peer != swim_.peers().end()) {
    reply.place_generation = std::max(member.generation, peer->second.claim.generation);
  }
  // Its lives are forgotten here (forget_lives), and the next one has to be above them.
  if (reply.place == PlaceVerdict::Free && reply.place_generation == 0) {
    return Error{ErrorCode::NotReady, "the lives of that member are not known here yet", 200};
  }
  return reply;
}

// The lease keeps new writes away from here on; one that began before may still leave data, so the
// question whether there is any comes after its end.
void GossiperDriver::grant_when_quiet(const NodeId& joiner, Instant until,
                                      const runtime::Responder& respond) {
  const Instant now = loop_.now();
  if (now >= until || !desk_.leased_to(now, joiner)) return;  // the joiner asks again
  if (start_.writes_under_way && start_.writes_under_way()) {
    loop_.start_timer(now + kQuietPoll, lifetime_.guard([this, joiner, until, respond] {
      grant_when_quiet(joiner, until, respond);
    }));
    return;
  }
  if (start_.has_records && start_.has_records()) {
    desk_.release(joiner);
    return respond(Error{ErrorCode::NotReady, "the first data came meanwhile", 100});
  }
  respond(encode_join_grant_reply({GrantVerdict::Granted, {}}));
}

// Whoever has come in, or taken a lost node's place, is up as a member.
std::vector<WaitingJoiner> GossiperDriver::waiting_joiners() const {
  auto joiners = waiting_joiners_.list(loop_.now());
  std::erase_if(joiners, [this](const WaitingJoiner& joiner) {
    const Member* member = view_ ? view_->find_peer(joiner.at) : nullptr;
    return member != nullptr &&
           (member->is_up() || (has_layout() && member->record.node == joiner.node));
  });
  return joiners;
}

Error GossiperDriver::holds_data() const {
  return {ErrorCode::Refused, "cluster '" + start_.cluster_name +
                                  "' holds data, and a node of an earlier version cannot join one: "
                                  "start a newer version"};
}

// Once all members know expiry, any value may have one. The first release names no address, and is
// refused by holds_data().
std::optional<Error> GossiperDriver::lacks_expiry(const JoinAsk& ask) const {
  if (has_feature(ask.features, Feature::Expiry) || ask.at.empty() || !view_) return std::nullopt;
  const bool holds = start_.has_records && start_.has_records();
  if (!holds || !view_->lacking(Feature::Expiry).empty()) return std::nullopt;
  return Error{ErrorCode::Refused, "values of cluster '" + start_.cluster_name +
                                       "' may expire, which the version at " + ask.at +
                                       " does not know: start a newer version"};
}

Error GossiperDriver::spreads() const {
  return {ErrorCode::Refused, "cluster '" + start_.cluster_name +
                                  "' spreads its replicas over racks, which a node of an earlier "
                                  "version does not know: start a newer version"};
}

void GossiperDriver::serve_sync(const runtime::RpcRequest& request,
                                const runtime::Responder& respond) {
  const auto message = decode_member_sync(request.body);
  if (!message.ok()) return respond(message.error());
  if (!member_) return respond(Error{ErrorCode::NotReady, "no member of a cluster yet", 100});
  for (const NodeRecord& record : message->node_records) {
    const bool is_older = record.node == message->sender && !record.has(Feature::Layout);
    if (is_older && has_layout()) return respond(lacks_layout(to_text(record.peer())));
  }
  SwimOutbox out;
  // The port of a connection's far end is one of chance: the sender's own is in its record.
  const NodeRecord* sender = records_.find(message->sender);
  const std::uint16_t port = sender != nullptr ? sender->peer_port : self_.peer_port;
  // What was asked for comes without the life of its sender: then the connection tells it.
  if (message->asks || swim_.holds_with(life_of(request.caller)))
    take(*message, {request.remote.address, port}, out);
  respond(encode_member_sync(exchange_.answer_to(*message)));
  carry_out(std::move(out));
}

void GossiperDriver::serve_stream_probe(const runtime::RpcRequest& request,
                                        const runtime::Responder& respond) {
  const auto claim = decode_stream_probe(request.body);
  if (!claim.ok()) return respond(claim.error());
  if (!member_) return respond(Error{ErrorCode::NotReady, "no member of a cluster yet", 100});
  if (claim->node != self_.node) {
    return respond(Error{ErrorCode::NotFound, "another node has this address now"});
  }
  SwimOutbox out;
  swim_.on_claims(loop_.now(), request.from, {*claim}, out);
  for (OtherLife& life : out.other_lives)
    life.by_member = swim_.holds_with(life_of(request.caller));
  // Whoever holds with a life that is not behind this disk is not answered for it.
  const bool ours =
      std::all_of(out.other_lives.begin(), out.other_lives.end(),
                  [this](const auto& life) { return lineage_.holds(life.generation, life.mark); });
  if (ours) {
    respond(encode_stream_probe(exchange_.own_claim()));
  } else {
    respond(Error{ErrorCode::NotReady, "another life of this node is meant"});
  }
  carry_out(std::move(out));
  if (ours) held_with_by(request.from, loop_.now());
}

}  // namespace parley::membership
