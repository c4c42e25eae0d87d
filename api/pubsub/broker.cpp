#include "api/pubsub/broker.h"

#include <algorithm>

#include "api/pubsub/peer_calls.h"
#include "base/codec.h"

namespace parley::api::pubsub {
namespace {

constexpr std::size_t kMaxBrokerQueueBytes = 64_MiB;

Error too_many_messages() {
  return {ErrorCode::Overloaded, "not published: too many messages are under way; try again", 50};
}

}  // namespace

Broker::Broker(runtime::Loop& loop, runtime::Rpc& rpc, std::function<membership::ViewPtr()> view,
               MetricRegistry& metrics, std::size_t client_bytes)
    : loop_(loop),
      max_queue_bytes_(std::min(kMaxBrokerQueueBytes, client_bytes / 8)),
      published_(metrics, "pubsub_published_total", "Messages published through this node."),
      subscriptions_(loop, metrics, 2 * max_queue_bytes_),
      subscriber_count_(loop, rpc, subscriptions_, max_queue_bytes_),
      forwarder_(loop, rpc, std::move(view), metrics, max_queue_bytes_),
      throttle_(loop),
      handlers_(rpc) {
  handlers_.serve_bytes(kPeerPublish.verb, kPeerPublish.admission,
                        std::bind_front(&Broker::receive, this));
}

void Broker::publish(Message&& message, Instant deadline,
                     std::function<void(Result<std::size_t>)> done) {
  if (const Status fits = check_size(message); !fits) return done(fits.error());
  if (throttled_bytes_ > max_queue_bytes_) return done(too_many_messages());
  const MessagePtr shared = std::make_shared<Message>(std::move(message));
  in_turn(shared->size(), deadline, [this, shared, done = std::move(done)](bool has_turn) mutable {
    if (!has_turn || !forwarder_.has_room(*shared)) return done(too_many_messages());
    published_.add();
    const auto tally = std::make_shared<Tally>();
    tally->done = [this, done = std::move(done)](std::size_t matches) mutable {
      loop_.post(alive_.guard([done = std::move(done), matches] { done(matches); }));
    };
    forwarder_.forward(shared, tally);
    tally->add(deliver(shared));
  });
}

void Broker::receive(const runtime::RpcRequest& request, const runtime::Responder& respond) {
  if (throttled_bytes_ > max_queue_bytes_) return respond(too_many_messages());
  const auto parcel = decode_parcel(request.body);
  if (!parcel) return respond(parcel.error());
  // A call that its sender has given up may arrive after the next one, on an older connection.
  auto& last = last_parcels_[request.from];
  if (parcel->generation == last.first && parcel->sequence <= last.second) {
    return respond(Error{ErrorCode::Refused, "later messages have arrived already"});
  }
  last = {parcel->generation, parcel->sequence};
  if (parcel->messages.empty()) return respond(Bytes());
  struct Answer {
    runtime::Responder respond;
    std::size_t left;  // 0 also after a refusal
    ByteWriter counts;
  };
  const auto answer =
      std::make_shared<Answer>(Answer{respond, parcel->messages.size(), ByteWriter()});
  for (const MessagePtr& message : parcel->messages) {
    in_turn(message->size(), request.deadline, [this, answer, message](bool has_turn) {
      if (answer->left == 0) return;
      answer->left = has_turn ? answer->left - 1 : 0;
      if (!has_turn) return answer->respond(too_many_messages());
      answer->counts.number(static_cast<std::uint32_t>(deliver(message)));
      if (answer->left == 0) answer->respond(answer->counts.take());
    });
  }
}

void Broker::in_turn(std::size_t bytes, Instant deadline, std::function<void(bool)> then) {
  throttled_bytes_ += bytes;
  const auto place = waiting_.emplace(waiting_.end(), loop_);
  place->then = std::move(then);
  const auto end = [this, place, bytes](bool has_turn) {
    throttled_bytes_ -= bytes;
    const auto go_on = std::move(place->then);
    waiting_.erase(place);
    go_on(has_turn);
  };
  place->deadline.at(deadline, [end] { end(false); });
  throttle_.run(place->turn, 0, [end] { end(true); });
}

std::size_t Broker::deliver(const MessagePtr& message) {
  const Subscriptions::Delivered delivered = subscriptions_.deliver(message);
  if (delivered.work > 0) throttle_.spend(delivered.work);
  return delivered.matches;
}

}  // namespace parley::api::pubsub
