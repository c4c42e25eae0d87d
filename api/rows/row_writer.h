// RowWriter: keys and values become the lines of an export, which read_rows() reads. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "api/rows/formats.h"
#include "api/schema/requests.h"

namespace parley::api {

class RowWriter {
 public:
  explicit RowWriter(ExportOptions options) : options_(options) {}

  bool is_table() const { return options_.format != RowFormat::JsonLines; }
  // A table has no room for several values, nor for an expiry or a type without its column.
  bool holds(const client::ScannedKey& row) const;
  bool holds(ValueType type) const;
  // The line that names the columns; empty for JSON Lines.
  std::string header() const;
  // Of a row that it holds. Values whose escapes would make it too long for a port become base64.
  std::string line(const client::ScannedKey& row);
  // InvalidArgument: the lines so far have a formula that the options do not allow, and must not be
  // handed out. `before_name` stands in front of an option's name.
  Status check_no_formula(const std::string& before_name) const;
  // Empty, unless a spreadsheet would change cells of the lines so far. `option` prevents that.
  std::string warning(std::string_view option) const;

 private:
  char separator() const { return options_.format == RowFormat::Tsv ? '\t' : ','; }
  std::string table_line(ByteView key, const client::Value& value);

  const ExportOptions options_;
  std::uint64_t cells_at_risk_ = 0;
  std::optional<Bytes> formula_key_;
};

}  // namespace parley::api
