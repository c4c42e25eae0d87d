#include "tools/cli/backup/rising_numbers.h"

#include <charconv>

#include "api/schema/commands.h"
#include "base/collection.h"
#include "values/key_state.h"

namespace parley::cli::backup {
namespace {

// Tokens and ids are at least the clock's milliseconds times 2^16, which passed this in 2004.
constexpr std::uint64_t kMinGivenNumber = std::uint64_t{1} << 56;

// They compare text, since Lua would round the numbers.
constexpr const char* kRaiseSequence = R"(
local last, saved = redis.call('GET', KEYS[1]) or '', ARGV[1]
if #last > #saved or (#last == #saved and last >= saved) then return 0 end
redis.call('SET', KEYS[1], saved, 'KEEPTTL')
return 1)";
// A lease keeps others out until its end, but its lower token can no longer renew it. A holder that
// asks again gets the stored token, so that must be one which nobody has had.
constexpr const char* kRaiseLock = R"(
local last, saved = redis.call('HGET', KEYS[1], 'token'), ARGV[1]
if not last or #last > #saved or (#last == #saved and last >= saved) then return 0 end
redis.call('HSET', KEYS[1], 'token', ARGV[2])
return 1)";

// 0: it is no token or id.
std::uint64_t given_number(ByteView text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_one =
      number >= kMinGivenNumber && number < values::kMaxToken && std::to_string(number) == text;
  return is_one ? number : 0;
}

std::uint64_t last_given(const Bytes& key, ValueType type, ByteView value) {
  if (type == ValueType::String && key.starts_with(client::sequence_key("")))
    return given_number(value);
  if (type != ValueType::Hash || !key.starts_with(client::lock_key(""))) return 0;
  const auto fields = decode_collection(type, value);
  for (std::size_t i = 0; fields && i + 1 < fields->size(); i += 2) {
    if ((*fields)[i] == "token") return given_number((*fields)[i + 1]);
  }
  return 0;
}

}  // namespace

std::optional<Command> raise_command(const Row& row, const client::ReadResult& there) {
  if (row.values.size() != 1 || there.values.size() != 1) return std::nullopt;
  const client::Value& live = there.values.front();
  const std::uint64_t saved = last_given(row.key, row.type_of(0), row.values.front());
  if (saved == 0 || live.value == row.values.front() ||
      last_given(row.key, live.type, live.value) == 0)
    return std::nullopt;
  if (live.type == ValueType::String) return Command{"EVAL", kRaiseSequence, std::to_string(saved)};
  return Command{"EVAL", kRaiseLock, std::to_string(saved), std::to_string(saved + 1)};
}

bool would_raise(const Row& row, const client::ReadResult& there) {
  const client::Value& live = there.values.front();
  return last_given(row.key, live.type, live.value) <
         last_given(row.key, row.type_of(0), row.values.front());
}

}  // namespace parley::cli::backup
