#include "tools/bench/load/report.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>

namespace parley::bench {
namespace {

struct Heading {
  Row::Column column;
  const char* text;
  const char* json;
  int digits;
};
constexpr Heading kHeadings[] = {
    {Row::PerSecond, "requests/s", "requests_per_second", 0},
    {Row::Sustained, "sustained/s", "sustained_per_second", 0},
    {Row::P50, "p50 ms", "p50_ms", 2},
    {Row::P99, "p99 ms", "p99_ms", 2},
    {Row::P999, "p99.9 ms", "p999_ms", 2},
    {Row::ServerCpu, "server us", "server_cpu_us", 1},
    {Row::OwnCpu, "bench us", "bench_cpu_us", 1},
    {Row::Loopback, "loopback B", "loopback_bytes", 0},
    {Row::Disk, "  disk B", "disk_bytes", 0},
    {Row::DiskPerPut, "disk B/put", "disk_bytes_per_put", 0},
    {Row::Resident, "memory MB", "resident_mb", 0},
    {Row::Peak, "peak MB", "peak_mb", 0},
    {Row::LeftOver, "left over s", "left_over_s", 1},
    {Row::Fsyncs, " fsyncs", "fsyncs", 3},
};
constexpr std::size_t kWorkWidth = 25, kShapeWidth = 7;

std::string number(double value, int digits) {
  return !std::isfinite(value) ? "-" : fmt::format("{:.{}f}", value, digits);
}

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const std::size_t half = values.size() / 2;
  return values.size() % 2 == 1 ? values[half] : (values[half - 1] + values[half]) / 2;
}

}  // namespace

void Report::pair(const std::string& work, const Cell& cell) {
  if (cell.side == 0) return;
  const std::pair<Cell, Cell> both{{0, work, cell.shape}, cell};
  if (std::find(pairs_.begin(), pairs_.end(), both) == pairs_.end()) pairs_.push_back(both);
}

void Report::progress(const std::string& what) const {
  if (json_ || isatty(STDERR_FILENO) == 0) return;
  fmt::print(stderr, "\r\033[K{}", what);
}

std::size_t Report::rounds_of(const Cell& cell) const {
  const auto found = loads_.find(cell);
  return found == loads_.end() ? 0 : found->second.rounds.size();
}

void Report::add(const Cell& cell, const Row& row, const Trouble& trouble) {
  if (!loads_.contains(cell)) order_.push_back(cell);
  Loads& loads = loads_[cell];
  loads.rounds.push_back(row);
  loads.trouble.add(trouble);
  if (!json_) return;
  nlohmann::ordered_json line = {
      {"servers", sides_[cell.side]}, {"work", cell.work}, {"shape", cell.shape}};
  for (const Heading& heading : kHeadings) line[heading.json] = row.values[heading.column];
  line["value_size"] = population_.sizes.value;
  line["one_down"] = population_.one_down;
  line["not_ok"] = trouble.not_ok;
  line["wrong"] = trouble.wrong;
  line["redrawn_share"] = trouble.redrawn;
  fmt::print("{}\n", line.dump());
  std::fflush(stdout);
}

bool Report::any_wrong() const {
  return std::any_of(loads_.begin(), loads_.end(),
                     [](const auto& entry) { return entry.second.trouble.wrong > 0; });
}

Row Report::median_of(const std::vector<Row>& rounds) {
  Row out;
  for (std::size_t column = 0; column < Row::kColumns; ++column) {
    std::vector<double> values;
    values.reserve(rounds.size());
    for (const Row& round : rounds) values.push_back(round.values[column]);
    out.values[column] = median(std::move(values));
  }
  return out;
}

void Report::print() const {
  if (json_) return;
  if (isatty(STDERR_FILENO) != 0) fmt::print(stderr, "\r\033[K");
  fmt::print("== {} keys, values of {} B{}\n", population_.keys, population_.sizes.value,
             population_.one_down ? ", one replica down" : "");
  for (std::size_t side = 0; side < sides_.size(); ++side) print_side(side);
  if (!pairs_.empty()) print_ratios();
  std::fflush(stdout);
}

void Report::print_side(std::size_t side) const {
  fmt::print("{}\n{:<{}}{:<{}}", sides_[side], "", kWorkWidth, "", kShapeWidth);
  for (const Heading& heading : kHeadings) fmt::print("  {}", heading.text);
  fmt::print("\n");
  for (const Cell& cell : order_) {
    if (cell.side != side) continue;
    const Loads& loads = loads_.at(cell);
    const Row row = median_of(loads.rounds);
    fmt::print("{:<{}}{:<{}}", cell.work, kWorkWidth, cell.shape, kShapeWidth);
    for (const Heading& heading : kHeadings) {
      fmt::print("  {:>{}}", number(row.values[heading.column], heading.digits),
                 std::string_view(heading.text).size());
    }
    fmt::print("\n");
    const std::string trouble = loads.trouble.text();
    if (!trouble.empty()) fmt::print("  of these loads: {}\n", trouble);
  }
  fmt::print("\n");
}

// Of each round by itself, as the machine changes between them.
std::optional<Row> Report::ratios_of(const Cell& ours, const Cell& theirs) const {
  std::vector<Row> ratios(std::min(rounds_of(ours), rounds_of(theirs)));
  if (ratios.empty()) return std::nullopt;
  for (std::size_t i = 0; i < ratios.size(); ++i) {
    for (std::size_t column = 0; column < Row::kColumns; ++column) {
      ratios[i].values[column] =
          loads_.at(ours).rounds[i].values[column] / loads_.at(theirs).rounds[i].values[column];
    }
  }
  return median_of(ratios);
}

std::vector<SummaryRow> Report::summary() const {
  std::vector<SummaryRow> out;
  for (const Cell& cell : order_) {
    if (cell.side != 0) continue;
    const Loads& loads = loads_.at(cell);
    SummaryRow row{population_, cell.work,     cell.shape, median_of(loads.rounds),
                   {},          loads.trouble, {}};
    for (const auto& [ours, theirs] : pairs_) {
      if (ours != cell || !loads_.contains(theirs)) continue;
      row.ratios = ratios_of(ours, theirs);
      row.peer_trouble = loads_.at(theirs).trouble;
    }
    out.push_back(std::move(row));
  }
  return out;
}

void Report::print_ratios() const {
  fmt::print("{} / {}, median of the rounds' ratios\n", sides_[0], sides_[1]);
  fmt::print("{:<{}}{:<{}}{:<{}}  server us  p50 ms  p99 ms  requests/s  disk B/put  sustained/s\n",
             "", kWorkWidth, "", kWorkWidth, "", kShapeWidth);
  for (const auto& [ours, theirs] : pairs_) {
    const auto ratios = ratios_of(ours, theirs);
    const auto ratio = [&ratios](Row::Column column) {
      return ratios ? number(ratios->values[column], 2) : "-";
    };
    fmt::print("{:<{}}{:<{}}{:<{}}  {:>9}  {:>6}  {:>6}  {:>10}  {:>10}  {:>11}\n", ours.work,
               kWorkWidth, theirs.work, kWorkWidth, ours.shape, kShapeWidth, ratio(Row::ServerCpu),
               ratio(Row::P50), ratio(Row::P99), ratio(Row::PerSecond), ratio(Row::DiskPerPut),
               ratio(Row::Sustained));
  }
  fmt::print("\n");
}

}  // namespace parley::bench
