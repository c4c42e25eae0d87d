#include "base/expiry.h"

#include "tests/catch.h"

namespace parley {
namespace {

TEST_CASE("ttl: is read as people type it", "[expiry]") {
  CHECK(*parse_ttl("30m") == Expiry::after(30min));
  CHECK(*parse_ttl(" 1.5 hours ") == Expiry::after(90min));
  CHECK(*parse_ttl("3650d") == Expiry::after(kMaxTtl));
  CHECK(parse_ttl("Never")->is_never());
}

TEST_CASE("ttl: the error names the range (zero, negative, too long, no unit)", "[expiry]") {
  for (const char* text :
       {"", "0", "0s", "-1", "-5m", "1us", "3651d", "1800000000s", "99999999999999999999d", "60"}) {
    INFO(text);
    const auto ttl = parse_ttl(text);
    REQUIRE_FALSE(ttl.ok());
    CHECK(ttl.error().message.find("1ms to 3650d") != std::string::npos);
  }
}

TEST_CASE("expiry time: is read with any zone, and as it is written", "[expiry]") {
  for (const char* text : {"2030-01-31T12:00:00.25Z", "2030-01-31 13:00:00.250999+01",
                           "2030-01-31t06:30:00.250-05:30"}) {
    INFO(text);
    const auto expiry = parse_expiry_time(text);
    REQUIRE(expiry.ok());
    CHECK(rfc3339_text({expiry->millis}) == "2030-01-31T12:00:00.250Z");
  }
  for (const WallTime time : {WallTime{1}, WallTime{1'896'091'200'007}, kMaxExpiryTime}) {
    CHECK(*parse_expiry_time(rfc3339_text(time)) == Expiry::at(time));
  }
}

TEST_CASE("expiry time: nothing is guessed", "[expiry]") {
  for (const char* text :
       {"", "1896091200", "2030-01-31", "2030-01-31T12:00:00", "2030-02-30T12:00:00Z",
        "30-01-31 12:00:00Z", "1970-01-01T00:00:00Z", "2030-01-31T12:00:00Z or so"}) {
    INFO(text);
    CHECK_FALSE(parse_expiry_time(text).ok());
  }
}

}  // namespace
}  // namespace parley
