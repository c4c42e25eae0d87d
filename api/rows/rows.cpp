#include "api/rows/rows.h"

#include "api/rows/json_rows.h"
#include "base/text.h"

namespace parley::api {

Result<std::unique_ptr<RowReader>> read_rows(ByteView start, const ImportOptions& options) {
  const std::string_view text = trimmed(start);
  if (text.empty() || begins_as_json(start) || (options.columns.empty() && text.starts_with('{')))
    return read_json_rows(start, options);
  auto table = read_csv_rows(start, options);
  if (table) return table;
  // The first line of JSON Lines may be a comment, or be broken.
  const bool has_objects = text.starts_with("{\"") || text.contains("\n{\"");
  if (has_objects && !options.places()) return read_json_rows(start, options);
  return table;
}

}  // namespace parley::api
