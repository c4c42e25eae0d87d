#include "tools/cli/print/trace_output.h"

#include <fmt/format.h>

namespace parley::cli {

std::string trace_text(const std::string& title, const std::vector<client::TraceRow>& rows) {
  const auto millis = [](std::int64_t micros) {
    return fmt::format("{:.2f}", static_cast<double>(micros) / 1000);
  };
  std::vector<std::vector<std::string>> table = {{"ADDRESS", "WHAT", "SENT MS", "ANSWERED", "HOW"}};
  for (const auto& row : rows) {
    const bool answered = row.answered_us >= 0;
    std::string what = row.what == "mint" ? "first write" : row.what;
    if (what == "pass on") what = "forward";  // Programs still get the released names.
    table.push_back({row.address, what, millis(row.sent_us),
                     answered ? millis(row.answered_us) : "-", answered ? row.outcome : "not yet"});
  }
  return title + "\n" + table_text(table);
}

}  // namespace parley::cli
