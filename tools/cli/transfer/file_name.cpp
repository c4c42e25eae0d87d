#include "tools/cli/transfer/file_name.h"

#include "base/text.h"

namespace parley::cli {

bool is_gzip_name(std::string_view name) {
  const std::string lower = lower_case(name);
  return lower.ends_with(".gz") || lower.ends_with(".gzip");
}

std::optional<api::RowFormat> format_by_name(std::string_view name) {
  const std::string inner = lower_case(is_gzip_name(name) ? name.substr(0, name.rfind('.')) : name);
  if (inner.ends_with(".csv")) return api::RowFormat::Csv;
  if (inner.ends_with(".tsv") || inner.ends_with(".tab")) return api::RowFormat::Tsv;
  for (const char* other : {".7z", ".bz2", ".lz4", ".ods", ".parquet", ".tar", ".tgz", ".xls",
                            ".xlsx", ".xml", ".xz", ".zip", ".zst"}) {
    if (inner.ends_with(other)) return std::nullopt;
  }
  return api::RowFormat::JsonLines;
}

}  // namespace parley::cli
