// ConsentDriver: what other nodes ask of this one.
#include <utility>

#include "membership/consent/consent.h"
#include "membership/consent/driver.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

Error uses_layout() {
  return {ErrorCode::NotReady, "the cluster has a layout now: try again", 100};
}

}  // namespace

void ConsentDriver::serve_all() {
  host_.serve(kJoinGrant.verb, kJoinGrant.admission,
              std::bind_front(&ConsentDriver::serve_join_grant, this));
  host_.serve(kJoinDone.verb, kJoinDone.admission,
              std::bind_front(&ConsentDriver::serve_join_done, this));
  host_.serve(kKeyspaceSet.verb, kKeyspaceSet.admission,
              std::bind_front(&ConsentDriver::serve_keyspace, this));
}

void ConsentDriver::serve_join_grant(const runtime::RpcRequest& request,
                                     const runtime::Responder& respond) {
  const auto grant = decode_join_grant(request.body);
  if (!grant.ok()) return respond(grant.error());
  if (!world_.member) return respond(Error{ErrorCode::NotReady, "no member of a cluster yet", 100});
  if (grant->cluster != world_.cluster) {
    return respond(Error{ErrorCode::WrongCluster, "another cluster of the same name"});
  }
  if (has_layout()) return respond(uses_layout());
  const NodeRecord* known = world_.records.find(grant->node);
  if (known != nullptr && known->ring.has_place() && !grant->leaves) {
    return respond(encode_join_grant_reply({GrantVerdict::Already, {}}));
  }
  if (const auto objection = objection_to(*grant, world_.records.nodes(), world_.view.get())) {
    return respond(encode_join_grant_reply(*objection));
  }
  const bool moves_no_data = !grant->copies && !grant->leaves;
  if (moves_no_data && world_.start.has_records && world_.start.has_records()) {
    if (!grant->can_copy) return respond(host_.holds_data());
    return respond(encode_join_grant_reply({GrantVerdict::CopyFirst, {}}));
  }
  const auto reply = world_.desk.ask(world_.loop.now(), grant->node, grant->ring_digest,
                                     world_.records.ring()->digest(), !moves_no_data);
  if (reply.verdict != GrantVerdict::Granted || !moves_no_data) {
    return respond(encode_join_grant_reply(reply));
  }
  host_.grant_when_quiet(grant->node, request.deadline, respond);
}

void ConsentDriver::serve_join_done(const runtime::RpcRequest& request,
                                    const runtime::Responder& respond) {
  const auto done = decode_join_done(request.body);
  if (!done.ok()) return respond(done.error());
  if (!world_.member) return respond(Error{ErrorCode::NotReady, "no member of a cluster yet", 100});
  if (done->cluster != world_.cluster) {
    if (!done->record.empty()) host_.ask_former(done->node, done->record.front().peer());
    return respond(Error{ErrorCode::WrongCluster, "another cluster of the same name"});
  }
  if (!done->record.empty()) {
    if (has_layout()) return respond(uses_layout());
    const NodeRecord& record = done->record.front();
    // Anybody may call this: it adds a node, and changes none. What a known one has to say about
    // itself comes from itself, as a member.
    const NodeRecord* held = world_.records.find(record.node);
    const bool on_ring = held != nullptr && held->ring.has_place();
    const bool foreign = record.node != done->node || record.node == world_.self.node;
    if (foreign || (on_ring && record.ring != held->ring)) {
      return respond(Error{ErrorCode::Refused, "no announcement of a new node"});
    }
    // It crashed before it heard that we know it.
    if (on_ring) return host_.save_if(false, [respond] { respond(Bytes()); });
  }
  const bool consented = world_.desk.leased_to(world_.loop.now(), done->node);
  if (done->record.empty()) {
    world_.desk.release(done->node);
    return respond(Bytes());
  }
  const bool known = world_.records.find(done->node) != nullptr;
  const bool copies = done->record.front().ring.status == ring::RingStatus::Joining;
  // Two that copy at once would each reckon with another ring.
  if (!consented && !known && copies) {
    return respond(Error{ErrorCode::NotReady, "the consent to join ran out", 100});
  }
  if (!consented && !known && world_.start.has_records && world_.start.has_records()) {
    return respond(Error{ErrorCode::Refused, "the consent to join ran out, and cluster '" +
                                                 world_.start.cluster_name + "' now holds data"});
  }
  SwimOutbox out;
  const bool changed = host_.take_joiner(done->record.front(), out);
  world_.desk.release(done->node);
  host_.save_if(changed, [respond] { respond(Bytes()); });
  host_.carry_out(std::move(out));
}

void ConsentDriver::serve_keyspace(const runtime::RpcRequest& request,
                                   const runtime::Responder& respond) {
  const auto keyspace = decode_keyspace_set(request.body);
  if (!keyspace.ok()) return respond(keyspace.error());
  if (!world_.member) return respond(Error{ErrorCode::NotReady, "no member of a cluster yet", 100});
  if (has_layout()) return respond(uses_layout());
  // The lease may be for the first layout, which would not have this change.
  if (world_.view && world_.view->lacking(Feature::Layout).empty() &&
      world_.desk.leased(world_.loop.now()))
    return respond(uses_layout());
  SwimOutbox out;
  out.changed = world_.records.merge(*keyspace);
  host_.save_if(out.changed, [this, respond, keyspace = *keyspace] {
    const HeldKeyspace& now = world_.records.keyspaces().at(keyspace.record.id);
    respond(now == keyspace ? Bytes() : encode_keyspace_set(now));
  });
  host_.carry_out(std::move(out));
}

}  // namespace parley::membership
