#include "repair/wan/wan_requests.h"

#include <utility>

namespace parley::repair {
namespace {

// A long listing leaves room for fetches.
constexpr std::size_t kMaxActiveWanRequests = 2;

}  // namespace

void WanRequests::add(const runtime::RpcRequest& request, runtime::Responder respond,
                      runtime::RpcHandler handler) {
  waiting_.push_back({request, Bytes(request.body), std::move(respond), std::move(handler)});
  start_next();
}

void WanRequests::start_next() {
  if (waiting_.empty() || active_ == kMaxActiveWanRequests) return;
  ++active_;
  throttle_.run(
      alive_.guard([this, next = std::move(waiting_.front())]() mutable { serve(next); }));
  waiting_.pop_front();
}

void WanRequests::serve(Waiting& next) {
  auto respond = alive_.guard([this, to = std::move(next.respond)](Result<Bytes> reply) {
    if (reply) throttle_.charge(reply->size());
    to(std::move(reply));
    --active_;
    start_next();
  });
  if (loop_.now() >= next.request.deadline)
    return respond(Error{ErrorCode::Expired, "repair.max_wan_rate left no time for it"});
  next.request.body = next.body;
  next.handler(next.request, respond);
}

}  // namespace parley::repair
