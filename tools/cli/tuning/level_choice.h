// Which replication factors and levels meet a stated need, and which of them is cheapest. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/tuning/latency_survey.h"

namespace parley::cli {

struct Need {
  Duration within{0};  // by then `share` of all reads see a write
  double share = 0;
  std::int64_t survive = 0;  // replicas that may be down
  bool own_writes = false;   // A program always reads what it has written.
};

struct Choice {
  std::size_t n = 0, read = 0, write = 0;
  double fresh = 0;       // in time
  double p99_ms = 0;      // of half reads, half writes
  bool is_local = false;  // the numbers are those of one data centre
  // Set if reads are in a session: the share of those right after a write that ask a second
  // replica.
  std::optional<double> second_reads = {};

  std::string name_of(std::size_t level) const { return level_name(level, n, is_local); }
  bool has_number_above(std::size_t factor) const;
  std::size_t survives() const;
  bool by_design() const { return read + write > n; }
};

// All pairs of levels for the prediction's factor. For own writes, reads at `one` are in a session
// unless they overlap with the writes.
std::vector<Choice> choices_of(const replication::Staleness& predicted, const Need& need,
                               bool is_local);

// Those that meet the need, the cheapest first.
std::vector<Choice> rank(std::vector<Choice> choices, const Need& need);

}  // namespace parley::cli
