// What a connection keeps from WATCH and MULTI until EXEC. Plain values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/kv/access.h"
#include "api/redis/redis_step.h"

namespace parley::api {

struct RedisWatch {
  unsigned database = 0;  // as in RedisCall
  Bytes key = {};
  Bytes tag = {};  // the reply of CHANGETAG
};

struct RedisTransaction {
  // These leave room for the condition of WATCH.
  static constexpr std::size_t kMaxCommands = 1000, kMaxBytes = 4_MiB;
  static_assert(kMaxCommands < values::kMaxCommands && kMaxBytes < values::kMaxCommandBytes);
  // On several keys there is room for a full batch, with a few commands for each key.
  static constexpr std::size_t kMaxBatchCommands = 20'000, kMaxBatchQueueBytes = 16_MiB;
  // A larger queue takes room from other clients, and so it has a timeout.
  static constexpr std::size_t kSmallBytes = 16_KiB;

  // Frees the queue. EXEC will give the first reason.
  void abort(std::string_view reason) {
    if (failure.empty()) *this = {.failure = std::string(reason)};
  }

  std::vector<RedisStep> steps = {};
  std::size_t commands = 0, bytes = 0;
  std::optional<Bytes> first_key = {};
  bool has_several_keys = false;
  bool writes = false, publishes = false;
  bool may_have_conditions = false;  // no command of Redis is one
  std::optional<Instant> large_since = {};
  kv::TicketPtr room = {};
  std::string failure = {};
};

}  // namespace parley::api
