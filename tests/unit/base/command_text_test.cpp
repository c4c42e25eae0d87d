#include "base/command_text.h"

#include "tests/catch.h"

namespace parley {
namespace {

TEST_CASE("command text: a name never turns into an option") {
  CHECK(command_text("keyspace alter", {"carts"}, {"--rf", "a=3,b=1"}) ==
        "`parley keyspace alter carts --rf a=3,b=1`");
  CHECK(command_text("keyspace alter", {"--yes"}, {"--rf", "3"}) ==
        "`parley keyspace alter --rf 3 -- --yes`");
  CHECK(command_text("recover", {"east/a", "-y/b"}) == "`parley recover -- east/a -y/b`");
}

TEST_CASE("command text: a shell expands nothing in a word") {
  CHECK(shell_quoted("") == "''");
  CHECK(shell_quoted("[::1]:7400") == "'[::1]:7400'");
  CHECK(shell_quoted("it's $HOME") == R"('it'\''s $HOME')");
  CHECK(shell_quoted("`a`\n'\\\xff") == R"($'\140a\140\012\047\134\377')");
}

}  // namespace
}  // namespace parley
