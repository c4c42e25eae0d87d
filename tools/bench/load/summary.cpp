#include "tools/bench/load/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace parley::bench {
namespace {

// Three significant digits, since the machine's noise is larger than a fourth.
std::string rounded(double value) {
  if (value < 99.95) return fmt::format("{:.3g}", value);
  const double step = std::pow(10.0, std::max(0.0, std::floor(std::log10(value)) - 2));
  std::string out = fmt::format("{:.0f}", std::round(value / step) * step);
  for (std::size_t at = out.size(); at > 3; at -= 3) out.insert(at - 3, ",");
  return out;
}

std::string rounded_bytes(double bytes) {
  if (bytes < 999.5) return rounded(bytes) + " B";
  return bytes < 999.5e3 ? rounded(bytes / 1e3) + " kB" : rounded(bytes / 1e6) + " MB";
}

std::string values_of(const Population& population) {
  const std::size_t size = population.sizes.value;
  const std::string text = size % 1_MiB == 0   ? fmt::format("{} MiB", size / 1_MiB)
                           : size % 1000 == 0  ? fmt::format("{} kB", size / 1000)
                           : size % 1_KiB == 0 ? fmt::format("{} KiB", size / 1_KiB)
                                               : fmt::format("{} B", size);
  return population.one_down ? text + ", one replica down" : text;
}

struct SummaryColumn {
  Row::Column column;
  const char* title;
  const char* unit;  // null: bytes, in the unit that fits
  bool is_compared;
};
constexpr SummaryColumn kSummaryColumns[] = {
    {Row::Sustained, "requests a second", "", true},
    {Row::P99, "p99", " ms", false},
    {Row::ServerCpu, "CPU a request", " µs", true},
    {Row::DiskPerPut, "disk writes a put", nullptr, true},
    {Row::Peak, "peak memory of a node", " MB", false},
};

std::string figure_cell(const SummaryRow& row, const SummaryColumn& column) {
  const double value = row.medians.values[column.column];
  if (!std::isfinite(value)) return " |";
  return " " + (column.unit != nullptr ? rounded(value) + column.unit : rounded_bytes(value)) +
         " |";
}

std::string ratio_cell(const SummaryRow& row, const SummaryColumn& column) {
  const double ratio = row.ratios ? row.ratios->values[column.column] : std::nan("");
  return std::isfinite(ratio) ? fmt::format(" {:.2f} |", ratio) : " |";
}

std::string note_of(const SummaryRow& row, const std::string& where, const Trouble& trouble) {
  const std::string text = trouble.text();
  if (text.empty()) return "";
  return fmt::format("- {}, {}, {}{}: {}\n", values_of(row.population), row.work, row.shape, where,
                     text);
}

}  // namespace

std::string markdown_summary(const std::vector<SummaryRow>& rows, const std::string& peer) {
  if (rows.empty()) return "";
  std::string table = "| values | request | shape |", rule = "|---|---|---|", notes;
  for (const SummaryColumn& column : kSummaryColumns) {
    table += fmt::format(" {} |", column.title);
    rule += "--:|";
    if (peer.empty() || !column.is_compared) continue;
    table += fmt::format(" × {} |", peer);
    rule += "--:|";
  }
  table += "\n" + rule + "\n";
  for (const SummaryRow& row : rows) {
    table += fmt::format("| {} | {} | {} |", values_of(row.population), row.work, row.shape);
    for (const SummaryColumn& column : kSummaryColumns) {
      table += figure_cell(row, column);
      if (!peer.empty() && column.is_compared) table += ratio_cell(row, column);
    }
    table += "\n";
    notes += note_of(row, "", row.trouble);
    notes += note_of(row, ", on " + peer, row.peer_trouble);
  }
  return notes.empty() ? table : table + "\n" + notes;
}

}  // namespace parley::bench
