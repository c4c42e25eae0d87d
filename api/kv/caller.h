// Caller: who sends a request. It is one connection, or with HTTP one request.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "api/auth/authenticator.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/requests.h"

namespace parley::api::kv {

// It outlives its connection while calls end.
struct Caller : replication::Origin, std::enable_shared_from_this<Caller> {
  auth::Login login;
  // Set for a connection beyond the limit of its listener: why it gets no keys or values now.
  std::function<std::optional<Error>()> refusal;
  bool has_left = false;             // so a request of several steps takes no further one
  Instant arrived = Instant::max();  // since then its present request may have waited

  // What CallGate counts for it.
  std::size_t calls = 0;
  std::size_t unread = 0;      // bytes of answers that wait in the stream
  std::size_t on_the_way = 0;  // and of those that are not there yet
  std::size_t recent = 0;      // of the latter, those that came since `counted_since`
  Instant counted_since{}, last_answer{};
};
using CallerPtr = std::shared_ptr<Caller>;

}  // namespace parley::api::kv
