// The summary of a whole run: one Markdown table with a row for each load.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/bench/load/side.h"

namespace parley::bench {

struct SummaryRow {
  Population population;
  std::string work, shape;
  Row medians;
  std::optional<Row> ratios;  // to the peer, if it ran this load
  Trouble trouble, peer_trouble;
};

// Ratios get columns only if there is a `peer`. Whatever went wrong is listed below the table.
std::string markdown_summary(const std::vector<SummaryRow>& rows, const std::string& peer);

}  // namespace parley::bench
