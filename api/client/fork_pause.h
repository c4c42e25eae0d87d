// ForkPause: pauses a client's loop between two tasks while the process forks, so that the child
// inherits no lock of OpenSSL or another library from it.
#pragma once

#include "runtime/loop.h"

namespace parley::client {

class ForkPause {
 public:
  explicit ForkPause(runtime::Loop& loop);
  ~ForkPause();
  ForkPause(const ForkPause&) = delete;
  ForkPause& operator=(const ForkPause&) = delete;

 private:
  runtime::Loop& loop_;
};

}  // namespace parley::client
