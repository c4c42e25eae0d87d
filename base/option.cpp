#include "base/option.h"

#include <array>
#include <optional>
#include <span>

#include "base/parse_number.h"
#include "base/text.h"

namespace parley {
namespace {

struct Unit {
  std::string_view names;  // blanks between them
  std::int64_t size;
};
using Units = std::span<const Unit>;

constexpr std::int64_t kSecond = 1'000'000'000, kMinute = 60 * kSecond, kHour = 60 * kMinute,
                       kDay = 24 * kHour;
constexpr auto kTimes = std::to_array<Unit>(
    {{"ns nsec nsecs nanosecond nanoseconds", 1},
     {"us \u00b5s \u03bcs usec usecs microsecond microseconds", 1'000},  // the micro sign, and mu
     {"ms msec msecs millisecond milliseconds", 1'000'000},
     {"s sec secs second seconds", kSecond},
     {"m min mins minute minutes", kMinute},
     {"h hr hrs hour hours", kHour},
     {"d day days", kDay},
     {"w week weeks", 7 * kDay}});
// All of them powers of 1024, as PostgreSQL has it.
constexpr auto kSizes = std::to_array<Unit>({{"b byte bytes", 1},
                                             {"k ki kb kib", 1 << 10},
                                             {"m mi mb mib", 1 << 20},
                                             {"g gi gb gib", 1 << 30},
                                             {"t ti tb tib", std::int64_t{1} << 40}});
// Largest first: what a duration is written with.
constexpr auto kWritten = std::to_array<Unit>(
    {{"h", kHour}, {"m", kMinute}, {"s", kSecond}, {"ms", 1'000'000}, {"us", 1'000}, {"ns", 1}});

std::string quoted(std::string_view text) { return "'" + std::string(text) + "'"; }

// "1.5" times a unit, exactly; nullopt: not whole, too large, or no number.
std::optional<std::int64_t> product(std::string_view number, std::int64_t unit) {
  const auto point = number.find('.');
  std::string digits(number);
  std::int64_t parts = 1;  // of the unit, that a last digit stands for
  if (point != std::string_view::npos) {
    digits.erase(point, 1);
    if (point == 0 || point == digits.size() || digits.size() - point > 9) return std::nullopt;
    for (std::size_t i = point; i < digits.size(); ++i) parts *= 10;
  }
  const auto count = parse_number<std::uint64_t>(digits);
  std::int64_t value = 0;
  if (!count || __builtin_mul_overflow(*count, unit, &value) || value % parts != 0) {
    return std::nullopt;
  }
  return value / parts;
}

bool has_name(const Unit& unit, std::string_view name) {
  const std::string names = " " + std::string(unit.names) + " ";
  return names.find(" " + lower_case(name) + " ") != std::string::npos;
}

// Takes "10 s" off the front of "10 s 5ms", if its unit is smaller than `above`, which it becomes;
// nullopt: there is no number with such a unit.
std::optional<std::int64_t> take_amount(std::string_view& text, Units units, std::int64_t& above) {
  const auto number = text.substr(0, text.find_first_not_of("0123456789."));
  text = trimmed(text.substr(number.size()));
  const auto name = text.substr(0, text.find_first_of("0123456789. \t"));
  text = trimmed(text.substr(name.size()));
  for (const Unit& unit : units) {
    if (!has_name(unit, name) || unit.size >= above) continue;
    above = unit.size;
    return product(number, unit.size);
  }
  return std::nullopt;
}

Result<std::uint64_t> parse_value(std::string_view text, std::uint64_t, bool bytes) {
  if (const auto value = parse_number<std::uint64_t>(text)) return *value;
  if (!bytes) return invalid(quoted(text) + " is not a whole number");
  std::string_view rest = text;
  std::int64_t any = INT64_MAX;
  const auto value = take_amount(rest, kSizes, any);
  if (value && rest.empty()) return static_cast<std::uint64_t>(*value);
  return invalid(quoted(text) + " is not a number of bytes such as 65536, 512KiB or 1MiB");
}
Result<Duration> parse_value(std::string_view text, Duration, bool) { return parse_duration(text); }
Result<bool> parse_value(std::string_view text, bool, bool) { return parse_switch(text); }

std::string value_text(std::uint64_t v) { return std::to_string(v); }
std::string value_text(Duration v) { return duration_text(v); }
std::string value_text(bool v) { return v ? "true" : "false"; }

}  // namespace

Result<Duration> parse_duration(std::string_view text) {
  std::string_view rest = trimmed(text);
  if (rest == "0") return Duration{0};
  if (parse_number<std::uint64_t>(rest)) {
    return invalid(quoted(text) + " is not a duration: is " + std::string(rest) + "s or " +
                   std::string(rest) + "ms meant?");
  }
  if (rest.ends_with('M')) return invalid(quoted(text) + " is not a duration: a minute is m");
  Duration sum{0};
  std::int64_t last_unit = INT64_MAX;
  do {
    const auto part = take_amount(rest, kTimes, last_unit);
    if (!part || *part > INT64_MAX - sum.count()) {
      return invalid(quoted(text) + " is not a duration such as 250ms, 2s or 1h30m");
    }
    sum += Duration(*part);
  } while (!rest.empty());
  return sum;
}

std::string duration_text(Duration d) {
  for (const Unit& unit : kWritten) {
    if (d.count() == 0 || d.count() % unit.size != 0) continue;
    return std::to_string(d.count() / unit.size) + std::string(unit.names);
  }
  return "0s";
}

Result<bool> parse_switch(std::string_view text) {
  const std::string word = lower_case(trimmed(text));
  for (const auto* yes : {"true", "yes", "on", "1"}) {
    if (word == yes) return true;
  }
  for (const auto* no : {"false", "no", "off", "0"}) {
    if (word == no) return false;
  }
  return invalid(quoted(text) + " is neither true nor false");
}

OptionBase::OptionBase(OptionGroup& group, std::string name, std::string doc)
    : name_(std::move(name)), doc_(std::move(doc)) {
  group.options_.push_back(this);
}

template <typename T>
Status Option<T>::set(T value) {
  if (value < bounds_.least || value > bounds_.most) {
    return invalid(name() + " must be " + bounds_text() + ", not " + value_text(value));
  }
  value_ = value;
  return Done{};
}

template <typename T>
Status Option<T>::set_text(std::string_view text) {
  // Options that count bytes say so in their name, or else in their description.
  const bool bytes =
      name().find("bytes") != std::string::npos || doc().find("many bytes") != std::string::npos;
  const auto parsed = parse_value(trimmed(text), T{}, bytes);
  if (!parsed.ok()) return invalid(name() + ": " + parsed.error().message);
  return set(*parsed);
}

template <typename T>
std::string Option<T>::text() const {
  return value_text(value_);
}

template <typename T>
std::string Option<T>::bounds_text() const {
  return value_text(bounds_.least) + " to " + value_text(bounds_.most);
}

template class Option<Duration>;
template class Option<std::uint64_t>;
template class Option<bool>;

}  // namespace parley
