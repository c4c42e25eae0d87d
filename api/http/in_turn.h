// Parsing and encoding take time by their size, so large pieces of such work take turns.
#pragma once

#include <kj/async.h>

#include <utility>

#include "api/kv/access.h"

namespace parley::api {

inline constexpr std::size_t kMaxUnthrottledBytes = 16_KiB;

// Gives what `work` returns, which is a T or a promise of one. If its turn has not come after
// serve.message_timeout, `refuse` makes the T from an error instead. The caller counts the `bytes`
// while they wait. Dropping the promise withdraws the work.
template <typename T, typename Work, typename Refuse>
kj::Promise<T> in_turn(kv::Access& access, std::size_t bytes, Work work, Refuse refuse) {
  if (bytes <= kMaxUnthrottledBytes) return work();
  auto pair = kj::newPromiseAndFulfiller<kj::Promise<T>>();
  auto& done = *pair.fulfiller;
  auto turn = kj::heap<runtime::Throttle::TicketPtr>();
  access.budget().coding.run(*turn, 0, [&done, work = std::move(work)]() mutable {
    done.fulfill(kj::evalNow([&]() -> kj::Promise<T> { return work(); }));
  });
  auto timer = kj::heap<runtime::Timer>(access.loop());
  timer->after(access.options().message_timeout(), [&access, &done, &ticket = *turn, refuse] {
    if (!is_waiting(ticket)) return;
    ticket.reset();
    done.fulfill(kj::Promise<T>(refuse(access.refuse(
        {ErrorCode::Overloaded, "other large requests and answers left it no time", 100}))));
  });
  return pair.promise.attach(kj::mv(timer), kj::mv(turn), kj::mv(pair.fulfiller));
}

}  // namespace parley::api
