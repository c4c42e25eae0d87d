// What the clients of serial keys do next, and the commands that say it.
#pragma once

#include "base/random.h"
#include "tests/sim/serial/key_history.h"

namespace parley::sim {

// What a key is used for, all through a run.
struct KeyUse {
  enum class Kind : std::uint8_t { Value, Lock, Sequence, Fence };
  Kind kind = Kind::Value;
  bool expires = false;
  bool has_weak_writes = false;  // plain ones below a majority
  bool has_callers_ids = false;  // which keep it from being purged for ten minutes
  bool is_hash = false;          // its number is the sum of three fields
  bool is_fenced = false;        // most commands carry a token

  static KeyUse draw(Random& random);
};

KeyOp::Kind draw_kind(const KeyUse& use, bool is_plain, Random& random);
KeyCall draw_call(KeyOp::Kind kind, const KeyUse& use, const KeyHistory& history, Instant now,
                  Random& random);

}  // namespace parley::sim
