// StreamCallbacks: those of a Connection that wraps another. Either may destroy the connection, and
// this object with it, while it runs.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::runtime {

class StreamCallbacks {
 public:
  void set(std::function<void(ByteView)> on_bytes, std::function<void(const Error&)> on_closed) {
    on_bytes_ = std::make_shared<const std::function<void(ByteView)>>(std::move(on_bytes));
    on_closed_ = std::move(on_closed);
  }

  // The caller must touch nothing of its connection afterwards.
  void deliver(ByteView bytes) const {
    if (const auto on_bytes = on_bytes_) (*on_bytes)(bytes);
  }
  void close(const Error& why) {
    if (const auto on_closed = std::exchange(on_closed_, nullptr)) on_closed(why);
  }

 private:
  std::shared_ptr<const std::function<void(ByteView)>> on_bytes_;
  std::function<void(const Error&)> on_closed_;
};

}  // namespace parley::runtime
