// BodyStream: the body of an answer whose length is not known in advance.
#pragma once

#include <kj/async.h>

#include "base/bytes.h"

namespace parley::api {

class BodyStream {
 public:
  virtual ~BodyStream() = default;
  // Called when the connection has room for more. Empty: the body has ended. Destroy the promise
  // before the stream.
  virtual kj::Promise<Bytes> next() = 0;
};

}  // namespace parley::api
