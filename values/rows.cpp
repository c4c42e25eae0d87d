#include "values/rows.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "base/hash.h"

namespace parley::values {
namespace {

constexpr std::size_t kMaxFloatBytes = 5_KiB;  // the largest long double has 4,933 digits
constexpr std::size_t kFloatDigitWork = 256;

template <typename Number>
std::optional<Number> parse_decimal(ByteView text) {
  Number number = 0;
  if (text.size() > 20) return std::nullopt;
  std::from_chars(text.data(), text.data() + text.size(), number);
  if (std::to_string(number) != text) return std::nullopt;
  return number;
}

}  // namespace

CommandReply string_reply(std::optional<ByteView> text) {
  if (!text) return nil_reply();
  return {.kind = Kind::String, .text = Bytes(*text)};
}

Reply strings_reply(Kind kind, std::span<const ByteView> strings) {
  std::size_t bytes = 0;
  for (const ByteView text : strings) bytes += kItemBytes + text.size();
  if (bytes > kMaxReplyBytes) return reply_too_large();
  CommandReply reply{.kind = kind};
  reply.items.reserve(strings.size());
  for (const ByteView text : strings) reply.items.push_back(string_reply(text));
  return reply;
}

CommandReply syntax_error() { return error_reply("ERR syntax error"); }
CommandReply not_an_integer() { return error_reply("ERR value is not an integer or out of range"); }
CommandReply not_a_float() { return error_reply("ERR value is not a valid float"); }

Error too_much_work() {
  return {ErrorCode::TooLarge,
          "the commands or the script exceeded the budget of work for one step; "
          "do less at once, or keep the value smaller"};
}

Error reply_too_large() {
  return {ErrorCode::TooLarge, "the replies would exceed " +
                                   std::to_string(kMaxReplyBytes / 1_MiB) +
                                   " MiB; ask for less at once"};
}

Error value_too_large(const KeyState& state) {
  return {ErrorCode::TooLarge, "the value would exceed the limit of " +
                                   std::to_string(state.max_value_bytes) +
                                   " bytes; spread the data over several keys"};
}

bool is_word(ByteView argument, std::string_view word) {
  return std::ranges::equal(argument, word, [](char typed, char upper) {
    return (typed >= 'a' && typed <= 'z' ? typed - 'a' + 'A' : typed) == upper;
  });
}

Bytes one_line(ByteView text) {
  Bytes line(text);
  std::ranges::replace_if(
      line, [](unsigned char c) { return c < ' '; }, ' ');
  return line;
}

std::optional<std::int64_t> parse_integer(ByteView text) {
  return parse_decimal<std::int64_t>(text);
}

std::optional<std::uint64_t> parse_unsigned(ByteView text) {
  return parse_decimal<std::uint64_t>(text);
}

std::optional<long double> parse_float(KeyState& state, ByteView text) {
  if (text.empty() || text.size() >= kMaxFloatBytes) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  state.work += text.size() * kFloatDigitWork;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(terminated.c_str(), &end);
  if (end != terminated.c_str() + terminated.size() || std::isnan(number)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(number) || number == 0)) return std::nullopt;
  return number;
}

CommandReply add_integers(std::int64_t a, std::int64_t b) {
  std::int64_t sum = 0;
  if (!__builtin_add_overflow(a, b, &sum)) return integer_reply(sum);
  return error_reply("ERR increment or decrement would overflow");
}

CommandReply add_floats(KeyState& state, long double a, long double b) {
  if (!std::isfinite(a + b)) return error_reply("ERR increment would produce NaN or Infinity");
  std::array<char, kMaxFloatBytes> buffer{};
  std::snprintf(buffer.data(), buffer.size(), "%.17Lf", a + b);
  ByteView text = buffer.data();
  state.work += text.size() * kFloatDigitWork;
  while (text.ends_with('0')) text.remove_suffix(1);
  if (text.ends_with('.')) text.remove_suffix(1);
  return string_reply(text == "-0" ? "0" : text);
}

std::size_t live_values(const KeyState& state) {
  if (!state.value) return 0;
  if (state.change == KeyState::Change::Value) return 1;
  return std::max<std::size_t>(state.versions.size(), 1);
}

std::optional<CommandReply> conflict_of(const KeyState& state) {
  if (live_values(state) <= 1) return std::nullopt;
  return error_reply("CONFLICT siblings=" + std::to_string(live_values(state)) +
                     " written=no: read them, and write one value with their context");
}

std::optional<CommandReply> mismatch_of(const KeyState& state, ValueType type) {
  if (live_values(state) != 1 || state.type == type) return conflict_of(state);
  return error_reply("WRONGTYPE Operation against a key holding the wrong kind of value");
}

void store(KeyState& state, ValueType type, Bytes value) {
  if (!state.value) return replace(state, type, std::move(value), state.default_expiry);
  state.work += value.size();
  state.value = std::move(value);
  state.type = type;
  state.change = KeyState::Change::Value;
}

void replace(KeyState& state, ValueType type, Bytes value, Expiry expiry) {
  state.value.emplace();
  store(state, type, std::move(value));
  set_expiry(state, expiry);
}

void set_expiry(KeyState& state, Expiry expiry) {
  state.change = std::max(state.change, KeyState::Change::Expiry);
  state.expires = {};
  if (expiry.is_never()) return;
  const std::int64_t now = read_clock(state);
  state.expires.millis = expiry.millis + (expiry.kind == Expiry::Kind::After ? now : 0);
  if (state.expires.millis <= now) erase(state);
}

void erase(KeyState& state) {
  if (!state.value) return;
  state.value.reset();
  state.type = ValueType::String;
  state.expires = {};
  state.change = KeyState::Change::Value;
}

std::int64_t read_clock(KeyState& state) {
  state.used_clock = true;
  return state.now.millis;
}

std::uint64_t random_below(KeyState& state, std::uint64_t bound) {
  state.seed = hash64("the next random number", state.seed);
  return state.seed % bound;
}

std::optional<TimeUnit> parse_time_unit(ByteView option) {
  if (is_word(option, "EX")) return TimeUnit::Seconds;
  if (is_word(option, "PX")) return TimeUnit::Millis;
  if (is_word(option, "EXAT")) return TimeUnit::UnixSeconds;
  if (is_word(option, "PXAT")) return TimeUnit::UnixMillis;
  return std::nullopt;
}

std::optional<WallTime> time_of(KeyState& state, std::int64_t number, TimeUnit unit) {
  std::int64_t millis = 0;
  if (__builtin_mul_overflow(number, is_in_seconds(unit) ? 1000 : 1, &millis) ||
      __builtin_add_overflow(millis, is_relative(unit) ? read_clock(state) : 0, &millis)) {
    return std::nullopt;
  }
  return std::min(WallTime{millis}, kMaxExpiryTime);
}

CommandReply invalid_expire_time(std::string_view command) {
  return error_reply("ERR invalid expire time in '" + std::string(command) + "' command");
}

}  // namespace parley::values
