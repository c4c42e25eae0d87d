#include "base/expiry.h"

#include <fmt/chrono.h>

#include "base/option.h"
#include "base/rfc3339.h"
#include "base/text.h"

namespace parley {
namespace {

Error ttl_out_of_range() {
  return invalid("a TTL must be from 1ms to " + std::to_string(kMaxTtl.count()) +
                 "d; to remove a value now, delete it");
}

Result<Expiry> checked_expiry(const Expiry& expiry) {
  if (const Status valid = check_expiry(expiry); !valid) return valid.error();
  return expiry;
}

}  // namespace

Status check_expiry(const Expiry& expiry) {
  switch (expiry.kind) {
    case Expiry::Kind::Never: return Done{};
    case Expiry::Kind::After:
      if (expiry.millis > 0 && expiry.millis <= to_millis(kMaxTtl)) return Done{};
      return ttl_out_of_range();
    case Expiry::Kind::At:
      if (expiry.millis > 0 && expiry.millis <= kMaxExpiryTime.millis) return Done{};
      return invalid("an expiry time must be after the start of 1970 and before the year 10000");
  }
  return invalid("this version of Parley does not know that kind of expiry");
}

Result<Expiry> parse_ttl(std::string_view text) {
  const std::string word = lower_case(trimmed(text));
  if (word == "never" || word == "none") return Expiry::never();
  if (word.starts_with('-')) return ttl_out_of_range();
  const auto ttl = parse_duration(text.substr(0, 64));
  if (!ttl)
    return invalid(ttl.error().message + " (a TTL is from 1ms to " +
                   std::to_string(kMaxTtl.count()) + "d, or never)");
  return checked_expiry(Expiry::after(std::chrono::milliseconds(to_millis(*ttl))));
}

Result<Expiry> parse_expiry_time(std::string_view text) {
  const auto time = parse_rfc3339(std::string(trimmed(text)));
  if (time) return checked_expiry(Expiry::at(*time));
  return invalid(
      "an expiry time needs a date that exists, a time and a zone, as in 2030-01-31T12:00:00Z");
}

std::string rfc3339_text(WallTime time) {
  return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(time.millis / 1000), time.millis % 1000);
}

}  // namespace parley
