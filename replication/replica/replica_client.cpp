#include "replication/replica/replica_client.h"

#include <algorithm>

#include "membership/peer_calls.h"
#include "replication/peer_calls.h"
#include "replication/version/crdt_expiry.h"

namespace parley::replication {
namespace {

CopyOf copy_of(const ReplicaPlan& plan) { return {plan.keyspace, plan.key.key, plan.owner_ids()}; }

}  // namespace

ReplicaClient::ReplicaClient(const ReplicationWorld& world, Replica& replica, HintLog& hints,
                             LatencyBook& latencies, SlowOwners& slow_owners)
    : world_(world),
      replica_(replica),
      hints_(hints),
      latencies_(latencies),
      slow_owners_(slow_owners) {}

template <typename Call, typename Then>
void ReplicaClient::call(const NodeId& node, const Endpoint& peer, const Call& described,
                         // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved on
                         Bytes body, const ReplicaPlan& plan, Duration left, Then done) {
  const runtime::CallOptions options{std::max<Duration>(left, 1ms), described.channel,
                                     plan.ring_digest, node};
  const auto place = calls_.add();
  calls_[place] =
      world_.rpc.call(peer, described.verb, std::move(body), options,
                      alive_.guard([this, place, node, decode = described.reply.decode,
                                    done = std::move(done)](const Result<Bytes>& answer) {
                        const runtime::CallHandle handle = std::move(calls_[place]);
                        calls_.erase(place);
                        if (answer) return done(decode(*answer));
                        if (runtime::is_silent(answer.error()) && world_.call_failed)
                          world_.call_failed(node);
                        done(answer.error());
                      }));
}

template <typename Reply>
void ReplicaClient::note(const Callee& callee, LatencyBook::Question question, Instant sent,
                         const Result<Reply>& reply, std::size_t gets) {
  // A refusal tells nothing of how long the work takes, but silence does.
  if (!reply && reply.error().code != ErrorCode::NoAnswer) return;
  const Instant now = world_.loop.now();
  const NodeId& peer = callee.node;
  if (reply) {
    const ServiceTimes& times = reply->times;
    latencies_.asked(peer, question, {sent, now, times.received, times.answered});
    if (callee.is_remote && times.received >= Duration{} && times.answered >= times.received)
      slow_owners_.crossed(callee.dc, now - sent - (times.answered - times.received));
  }
  if (question == LatencyBook::Question::Write) return slow_owners_.wrote(peer, now - sent, now);
  for (std::size_t i = 0; i < gets; ++i) slow_owners_.read(peer, now - sent, now);
}

const Bytes& OutgoingCopy::body() {
  if (body_.empty()) {
    body_ = kStoreCopy.request.encode({copy_of(plan_), set_, durability_, onto_, is_urgent_});
  }
  return body_;
}

void ReplicaClient::store_copy(const PlannedOwner& to, OutgoingCopy& copy, Instant deadline,
                               std::function<void(Status)> done) {
  const ReplicaPlan& plan = copy.plan();
  if (to.self) {
    // A hand-over may have begun since the plan was made, and this disk have been copied already.
    const auto still_owned = [&world = world_, tag = plan.ring_digest, planned = copy_of(plan)] {
      const auto view = world.view();
      return view == nullptr ||
             same_owners(*view, planned.keyspace, planned.key, tag, planned.owners);
    };
    if (!still_owned()) {
      return world_.loop.post([done = std::move(done)] {
        done(Error{ErrorCode::WrongRing, "the owners of the key have changed"});
      });
    }
    auto merged = [done = std::move(done)](const Result<storage::Updated>& result) {
      done(ack_of(result));
    };
    if (copy.is_urgent()) {
      return replica_.merge_urgent(plan.key, copy.set(), copy.durability(), std::move(merged),
                                   still_owned);
    }
    return replica_.merge(plan.key, copy.set(), copy.durability(), std::move(merged), still_owned);
  }
  send_copy(to, copy, deadline,
            [done = std::move(done)](const auto& reply) { done(ack_of(reply)); });
}

void ReplicaClient::send_copy(const PlannedOwner& to, OutgoingCopy& copy, Instant deadline,
                              std::function<void(const Result<StoreCopyReply>&)> done,
                              runtime::Verb verb) {
  const ReplicaPlan& plan = copy.plan();
  const Instant sent = world_.loop.now();
  call(to.node, to.peer, verb == Verb::RelayCopy ? kRelayCopy : kStoreCopy, copy.body(), plan,
       deadline - sent,
       [this, done = std::move(done), node = Callee(to), sent,
        durability = copy.durability()](const Result<StoreCopyReply>& reply) {
         // Copies that wait for no disk would hide what those take that do.
         if (durability == storage::Durability::Fsync) {
           note(node, LatencyBook::Question::Write, sent, reply);
         }
         done(reply);
       });
}

void ReplicaClient::store_serial(const PlannedOwner& to, OutgoingCopy& copy, Instant deadline,
                                 std::function<void(Result<std::uint64_t>)> done) {
  const Instant sent = world_.loop.now();
  call(
      to.node, to.peer, kStoreCopy, copy.body(), copy.plan(), deadline - sent,
      [this, done = std::move(done), node = Callee(to), sent](const Result<StoreCopyReply>& reply) {
        note(node, LatencyBook::Question::Write, sent, reply);
        reply ? done(reply->digest) : done(reply.error());
      });
}

void ReplicaClient::ask_leader(const PlannedOwner& to, const ReplicaPlan& plan,
                               const SerialRequest& request,
                               std::function<void(Result<SerialReply>)> done) {
  call(to.node, to.peer, kLead, encode_lead_request(copy_of(plan), request), plan,
       request.write.deadline - world_.loop.now(), std::move(done));
}

Result<ReadAnswer> ReplicaClient::own_answer(Result<LocalCopy>&& copy, Instant asked) {
  if (!copy) return copy.error();
  const Instant now = world_.loop.now();
  latencies_.served(LatencyBook::Own::Read, now - asked, now);
  slow_owners_.read(SlowOwners::kHere, now - asked, now);
  return ReadAnswer::decoded(copy->digest, std::move(copy->set));
}

std::optional<Result<ReadAnswer>> ReplicaClient::known_copy(const ReplicaPlan& plan,
                                                            std::size_t max_bytes) {
  const Instant asked = world_.loop.now();
  auto copy = replica_.known(plan.key, max_bytes);
  if (!copy) return std::nullopt;
  return own_answer(std::move(*copy), asked);
}

void ReplicaClient::read_copy(const PlannedOwner& to, const ReplicaPlan& plan, std::uint64_t held,
                              Instant deadline, std::function<void(Result<ReadAnswer>)> done) {
  const Instant asked = world_.loop.now();
  if (to.self) {
    return replica_.read(
        plan.key, alive_.guard([this, done = std::move(done), asked](Result<LocalCopy>&& copy) {
          done(own_answer(std::move(copy), asked));
        }));
  }
  // Whoever asks all owners wants to hear of rot on any of their disks.
  const bool verify = plan.required == plan.owners.size();
  call(to.node, to.peer, kReadCopy, kReadCopy.request.encode({copy_of(plan), held, verify}), plan,
       deadline - asked,
       [this, done = std::move(done), key = plan.key.key, node = Callee(to), held,
        asked](Result<ReadCopyReply>&& reply) {
         note(node, LatencyBook::Question::Read, asked, reply);
         if (!reply) return done(reply.error());
         if (!reply->is_held) return done(ReadAnswer::received(key, std::move(reply->set)));
         if (held == 0) return done(invalid("it left out a set that the read does not have"));
         done(ReadAnswer::held(held));
       });
}

void ReplicaClient::confirm_copies(const PlannedOwner& to, const ReplicaPlan& plan,
                                   const ConfirmRequest& request, Instant deadline,
                                   std::function<void(const Result<ConfirmReply>&)> done) {
  const Instant asked = world_.loop.now();
  const std::size_t gets = request.copies.size();
  further_gets_ += gets - 1;
  call(to.node, to.peer, kConfirmCopies, kConfirmCopies.request.encode(request), plan,
       deadline - asked,
       [this, done = std::move(done), node = Callee(to), gets,
        asked](const Result<ConfirmReply>& reply) {
         further_gets_ -= gets - 1;
         // A replica denies at once what it would have to read, which tells nothing of its disk.
         const std::size_t served =
             reply ? static_cast<std::size_t>(std::ranges::count(reply->is_same, true)) : gets;
         note(node, LatencyBook::Question::Read, asked, reply, served);
         if (reply && reply->is_same.size() != gets)
           return done(invalid("it answered for another number of keys"));
         done(reply);
       });
}

void ReplicaClient::inspect_copy(const PlannedOwner& to, const ReplicaPlan& plan, Instant deadline,
                                 std::function<void(Result<InspectCopyReply>)> done) {
  if (to.self) {
    return replica_.read(plan.key, [done = std::move(done)](const Result<LocalCopy>& copy) {
      done(describe_copy(copy));
    });
  }
  call(to.node, to.peer, kInspectCopy, kInspectCopy.request.encode({copy_of(plan)}), plan,
       deadline - world_.loop.now(), std::move(done));
}

void ReplicaClient::store_hint(const LiveNode& to, const ReplicaPlan& plan, const NodeId& target,
                               const Bytes& set, bool sole, Instant deadline,
                               std::function<void(Status)> done) {
  StoreHintRequest request{{plan.keyspace, plan.key.key, {}}, set, target, sole};
  call(to.node, to.peer, kStoreHint, kStoreHint.request.encode(request), plan,
       deadline - world_.loop.now(), std::move(done));
}

void ReplicaClient::find_hints(const LiveNode& to, bool here, const ReplicaPlan& plan,
                               bool targets_only, Instant deadline,
                               std::function<void(Result<FindHintsReply>)> done) {
  if (here) {
    return hints_.find(plan.key, deadline,
                       [done, targets_only](Result<std::vector<storage::HintRow>> rows) {
                         if (!rows) return done(rows.error());
                         done(found_hints(*rows, targets_only));
                       });
  }
  FindHintsRequest request{{plan.keyspace, plan.key.key, {}}, targets_only};
  call(to.node, to.peer, kFindHints, kFindHints.request.encode(request), plan,
       deadline - world_.loop.now(), std::move(done));
}

void ReplicaClient::compare_clocks(const PlannedOwner& to, const ReplicaPlan& plan,
                                   Instant deadline, std::function<void(Status)> done) {
  call(to.node, to.peer, membership::kClock, {}, plan, deadline - world_.loop.now(),
       std::move(done));
}

void ReplicaClient::coordinate_put(const PlannedOwner& to, const ReplicaPlan& plan,
                                   const WriteRequest& request, Instant deadline,
                                   std::function<void(Result<WriteReply>)> done) {
  auto message = CoordinatePutRequest::of(copy_of(plan), request);
  if (request.sent) {
    message.timeout_ms = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(to_millis(deadline - *request.sent), 0, UINT32_MAX));
  }
  // A write that needs all owners is as slow as the slowest, whoever mints it. One that
  // crosses the WAN is as slow as that.
  const bool tells = request.durability == storage::Durability::Fsync &&
                     plan.required < plan.up_count() && !plan.crosses_wan();
  call(to.node, to.peer, kCoordinatePut, kCoordinatePut.request.encode(message), plan,
       deadline - world_.loop.now(),
       [this, done = std::move(done), node = to.node, sent = world_.loop.now(), tells,
        owns = plan.self.has_value()](Result<WriteReply> reply) {
         const Instant now = world_.loop.now();
         // The time of a write includes that of its origin's copies. It counts only for an owner
         // that forwards its writes, since that hears nothing else of the others.
         const bool waited = reply ? owns && reply->outcome == Outcome::Ok
                                   : reply.error().code == ErrorCode::NoAnswer;
         if (tells && waited) slow_owners_.wrote(node, now - sent, now);
         done(std::move(reply));
       });
}

Result<InspectCopyReply> describe_copy(const Result<LocalCopy>& copy) {
  InspectCopyReply reply;
  if (!copy) {
    if (copy.error().code != ErrorCode::Damaged) return copy.error();
    reply.damaged = true;
    return reply;
  }
  const VersionSet& set = copy->set;
  reply.holds_record = !set.empty();
  reply.digest = copy->digest;
  reply.is_serial = set.serial() != nullptr;
  reply.expires = first_expiry(set);
  const auto join = [](std::string& text, const std::string& more) {
    if (!text.empty()) text += ",";
    text += more;
  };
  const auto visible = set.visible();
  const auto value = std::ranges::find_if(
      visible, [](const Sibling& one) { return !one.tombstone && !is_swept(one); });
  if (value != visible.end()) reply.type = value->type();
  for (const Sibling& sibling : visible) join(reply.version, to_text(sibling.dot));
  for (const auto& [actor, counter] : set.context().entries()) {
    join(reply.context, to_text(Dot{actor, counter}));
  }
  reply.tombstone = !visible.empty() && value == visible.end();
  return reply;
}

FindHintsReply found_hints(const std::vector<storage::HintRow>& rows, bool targets_only) {
  FindHintsReply reply;
  VersionSet merged;
  std::optional<std::size_t> first;
  for (const storage::HintRow& row : rows) {
    reply.hints.push_back({row.key.target, {}});
    if (targets_only || row.damaged) continue;
    const auto set = VersionSet::decode(row.value);
    if (!set) continue;
    merged.merge(*set);
    if (!first) first = reply.hints.size() - 1;
  }
  if (first) reply.hints[*first].set = merged.encode();
  return reply;
}

}  // namespace parley::replication
