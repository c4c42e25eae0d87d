#include "api/pubsub/broker.h"

#include <algorithm>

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
      rpc_(rpc),
      max_queue_bytes_(std::min(kMaxBrokerQueueBytes, client_bytes / 8)),
      published_(metrics, "pubsub_published_total", "Messages published through this node."),
      subscriptions_(loop, metrics, 2 * max_queue_bytes_),
      forwarder_(loop, rpc, std::move(view), metrics, max_queue_bytes_),
      throttle_(loop) {
  rpc_.serve(runtime::Verb::PeerPublish, runtime::Admission::Members,
             [this](const runtime::RpcRequest& request, const runtime::Responder& respond) {
               receive(request, respond);
             });
}

Broker::~Broker() { rpc_.serve(runtime::Verb::PeerPublish, runtime::Admission::Members, nullptr); }

void Broker::publish(Message&& message, std::function<void(Result<std::size_t>)> done) {
  if (const Status fits = check_size(message); !fits) return done(fits.error());
  if (throttled_bytes_ > max_queue_bytes_ || !forwarder_.has_room(message)) {
    return done(too_many_messages());
  }
  published_.add();
  const auto tally = std::make_shared<Tally>();
  tally->done = [this, done = std::move(done)](std::size_t matches) mutable {
    loop_.post(alive_.guard([done = std::move(done), matches] { done(matches); }));
  };
  MessagePtr shared = std::make_shared<Message>(std::move(message));
  forwarder_.forward(shared, tally);
  deliver(std::move(shared), [tally](std::size_t matches) { tally->add(matches); });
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
  const auto counts = std::make_shared<ByteWriter>();
  for (const MessagePtr& message : parcel->messages) {
    deliver(message,
            [counts](std::size_t matches) { counts->number(static_cast<std::uint32_t>(matches)); });
  }
  throttle_.run([counts, respond] { respond(counts->take()); });
}

void Broker::deliver(MessagePtr message, std::function<void(std::size_t)> done) {
  throttled_bytes_ += message->size();
  throttle_.run([this, message = std::move(message), done = std::move(done)] {
    throttled_bytes_ -= message->size();
    const Subscriptions::Delivered delivered = subscriptions_.deliver(message);
    if (delivered.work > 0) throttle_.spend(delivered.work);
    done(delivered.matches);
  });
}

}  // namespace parley::api::pubsub
