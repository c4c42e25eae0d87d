#pragma once

#include <kj/async.h>

#include <memory>

namespace parley::runtime {

// A callback as a promise: `begin` is given the callback. Whoever waits may be gone when it comes.
template <typename T, typename Begin>
kj::Promise<T> later(Begin begin) {
  auto pair = kj::newPromiseAndFulfiller<T>();
  auto fulfiller = std::make_shared<kj::Own<kj::PromiseFulfiller<T>>>(kj::mv(pair.fulfiller));
  begin([fulfiller](T value) { (*fulfiller)->fulfill(kj::mv(value)); });
  return kj::mv(pair.promise);
}

}  // namespace parley::runtime
