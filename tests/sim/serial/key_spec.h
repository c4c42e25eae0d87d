// What one key would do if there were a single copy of it: the sequential specification that
// histories are held against. It shares no code with values/. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/units.h"

namespace parley::sim {

// Times are the wall clock's milliseconds.
inline constexpr std::int64_t kNeverExpires = INT64_MAX / 2;

// The versions of a key are numbered from 1. 0: nobody has been told of it yet.
using VersionNumber = std::size_t;

// All values are numbers, so that each can be incremented.
struct SpecValue {
  std::int64_t number = 0;
  VersionNumber version = 0;
  std::int64_t expires = kNeverExpires;
  auto operator<=>(const SpecValue&) const = default;
};

struct SpecState {
  std::vector<SpecValue> values;  // sorted; with expired ones, which another clock may still show
  std::int64_t last_token = 0;    // or id; the highest that somebody was told
  std::int64_t fence = 0;
  struct Lease {
    std::int64_t holder = 0, token = 0;  // 0: nobody; not told yet
    std::int64_t min_end = 0, max_end = 0;
    auto operator<=>(const Lease&) const = default;
  } lease;
  auto operator<=>(const SpecState&) const = default;
};

// One thing that was done to a key, and what its caller was told.
struct KeyOp {
  enum class Kind : std::uint8_t {
    Read,
    Put,      // these four are plain
    Replace,  // a put that replaces all values, but perhaps not those of `versions`
    Delete,
    Touch,
    TouchVersion,  // the second half of a plain touch that no leader ran
    PutIfAbsent,
    PutIfVersion,
    DeleteIfVersion,
    Increment,
    GetDelete,
    Clear,  // DELETE
    Fence,  // nothing but that
    Unfence,
    Lock,
    Renew,
    Unlock,
    Ids,
  };
  enum class Answer : std::uint8_t { None, Ok, ConditionFailed, Conflict };

  Kind kind = Kind::Read;
  std::int64_t argument = 0;              // a value, an amount, a holder or a token
  std::int64_t expires = kNeverExpires;   // of a lease: its length
  std::set<VersionNumber> versions = {};  // of a condition, or what a context covers
  std::int64_t fence = 0;                 // the token that guards it; 0: none

  // Without an answer it takes effect at any time after its beginning, or never.
  Answer answer = Answer::None;
  std::optional<std::int64_t> result = {};           // of a touch: 1 if it found a value
  VersionNumber version = 0;                         // of the value that it wrote
  std::optional<std::vector<SpecValue>> shown = {};  // by a read

  Instant begun = {}, ended = {};
  std::int64_t min_clock = 0, max_clock = 0;  // what a node may have taken the time for

  // What holds for writes that no leader has ordered (key_history.h).
  bool may_lose = false;
  bool is_forgotten_retry = false;
  bool may_spare_all = false;             // of a Replace
  std::set<std::int64_t> unsettled = {};  // a read may show or lack these values

  std::size_t call = 0;  // for the story
};

// The states that `op` may leave. Empty: it cannot have had its answer in this state.
std::vector<SpecState> next_states(const SpecState& state, const KeyOp& op, bool last_writer_wins);

}  // namespace parley::sim
