// What the files with rows share: replies, arguments, and changes of a key's state.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "values/table.h"

namespace parley::values {

using Arguments = std::span<const Bytes>;
using Reply = Result<CommandReply>;
using Kind = CommandReply::Kind;

inline constexpr std::size_t kMany = std::numeric_limits<std::size_t>::max();
// What an argument or an item of a reply counts beyond its text: as bytes, and as work.
inline constexpr std::size_t kItemBytes = 32, kItemWork = 256;

std::vector<Row> key_rows();
std::vector<Row> string_rows();
std::vector<Row> hash_rows();
std::vector<Row> set_rows();
std::vector<Row> condition_rows();
std::vector<Row> crdt_rows();
std::vector<Row> lock_rows();
std::vector<Row> script_rows();

// Runs one command of a list or a script, within the limits of work and size.
Reply run_row(const Row& row, KeyState& state, Arguments arguments);

inline CommandReply nil_reply() { return {}; }
inline CommandReply ok_reply() { return {.kind = Kind::Status, .text = "OK"}; }
inline CommandReply integer_reply(std::int64_t n) { return {.kind = Kind::Integer, .integer = n}; }
inline CommandReply count_reply(std::size_t n) {
  return integer_reply(static_cast<std::int64_t>(n));
}
inline CommandReply error_reply(Bytes text) {
  return {.kind = Kind::Error, .text = std::move(text)};
}
CommandReply string_reply(std::optional<ByteView> text);  // nullopt: nil
Reply strings_reply(Kind kind, std::span<const ByteView> strings);
CommandReply syntax_error();
CommandReply not_an_integer();
CommandReply not_a_float();

Error too_much_work();
Error reply_too_large();
Error value_too_large(const KeyState& state);

// Whether the argument is this upper-case word, in any case.
bool is_word(ByteView argument, std::string_view word);
// With blanks for control characters, so that it fits into a reply of one line.
Bytes one_line(ByteView text);
// Numbers as Redis reads and writes them: "+1", "01" and " 1" are no integers.
std::optional<std::int64_t> parse_integer(ByteView text);
std::optional<std::uint64_t> parse_unsigned(ByteView text);
std::optional<long double> parse_float(KeyState& state, ByteView text);
// The sum, or an error reply if it is out of range.
CommandReply add_integers(std::int64_t a, std::int64_t b);
CommandReply add_floats(KeyState& state, long double a, long double b);

std::size_t live_values(const KeyState& state);
// An error reply if the key has siblings.
std::optional<CommandReply> conflict_of(const KeyState& state);
// The same, and also if it holds another type.
std::optional<CommandReply> mismatch_of(const KeyState& state, ValueType type);

// Keeps the expiry of a key that is there. A new key gets the default.
void store(KeyState& state, ValueType type, Bytes value);
// An expiry in the past deletes the key, here and in set_expiry().
void replace(KeyState& state, ValueType type, Bytes value, Expiry expiry);
void set_expiry(KeyState& state, Expiry expiry);
void erase(KeyState& state);
std::int64_t read_clock(KeyState& state);
std::uint64_t random_below(KeyState& state, std::uint64_t bound);

enum class TimeUnit : std::uint8_t { Seconds, Millis, UnixSeconds, UnixMillis };
constexpr bool is_in_seconds(TimeUnit unit) {
  return unit == TimeUnit::Seconds || unit == TimeUnit::UnixSeconds;
}
constexpr bool is_relative(TimeUnit unit) {
  return unit == TimeUnit::Seconds || unit == TimeUnit::Millis;
}
// EX, PX, EXAT or PXAT.
std::optional<TimeUnit> parse_time_unit(ByteView option);
// Milliseconds since 1970, at most kMaxExpiryTime. nullopt: they would overflow.
std::optional<WallTime> time_of(KeyState& state, std::int64_t number, TimeUnit unit);
CommandReply invalid_expire_time(std::string_view command);

}  // namespace parley::values
