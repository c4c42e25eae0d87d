// Report: the rounds of all loads, and the tables of their medians.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/bench/load/side.h"
#include "tools/bench/load/summary.h"

namespace parley::bench {

// One load on one side.
struct Cell {
  std::size_t side = 0;
  std::string work;  // as this side calls it
  std::string shape;
  auto operator<=>(const Cell&) const = default;
};

class Report {
 public:
  Report(bool json, Population population) : json_(json), population_(std::move(population)) {}

  void name_side(std::string name) { sides_.push_back(std::move(name)); }
  // On which side `cell` is what the first side calls `work`.
  void pair(const std::string& work, const Cell& cell);
  // What happens now, for whoever watches a terminal.
  void progress(const std::string& what) const;
  void add(const Cell& cell, const Row& row, const Trouble& trouble);
  std::size_t rounds_of(const Cell& cell) const;
  bool any_wrong() const;
  void print() const;
  // One row for each load of the first side.
  std::vector<SummaryRow> summary() const;

 private:
  struct Loads {
    std::vector<Row> rounds;
    Trouble trouble;
  };
  static Row median_of(const std::vector<Row>& rounds);
  std::optional<Row> ratios_of(const Cell& ours, const Cell& theirs) const;
  void print_side(std::size_t side) const;
  void print_ratios() const;

  const bool json_;
  const Population population_;
  std::vector<std::string> sides_;
  std::vector<Cell> order_;
  std::map<Cell, Loads> loads_;
  std::vector<std::pair<Cell, Cell>> pairs_;  // of the first side and of another one
};

}  // namespace parley::bench
