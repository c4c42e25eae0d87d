#include "runtime/kj/arrivals.h"

#include <deque>

#include "base/random.h"
#include "tests/catch.h"

namespace parley::runtime {

TEST_CASE("arrivals: bytes came when the last of them came (any pieces)", "[runtime]") {
  Random random(1);
  Arrivals arrivals;
  std::deque<Instant> bytes;
  Instant now{};
  for (int step = 0; step < 5000; ++step) {
    now += 1ms;
    if (bytes.size() < 40) bytes.insert(bytes.end(), random.below(20), now);
    arrivals.note(bytes.size(), now);
    const std::size_t taken = random.below(bytes.size() + 1);
    if (taken == 0) continue;
    REQUIRE(arrivals.take(taken) == bytes[taken - 1]);
    bytes.erase(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(taken));
  }
}

TEST_CASE("arrivals: nothing seems older than it is (more pieces than are kept)", "[runtime]") {
  Arrivals arrivals;
  constexpr std::size_t kPieces = 3 * Arrivals::kMost;
  const auto time_of = [](std::size_t piece) { return Instant(std::chrono::seconds(piece)); };
  for (std::size_t i = 1; i <= kPieces; ++i) arrivals.note(i, time_of(i));
  for (std::size_t i = 1; i <= kPieces; ++i) {
    REQUIRE(arrivals.take(1) == time_of(i < Arrivals::kMost ? i : kPieces));
  }
}

TEST_CASE("arrivals: later bytes hide no arrival (more pieces than are kept)", "[runtime]") {
  Arrivals arrivals;
  for (std::size_t i = 1; i <= Arrivals::kMost; ++i) arrivals.note(i, Instant(9s), Instant(1s));
  arrivals.note(Arrivals::kMost + 1, Instant(9s), Instant(9s));
  arrivals.take(Arrivals::kMost - 1);
  CHECK(arrivals.next_piece_bytes() == 2);
  CHECK(arrivals.next_arrived() == Instant(1s));
}

TEST_CASE("arrivals: what is forgotten comes anew", "[runtime]") {
  Arrivals arrivals;
  arrivals.note(10, Instant(1s));
  CHECK(arrivals.take(4) == Instant(1s));
  arrivals.forget();
  arrivals.note(6, Instant(5s));
  CHECK(arrivals.take(6) == Instant(5s));
}

}  // namespace parley::runtime
