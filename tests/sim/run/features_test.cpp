#include "tests/sim/run/features.h"

#include <cmath>

#include "tests/catch.h"
#include "tests/sim/run/run_flags.h"

namespace parley::sim {

TEST_CASE("features: each pair meets as often as independent draws would", "[features]") {
  constexpr std::uint64_t kSeeds = 10'000;
  std::map<std::pair<Feature, Feature>, double> met;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const auto drawn = draw_features(seed, {});
    for (const Feature first : drawn) {
      for (const Feature second : drawn) ++met[{first, second}];
    }
  }
  const auto share = [](const FeatureRow& row) {
    return static_cast<double>(row.seeds) / static_cast<double>(row.out_of);
  };
  for (const FeatureRow& first : kFeatureRows) {
    for (const FeatureRow& second : kFeatureRows) {
      INFO(first.name << " and " << second.name);
      const double expected = kSeeds * share(first) * (&first == &second ? 1 : share(second));
      CHECK(std::abs(met[{first.feature, second.feature}] - expected) < 4 * std::sqrt(expected));
    }
  }
}

TEST_CASE("features: one that is given leaves the others as drawn", "[features]") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    auto expected = draw_features(seed, {});
    expected.insert(Feature::Sizes);
    expected.erase(Feature::Racks);
    CHECK(draw_features(seed, {{Feature::Sizes, true}, {Feature::Racks, false}}) == expected);
  }
}

TEST_CASE("features: the command of a replay names those that were given", "[features]") {
  const auto [given, replayed] = GENERATE(
      table<std::string, std::string>({{"--serial yes --racks no", "--racks no --serial yes"},
                                       {"--features purges,racks", "--features racks,purges"},
                                       {"--secured yes --features none", "--features secured"},
                                       {"--features racks --racks no", "--features none"}}));
  const auto options = parse_command("parley-sim " + given);
  REQUIRE(options.ok());
  CHECK(to_command(*options) == "parley-sim --seed 1 " + replayed);
}

}  // namespace parley::sim
