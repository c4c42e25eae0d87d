#include "api/pubsub/subscriber_count.h"

#include "api/pubsub/peer_calls.h"

namespace parley::api::pubsub {
namespace {

constexpr std::size_t kCountOverhead = 80, kCallOverhead = 512;  // bytes

Error too_many_queries() {
  return {ErrorCode::Overloaded, "too many subscriptions are being counted; try again", 50};
}

Error too_many_names() {
  return {ErrorCode::TooLarge, "the names of the channels exceed 4 MiB; ask for fewer at a time"};
}

Result<Counts> counts_of_peer(const Result<Bytes>& answer) {
  if (answer) return decode_counts(*answer);
  const ErrorCode code = answer.error().code;
  if (code == ErrorCode::TooLarge || code == ErrorCode::Overloaded) return answer.error();
  return Counts();
}

}  // namespace

SubscriberCount::SubscriberCount(runtime::Loop& loop, runtime::Rpc& rpc, Subscriptions& local,
                                 std::size_t max_bytes)
    : loop_(loop), rpc_(rpc), local_(local), free_bytes_(max_bytes), throttle_(loop) {
  handlers_.serve_bytes(kPeerSubscriptions.verb, kPeerSubscriptions.admission,
                        std::bind_front(&SubscriberCount::serve, this));
}

void SubscriberCount::count(const membership::View& view, const Query& query, Then done) {
  std::vector<const membership::NodeRecord*> peers;
  for (const membership::Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    if (!view.is_local(record.node)) continue;
    if (record.node != view.self && member.is_up()) peers.push_back(&record);
  }
  run(query, peers, std::move(done));
}

void SubscriberCount::serve(const runtime::RpcRequest& request, const runtime::Responder& respond) {
  const auto query = decode_query(request.body);
  if (!query) return respond(query.error());
  run(*query, {}, [respond](const Result<Counts>& counts) {
    if (!counts) return respond(counts.error());
    Bytes answer = encode_counts(*counts);
    if (answer.size() > kMaxMessageBytes) return respond(too_many_names());
    respond(std::move(answer));
  });
}

void SubscriberCount::run(const Query& query,
                          const std::vector<const membership::NodeRecord*>& peers, Then done) {
  const Bytes request = encode_query(query);
  if (request.size() > kMaxMessageBytes) return done(too_many_names());
  const auto round = rounds_.emplace(rounds_.end(), loop_);
  round->done = std::move(done);
  round->nodes_left += peers.size();
  if (!hold(*round, round->nodes_left * (request.size() + kCallOverhead) +
                        query.names.size() * kCountOverhead))
    return add(round, too_many_queries());
  for (const membership::NodeRecord* peer : peers) {
    round->calls.push_back(rpc_.call(
        peer->peer(), kPeerSubscriptions.verb, request,
        kPeerSubscriptions.options({peer->peer(), peer->node}),
        [this, round](const Result<Bytes>& answer) { add(round, counts_of_peer(answer)); }));
  }
  // A busy node has to refuse before its caller takes it for silent.
  round->timer.after(kPeerSubscriptions.max_timeout / 2,
                     [this, round] { add(round, too_many_queries()); });
  throttle_.run(round->turn, 0, [this, round, query] {
    round->timer.cancel();
    Subscriptions::Counted counted = local_.count(query);
    throttle_.spend(counted.work);
    add(round, std::move(counted.counts));
  });
}

bool SubscriberCount::hold(Round& round, std::size_t bytes) {
  if (bytes > free_bytes_) return false;
  free_bytes_ -= bytes;
  round.bytes += bytes;
  return true;
}

void SubscriberCount::add(Place round, Result<Counts> part) {
  if (part) {
    std::size_t bytes = 0;
    for (const auto& [name, count] : *part) {
      std::size_t& sum = round->counts[name];
      if (sum == 0) bytes += name.size() + kCountOverhead;
      sum += count;
    }
    const bool is_last = --round->nodes_left == 0;
    if (!is_last && hold(*round, bytes)) return;
    part = is_last ? Result<Counts>(std::move(round->counts)) : too_many_queries();
  }
  const Then done = std::move(round->done);
  free_bytes_ += round->bytes;
  rounds_.erase(round);
  done(std::move(part));
}

}  // namespace parley::api::pubsub
