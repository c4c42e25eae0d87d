// A directed cluster of data centres, in which the last writer wins by default.
#pragma once

#include "membership/layout/dc_edits.h"
#include "tests/sim/cases/one_key.h"
#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {

class DcCluster : public TimedKeys {
 public:
  static constexpr Duration kDelay = 40ms;
  using Homes = std::vector<std::string>;

  // `dcs` has the members of east, west and north. At first each of them owns every key.
  explicit DcCluster(const std::vector<Names>& dcs, const Homes& homes = {"east"},
                     const Settings& settings = {}, bool is_lww = true)
      : TimedKeys(dcs.front(), 3, is_lww, settings) {
    for (std::size_t dc = 0; dc < dcs.size(); ++dc) {
      REQUIRE(
          propose('A', [dc](auto& layout) { return add_dc(layout, kDcNames[dc], "east"); }).ok());
      pass(1s);
      for (const char name : dcs[dc]) {
        node::NodeConfig& config = (*this)[name].config();
        config.dc = kDcNames[dc];
        for (const auto& [option, value] : settings) REQUIRE(config.set_option(option, value).ok());
        world().sites().place(address(name), dc);
      }
      for (std::size_t other = 0; other < dc; ++other) world().sites().set_delay(dc, other, kDelay);
      if (dc > 0) start(dcs[dc]);
      all += dcs[dc];
      REQUIRE(settles(all));
    }
    alter(std::vector<std::uint32_t>(dcs.size(), 3), homes);
    REQUIRE(settles(all));
  }

  // Begins the change.
  void alter(const std::vector<std::uint32_t>& factors, const Homes& homes) {
    membership::KeyspaceSettings settings{.homes = homes};
    for (std::size_t dc = 0; dc < factors.size(); ++dc)
      settings.factors.push_back({kDcNames[dc], factors[dc]});
    REQUIRE(propose('A', [settings](auto& layout) {
              return alter_keyspace(layout, "default", settings);
            }).ok());
  }

  void connect(const std::string& names) { connect_only(*this, names); }

  // The sum, or kRefused.
  std::string increment(char at, const std::string& key) {
    const auto result = door(at).apply(key, {{"INCR"}});
    return result.error ? kRefused : std::to_string(result.replies.at(0).integer);
  }

  std::string all;  // the members
};

}  // namespace parley::sim
