// Locks and sequences of ids: the commands that give out numbers which only rise.
#include <algorithm>

#include "base/collection.h"
#include "base/text.h"
#include "values/entries.h"
#include "values/limits.h"

namespace parley::values {
namespace {

constexpr std::chrono::days kLockRetention{7};  // so that backups carry the token
constexpr std::size_t kMaxHolderBytes = 256;

// The first of `count` new numbers above `last`.
Result<std::uint64_t> take_numbers(KeyState& state, std::uint64_t last, std::uint64_t count) {
  // An earlier command of the list may have given out `token`, and another deleted the value.
  const bool may_be_given = state.change == KeyState::Change::Value;
  const std::uint64_t first = std::max(last + 1, state.token + (may_be_given ? 1 : 0));
  if (last >= kMaxToken || first + count > kMaxToken) {
    return Error{ErrorCode::TooLarge,
                 "the numbers of this key have reached 2^62; use another name"};
  }
  state.token = first + count - 1;
  return first;
}

struct StoredLock {
  Bytes holder = {};
  std::uint64_t token = 0;
  std::int64_t until = 0;  // 0 after a release, so that no clock can bring the lease back
};

// Gives an error reply if the key holds anything but a lock.
std::optional<CommandReply> read_lock(KeyState& state, StoredLock& lock) {
  if (auto mismatch = mismatch_of(state, ValueType::Hash)) return mismatch;
  if (!state.value) return std::nullopt;
  const auto holder = find_entry(state, "holder");
  const auto token = parse_unsigned(find_entry(state, "token").value_or(""));
  const auto until = parse_integer(find_entry(state, "until").value_or(""));
  if (!holder || holder->size() > kMaxHolderBytes || !token || *token >= kMaxToken || !until) {
    return error_reply("WRONGTYPE the key holds a hash that is not a lock");
  }
  lock = {Bytes(*holder), *token, *until};
  return std::nullopt;
}

void write_lock(KeyState& state, const StoredLock& lock) {
  const Bytes token = std::to_string(lock.token), until = std::to_string(lock.until);
  const WallTime expires{std::max(lock.until, read_clock(state)) + to_millis(kLockRetention)};
  replace(
      state, ValueType::Hash,
      encode_collection(ValueType::Hash, {"holder", lock.holder, "token", token, "until", until}),
      Expiry::at(expires));
}

Result<std::int64_t> end_of_lease(KeyState& state, ByteView ttl) {
  const std::int64_t millis = parse_integer(ttl).value_or(0);
  if (millis > 0 && millis <= to_millis(kMaxTtl)) return read_clock(state) + millis;
  return invalid("the TTL of a lock must be from 1ms to " + std::to_string(kMaxTtl.count()) + "d");
}

std::string who_holds(const KeyState& state, const StoredLock& lock) {
  if (lock.until <= state.now.millis) return "the lock is free";
  return "the lock is held by " + key_text(lock.holder) + " for another " +
         std::to_string(lock.until - state.now.millis) + " ms";
}

Reply run_lock(KeyState& state, Arguments arguments) {
  const Bytes& holder = arguments[0];
  if (holder.empty() || holder.size() > kMaxHolderBytes) {
    return invalid("the holder of a lock needs a name of 1 to " + std::to_string(kMaxHolderBytes) +
                   " bytes");
  }
  const auto until = end_of_lease(state, arguments[1]);
  if (!until) return until.error();
  StoredLock lock;
  if (auto wrong = read_lock(state, lock)) return *wrong;
  if (lock.until <= read_clock(state)) {
    const auto token = take_numbers(state, lock.token, 1);
    if (!token) return token.error();
    lock.token = *token;
  } else if (lock.holder != holder) {
    return Error{ErrorCode::ConditionFailed, who_holds(state, lock)};
  }
  write_lock(state, {holder, lock.token, std::max(lock.until, *until)});
  return count_reply(lock.token);
}

Reply change_lease(KeyState& state, const Bytes& token, std::int64_t until) {
  if (!parse_unsigned(token)) return invalid("the token must be the number that the lock gave");
  StoredLock lock;
  if (auto wrong = read_lock(state, lock)) return *wrong;
  if (token != std::to_string(lock.token) || lock.until <= read_clock(state)) {
    return Error{ErrorCode::ConditionFailed,
                 "the token " + token + " has no lease: " + who_holds(state, lock)};
  }
  // A delayed request with a short TTL must not cut a lease that has been granted since.
  lock.until = std::max(lock.until, until);
  write_lock(state, until == 0 ? StoredLock{.token = lock.token} : lock);
  return ok_reply();
}

Reply run_renew(KeyState& state, Arguments arguments) {
  const auto until = end_of_lease(state, arguments[1]);
  if (!until) return until.error();
  return change_lease(state, arguments[0], *until);
}

Reply run_unlock(KeyState& state, Arguments arguments) {
  return change_lease(state, arguments[0], 0);
}

Reply run_ids(KeyState& state, Arguments arguments) {
  const std::uint64_t count = parse_unsigned(arguments[0]).value_or(0);
  if (count == 0 || count > kMaxIdsAtOnce) {
    return invalid("the number of ids must be from 1 to " + std::to_string(kMaxIdsAtOnce));
  }
  if (auto mismatch = mismatch_of(state, ValueType::String)) return *mismatch;
  const auto last = parse_unsigned(state.value ? *state.value : ByteView("0"));
  if (!last) return error_reply("WRONGTYPE the key holds a string that is not an id");
  const auto first = take_numbers(state, *last, count);
  if (!first) return first.error();
  replace(state, ValueType::String, std::to_string(state.token), Expiry::never());
  return count_reply(*first);
}

}  // namespace

std::vector<Row> lock_rows() {
  using enum Effect;
  return {
      {"LOCK", 2, 2, Writes, "lock", "HOLDER TTL-MS",
       "Takes a lock and returns its fencing token, or fails if another holder has it.", run_lock},
      {"RENEW", 2, 2, Writes, "lock", "TOKEN TTL-MS",
       "Extends the lease, or fails if this token does not hold the lock.", run_renew},
      {"UNLOCK", 1, 1, Removes, "lock", "TOKEN",
       "Releases a lock, or fails if this token does not hold it.", run_unlock},
      {"IDS", 1, 1, Writes, "id", "COUNT",
       "Reserves consecutive unique ids, and returns the first.", run_ids},
  };
}

}  // namespace parley::values
