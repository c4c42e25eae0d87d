// Store::largest_tokens, and what it reads.
#include "tests/unit/storage/read_case.h"

namespace parley::storage_test {
namespace {

TEST_CASE("largest tokens: those with most rows and most bytes are found, and no block is read") {
  constexpr Token kLong = 7, kWide = UINT64_MAX;
  constexpr std::size_t kRows = 3000, kWideRows = 200, kWideBytes = 64_KiB;
  ReadCase test;
  Random random(std::uint64_t{1});
  const auto noise = [&random](std::size_t bytes) {
    Bytes out;
    while (out.size() < bytes) out += random.id<OpId>().view();
    return out;
  };
  RecordMap records = rows_of_token(kLong, kRows, "v");
  records.merge(rows_of_token(kWide, kWideRows, noise(kWideBytes)));
  for (std::size_t i = 0; i < 2 * kRows; ++i) {
    records[{kDefaultKeyspace, 8 + i, "small"}] = "v";
    records[{kDefaultKeyspace + 1, 3, row_name(i)}] = "of another keyspace";
  }
  test.write_all(records);
  for (const bool is_in_runs : {false, true}) {
    CAPTURE(is_in_runs);
    if (is_in_runs) test.move_to_runs();
    const auto pages = test.pages_read();
    const auto call = [&](auto done) { test.store->largest_tokens(kDefaultKeyspace, 1, done); };
    const auto sizes = test.wait<std::vector<TokenSize>>(call).value();
    REQUIRE(sizes.size() == 2);
    CHECK(sizes[0].token == kLong);
    CHECK(sizes[0].records > kRows / 2);
    CHECK(sizes[0].records < kRows * 3 / 2);
    CHECK(sizes[1].token == kWide);
    CHECK(sizes[1].bytes > kWideRows * kWideBytes - 3_MiB);
    CHECK(sizes[1].bytes < kWideRows * (kWideBytes + 1_KiB));
    CHECK(test.pages_read() - pages <= 12);  // of over 3,000
  }
}

}  // namespace
}  // namespace parley::storage_test
