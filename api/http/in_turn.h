// Parsing and encoding take time by their size, so large pieces of such work take turns.
#pragma once

#include <kj/async.h>

#include <utility>

#include "api/kv/access.h"

namespace parley::api {

inline constexpr std::size_t kMaxUnthrottledBytes = 16_KiB;

// Gives what `work` returns, which is a T or a promise of one. The caller counts the `bytes` while
// they wait, which also bounds the wait. Dropping the promise withdraws the work.
template <typename T, typename Work>
kj::Promise<T> in_turn(kv::Access& access, std::size_t bytes, Work work) {
  if (bytes <= kMaxUnthrottledBytes) return work();
  auto pair = kj::newPromiseAndFulfiller<kj::Promise<T>>();
  runtime::Throttle::TicketPtr turn;
  access.budget().coding.run(turn, 0, [&done = *pair.fulfiller, work = std::move(work)]() mutable {
    done.fulfill(kj::evalNow([&]() -> kj::Promise<T> { return work(); }));
  });
  return pair.promise.attach(std::move(turn), kj::mv(pair.fulfiller));
}

}  // namespace parley::api
