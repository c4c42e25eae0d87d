// A cluster in which the tests of cures cause trouble.
#pragma once

#include <numeric>

#include "tests/process/cures.h"
#include "tests/process/expected.h"
#include "tests/process/metrics.h"

namespace parley::process_test {

struct CuredCluster : LocalCluster {
  // The last `spares` nodes are not started.
  explicit CuredCluster(LocalClusterOptions options, std::size_t spares = 0)
      : LocalCluster(std::move(options)) {
    std::vector<std::size_t> first(size() - spares);
    std::iota(first.begin(), first.end(), 0);
    const bool has_started = spares == 0 ? start(90s) : start_nodes(first, 90s);
    INFO(why());
    REQUIRE(has_started);
  }

  std::string type(const std::string& line, std::size_t ask = 0) {
    return run_line(*this, ask, "parley " + line);
  }
  // Kills these nodes, and waits until node `ask` knows it.
  void lose(const std::vector<std::size_t>& nodes, std::size_t ask = 0) {
    for (const std::size_t i : nodes) kill9(i);
    const auto asked = client({ask}, 10s, false);
    REQUIRE(eventually(60s, [&] {
      const auto status = asked->status();
      return status && std::ranges::all_of(status->nodes, [&](const client::StatusRow& row) {
               return row.status.starts_with('D') || running(index_of(row.address));
             });
    }));
  }
  void restart_with(std::size_t i, const std::vector<std::string>& flags) {
    REQUIRE(terminate(i, 60s) == 0);
    set_flags(i, flags);
    launch(i);
    REQUIRE(wait_ready(i, 60s));
  }
  // Both still gossip, and so count as up.
  void cut_streams(std::size_t a, std::size_t b) {
    REQUIRE(client({a}, 10s, false)
                ->inject_fault({.peer = address(b), .traffic = "peer", .cut = true})
                .ok());
  }
  std::string diagnosis(std::size_t ask = 0) {
    return cli(ask, {"doctor", "--timeout", "20s"}).out;
  }
  // The gauge from which the alert of this finding fires.
  double gauge_of(const std::string& finding, std::size_t ask = 0) const {
    return metric(http_get(address(ask), 7402, "/metrics").body,
                  "parley_critical_finding{finding=\"" + finding + "\"");
  }
};

inline void check_omits(const std::string& text, std::initializer_list<const char*> words) {
  for (const char* word : words) {
    CAPTURE(text, word);
    CHECK_FALSE(says(text, word));
  }
}

}  // namespace parley::process_test
