#include "replication/replica/replica_service.h"

#include <algorithm>

#include "membership/placement.h"
#include "replication/dc_levels.h"
#include "replication/peer_calls.h"
#include "replication/version/confirmed_digest.h"
#include "replication/write/relay.h"
#include "ring/ring.h"

namespace parley::replication {
namespace {

// The answer has to get through the window, and a refusal too.
Instant end_of_window_wait(Instant received, Instant deadline) {
  return deadline - (deadline - received) / 4;
}

Error window_is_full() {
  return {ErrorCode::Overloaded, "too many large values wait to be sent", 100};
}

}  // namespace

ReplicaService::ReplicaService(const ReplicationWorld& world, Replica& replica, HintLog& hints,
                               LatencyBook& latencies, SlowOwners& slow_owners, Relay& relay,
                               CoordinateFn coordinate, LeadFn lead)
    : world_(world),
      replica_(replica),
      hints_(hints),
      latencies_(latencies),
      slow_owners_(slow_owners),
      relay_(relay),
      coordinate_(std::move(coordinate)),
      lead_(std::move(lead)) {
  serve(kStoreCopy, true, &ReplicaService::store_copy);
  serve(kRelayCopy, true, &ReplicaService::relay_copy);
  serve(kReadCopy, true, &ReplicaService::read_copy);
  serve(kInspectCopy, true, &ReplicaService::inspect_copy);
  serve(kCoordinatePut, true, &ReplicaService::coordinate_put);
  serve(kCoordinateExpiry, true, &ReplicaService::coordinate_put);
  serve(kLead, true, &ReplicaService::lead);
  serve(kStoreHint, false, &ReplicaService::store_hint);
  serve(kFindHints, false, &ReplicaService::find_hints);
  handlers_.serve_bytes(
      kConfirmCopies.verb, kConfirmCopies.admission,
      alive_.guard([this](const runtime::RpcRequest& rpc, runtime::Responder&& respond) {
        respond(confirm_copies(rpc));
      }));
}

// These handlers encode their replies themselves, which spares each request a callback.
template <typename Call>
void ReplicaService::serve(const Call& call, bool owners_only,
                           Handle<typename Call::Request> handle) {
  handlers_.serve_bytes(
      call.verb, call.admission,
      alive_.guard([this, owners_only, decode = call.request.decode, handle](
                       const runtime::RpcRequest& rpc, runtime::Responder&& respond) {
        auto request = decode(rpc.body);
        if (!request) return respond(request.error());
        const auto key = admitted(request->copy, rpc.ring_digest, owners_only);
        if (!key) return respond(key.error());
        (this->*handle)(rpc, std::move(*request), *key, std::move(respond));
      }));
}

Result<storage::RecordKey> ReplicaService::admitted(const CopyOf& copy, std::uint64_t ring_digest,
                                                    bool owners_only) const {
  const auto view = world_.view();
  if (view == nullptr) {
    return Error{ErrorCode::NotReady, "this node is not serving yet", 500};
  }
  if (copy.key.size() > world_.options.max_key_bytes()) {
    return Error{ErrorCode::TooLarge, "the key is too long"};
  }
  const auto* keyspace = view->keyspace(copy.keyspace);
  if (keyspace == nullptr) return unknown_keyspace();
  const Token token = keyspace->partitioner.token_of(copy.key);
  replica_.expect(token);
  if (owners_only) {
    if (!same_owners(*view, copy.keyspace, copy.key, ring_digest, copy.owners) ||
        !is_owner(*view, *keyspace, view->self, slot_of(token))) {
      return Error{ErrorCode::WrongRing, "the owners of the key differ here"};
    }
  }
  return storage::RecordKey{keyspace->number, token, copy.key};
}

ServiceTimes ReplicaService::times_since(Instant received) const {
  return {received.time_since_epoch(), world_.loop.now().time_since_epoch()};
}

void ReplicaService::store_copy(const runtime::RpcRequest& rpc, StoreCopyRequest&& request,
                                const storage::RecordKey& key, runtime::Responder respond) {
  const Instant received = world_.loop.now();
  const auto durability = request.durability;
  std::optional<storage::RecordKey> lww_key;
  if (world_.view()->keyspace(request.copy.keyspace)->conflict_rule ==
      membership::ConflictRule::LastWriterWins)
    lww_key = key;
  const std::uint64_t sent = lww_key ? storage::record_digest(key.key, request.set) : 0;
  // The store takes what it is given in turn. So what an earlier ring admitted is stored before the
  // next ring is, and whoever joins finds it here.
  auto still_owned = [this, ring = rpc.ring_digest, copy = std::move(request.copy)] {
    return admitted(copy, ring, true).ok();
  };
  auto done = alive_.guard([this, respond = std::move(respond), received, sent,
                            lww_key = std::move(lww_key),
                            durability](const Result<storage::Updated>& merged) {
    if (!merged) return respond(merged.error());
    const ServiceTimes times = times_since(received);
    const Instant answered{times.answered};
    const bool on_disk = durability == storage::Durability::Fsync;
    latencies_.served(LatencyBook::Own::Merge,
                      on_disk ? std::optional<Duration>(answered - received) : std::nullopt,
                      answered);
    if (on_disk) slow_owners_.wrote(SlowOwners::kHere, answered - received, answered);
    StoreCopyReply reply{merged ? merged->digest : 0, times, merged && merged->met_promise};
    if (!lww_key || reply.digest == sent) return respond(encode_store_copy_reply(reply));
    replica_.read(*lww_key, alive_.guard([respond, reply](const Result<LocalCopy>& own) mutable {
      if (!own) return respond(Error{ErrorCode::Unknown, own.error().message});
      reply.confirmed = confirmed_digest(own->set);
      respond(encode_store_copy_reply(reply));
    }));
  });
  if (request.is_urgent) {
    return replica_.merge_urgent(key, std::move(request.set), durability, std::move(done),
                                 std::move(still_owned));
  }
  replica_.merge(key, std::move(request.set), durability, std::move(done), std::move(still_owned),
                 request.onto);
}

void ReplicaService::relay_copy(const runtime::RpcRequest& rpc, StoreCopyRequest&& request,
                                const storage::RecordKey& key, runtime::Responder respond) {
  // A node that stops may not get to pass it on.
  if (world_.accepts_writes && !world_.accepts_writes())
    return respond(Error{ErrorCode::NotReady, "this node takes no writes now", 1000});
  Relay::Committed copy{
      request.copy.keyspace, key,        storage::record_digest(key.key, request.set), request.onto,
      request.is_urgent,     request.set};
  store_copy(
      rpc, std::move(request), key,
      [this, copy = std::move(copy), respond = std::move(respond)](Result<Bytes> ack) mutable {
        if (ack) relay_.pass_on(std::move(copy));
        respond(std::move(ack));
      });
}

struct ReplicaService::CopyRead {
  CopyOf copy;
  std::uint64_t ring_digest, held;
  bool verify;
  NodeId peer;
  Instant received, deadline;
  runtime::Responder respond;
  std::size_t room = 0;  // that it has waited for
};

void ReplicaService::read_copy(const runtime::RpcRequest& rpc, ReadCopyRequest&& request,
                               const storage::RecordKey& key, runtime::Responder respond) {
  CopyRead read{
      std::move(request.copy), rpc.ring_digest, request.held,      request.verify, rpc.from,
      world_.loop.now(),       rpc.deadline,    std::move(respond)};
  replica_.expect(key.token);
  if (!window_.is_idle() && read.held == 0) {
    const std::size_t bytes = replica_.known_bytes(key).value_or(0);
    if (!window_.has_room(read.peer, bytes)) return load_later(std::move(read), bytes);
  }
  load(key, std::move(read));
}

void ReplicaService::load(const storage::RecordKey& key, CopyRead&& read) {
  const std::uint64_t held = read.held;
  const bool verify = read.verify;
  replica_.read_stored(
      key, held, verify,
      alive_.guard([this, held, it = std::move(read)](Result<StoredCopy>&& copy) mutable {
        if (it.room > 0) window_.answered(it.peer, it.room);
        if (!copy) return it.respond(copy.error());
        if (it.room == 0 && !window_.has_room(it.peer, copy->set.size()))
          return load_later(std::move(it), copy->set.size());
        const ServiceTimes times = times_since(it.received);
        const Instant answered{times.answered};
        latencies_.served(LatencyBook::Own::Read, answered - it.received, answered);
        const bool is_held = held != 0 && copy->digest == held;
        it.respond(encode_read_copy_reply({std::move(copy->set), times, is_held}));
      }));
}

void ReplicaService::load_later(CopyRead&& read, std::size_t bytes) {
  read.room = bytes;
  const NodeId peer = read.peer;
  const Instant until = end_of_window_wait(read.received, read.deadline);
  window_.wait(peer, bytes, until, [this, it = std::move(read)](bool has_room) mutable {
    if (!has_room) return it.respond(window_is_full());
    // A record that has been handed over and erased meanwhile must not pass for a missing one.
    const auto key = admitted(it.copy, it.ring_digest, true);
    if (key) return load(*key, std::move(it));
    window_.answered(it.peer, it.room);
    it.respond(key.error());
  });
}

// The request names no owners, so nothing is confirmed under another placement tag. The reads that
// follow then show whether the owners of their keys differ.
Result<Bytes> ReplicaService::confirm_copies(const runtime::RpcRequest& rpc) {
  const Instant received = world_.loop.now();
  auto request = kConfirmCopies.request.decode(rpc.body);
  if (!request) return request.error();
  // Each pass prefetches for all keys what the next one reads.
  std::vector<Result<storage::RecordKey>> keys;
  keys.reserve(request->copies.size());
  for (ConfirmRequest::Copy& copy : request->copies)
    keys.push_back(admitted({request->keyspace, std::move(copy.key), {}}, rpc.ring_digest, true));
  for (const auto& key : keys) {
    for (int step = 0; key && step < 2; ++step) replica_.expect(key->token);
  }
  ConfirmReply reply;
  reply.is_same.reserve(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i)
    reply.is_same.push_back(keys[i] && replica_.holds(*keys[i], request->copies[i].digest));
  reply.times = times_since(received);
  const Instant answered{reply.times.answered};
  latencies_.served(LatencyBook::Own::Read, answered - received, answered);
  return kConfirmCopies.reply.encode(reply);
}

void ReplicaService::store_hint(const runtime::RpcRequest&, StoreHintRequest&& request,
                                const storage::RecordKey& key, runtime::Responder respond) {
  hints_.add(request.target, key, std::move(request.set), request.sole,
             alive_.guard([respond = std::move(respond)](const Status& kept) {
               if (!kept) return respond(kept.error());
               respond(encode_store_hint_reply());
             }));
}

struct ReplicaService::HintRead {
  storage::RecordKey key;
  bool targets_only;
  NodeId peer;
  Instant deadline, until;
  runtime::Responder respond;
  std::size_t room = 0;  // that it has waited for
};

void ReplicaService::find_hints(const runtime::RpcRequest& rpc, FindHintsRequest&& request,
                                const storage::RecordKey& key, runtime::Responder respond) {
  load_hints({key, request.targets_only, rpc.from, rpc.deadline,
              end_of_window_wait(world_.loop.now(), rpc.deadline), std::move(respond)});
}

void ReplicaService::load_hints(const HintRead& read) {
  auto found = [this, it = read](const Result<std::vector<storage::HintRow>>& rows) mutable {
    if (it.room > 0) window_.answered(it.peer, it.room);
    if (!rows) return it.respond(rows.error());
    Bytes answer = encode_find_hints_reply(found_hints(*rows, it.targets_only));
    if (it.room > 0 || window_.has_room(it.peer, answer.size()))
      return it.respond(std::move(answer));
    it.room = answer.size();
    window_.wait(it.peer, it.room, it.until, [this, it](bool has_room) {
      has_room ? load_hints(it) : it.respond(window_is_full());
    });
  };
  hints_.find(read.key, read.deadline, alive_.guard(std::move(found)));
}

void ReplicaService::inspect_copy(const runtime::RpcRequest&, InspectCopyRequest&&,
                                  const storage::RecordKey& key, runtime::Responder respond) {
  replica_.read(key, alive_.guard([respond = std::move(respond)](const Result<LocalCopy>& copy) {
    const auto reply = describe_copy(copy);
    if (!reply) return respond(reply.error());
    respond(encode_inspect_copy_reply(*reply));
  }));
}

void ReplicaService::note_forward(const runtime::RpcRequest& rpc, WriteRequest& write) const {
  // The reply has to be back before the asker's own deadline.
  const Duration left = rpc.deadline - world_.loop.now();
  write.deadline = rpc.deadline - std::min<Duration>(left / 8, 50ms);
  const auto view = world_.view();
  if (view->is_local(rpc.from)) return;
  write.from_dc = view->dc_of(rpc.from);
  write.deadline -= std::min(left / 8, kMaxWanRoundTrip);
}

void ReplicaService::lead(const runtime::RpcRequest& rpc, LeadRequest&& request,
                          const storage::RecordKey&, runtime::Responder respond) {
  if (request.serial.kind == SerialRequest::Kind::Commands ||
      request.serial.kind == SerialRequest::Kind::Crdt) {
    const auto effect = values::check(request.serial.commands);
    if (!effect) return respond(Error{ErrorCode::Unsupported, effect.error().message});
  }
  note_forward(rpc, request.serial.write);
  lead_(std::move(request.serial),
        alive_.guard([respond = std::move(respond)](const SerialReply& reply) {
          respond(encode_lead_reply(reply));
        }));
}

void ReplicaService::coordinate_put(const runtime::RpcRequest& rpc, CoordinatePutRequest&& request,
                                    const storage::RecordKey&, runtime::Responder respond) {
  WriteRequest write = request.take_write();
  note_forward(rpc, write);
  if (request.timeout_ms != 0)  // the frame's time is rounded down
    write.sent = rpc.latest_deadline - std::chrono::milliseconds(request.timeout_ms - 1);
  coordinate_(
      std::move(write), alive_.guard([respond = std::move(respond)](const WriteReply& reply) {
        const bool untouched =
            reply.outcome == Outcome::NotWritten && reply.error &&
            (reply.error->code == ErrorCode::WrongRing || reply.error->code == ErrorCode::NotReady);
        if (untouched) return respond(*reply.error);
        respond(encode_coordinate_put_reply(reply));
      }));
}

}  // namespace parley::replication
