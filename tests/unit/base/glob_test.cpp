#include "base/glob.h"

#include <chrono>
#include <string>

#include "base/cpu_time.h"
#include "tests/catch.h"

namespace parley {

TEST_CASE("glob: says of each key what Redis says", "[base]") {
  struct Row {
    const char *pattern, *text;
    bool matches;
  };
  const Row rows[] = {
      {"*", "", true},
      {"*", "anything", true},
      {"", "", true},
      {"", "a", false},
      {"user:*", "user:1", true},
      {"user:*", "user:", true},
      {"user:*", "users", false},
      {"*:1", "user:1", true},
      {"*:1", "a:1:1", true},
      {"*:1", "user:12", false},
      {"a*b*c", "a-b-b-c", true},
      {"a*b*c", "a-c-b", false},
      {"h?llo", "hello", true},
      {"h?llo", "hllo", false},
      {"h[ae]llo", "hallo", true},
      {"h[ae]llo", "hillo", false},
      {"h[^e]llo", "hallo", true},
      {"h[^e]llo", "hello", false},
      {"h[a-c]llo", "hbllo", true},
      {"h[c-a]llo", "hbllo", true},
      {"h[a-c]llo", "hdllo", false},
      {"[\\]]", "]", true},
      {"\\*", "*", true},
      {"\\*", "a", false},
      {"a\\", "a\\", true},
      {"[abc", "b", true},
      {"**a**", "xxaxx", true},
  };
  for (const Row& row : rows) {
    INFO(row.pattern << " " << row.text);
    CHECK(Glob(row.pattern).matches(row.text) == row.matches);
  }
  CHECK(Glob(ByteView("a\0?", 3)).matches(ByteView("a\0\xff", 3)));
}

TEST_CASE("glob: no pattern makes a key expensive", "[base]") {
  std::string stars;
  for (int i = 0; i < 127; ++i) stars += "*a";
  const std::string key(4096, 'a');
  const auto begun = thread_cpu_time();
  for (const std::string& pattern : {stars + "b", "*" + std::string(254, 'a') + "b"}) {
    const Glob glob(pattern);
    for (int i = 0; i < 1000; ++i) REQUIRE_FALSE(glob.matches(key));
  }
  // A tenth of a second. To try each place of the text with each one of the pattern takes ten.
  CHECK(thread_cpu_time() - begun < std::chrono::seconds(3));
}

}  // namespace parley
