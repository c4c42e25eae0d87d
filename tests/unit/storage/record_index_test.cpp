#include "storage/record_index.h"

#include "tests/catch.h"

namespace parley::storage {

TEST_CASE("record index: a walk looks no further than its last token (nearly empty)") {
  RecordIndex<int> index(1'000'000);
  const Token far = UINT64_MAX - 5;
  for (const Token token : {Token{7}, Token{9}, far}) index.insert({0, token, "k"});
  auto cursor = index.behind({0, 0, ""});
  REQUIRE(index.at(cursor, 7) != nullptr);
  ++cursor.at;
  CHECK(index.at(cursor, 8) == nullptr);
  CHECK(index.at(cursor, 9)->key.token == 9);
  ++cursor.at;
  CHECK(index.at(cursor, Token{1} << 48) == nullptr);
  CHECK(cursor.list < 10);
  CHECK(index.at(cursor)->key.token == far);
}

}  // namespace parley::storage
