// What the beginning of a CSV file shows: the separator, titles, the header and the columns. Where
// two readings are likely, none is chosen. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "api/rows/csv_reader.h"
#include "api/rows/rows.h"

namespace parley::api {

// Where a key or a value is in a record: as text, as base64, or as one of both.
struct CsvField {
  static constexpr std::size_t kNowhere = SIZE_MAX;
  std::size_t text = kNowhere, base64 = kNowhere;

  bool is_found() const { return text != kNowhere || base64 != kNowhere; }
  bool operator==(const CsvField&) const = default;
};

struct CsvColumns {
  CsvField key, value;
  std::vector<std::string> names;   // empty: there is no header
  std::vector<std::string> fields;  // of a table: its names in their own case of letters
  std::size_t width = 0;            // cells of the header, or of the first row; 0: not known yet
  std::size_t used_width = 0;       // without empty cells at the end
  bool is_export = false;           // Parley wrote the header, so no cell is in doubt
  bool has_text_marks = false;
  std::size_t expiry = CsvField::kNowhere;  // beside the base64 columns, or by the option
  std::size_t type = CsvField::kNowhere;    // counts only beside the base64 columns of an export

  bool has_base64() const {
    return key.base64 != CsvField::kNowhere && value.base64 != CsvField::kNowhere;
  }
};

// nullopt: the record is no header with the wanted columns.
std::optional<CsvColumns> read_header(const CsvRecord& record, const ImportOptions& options);
// The cells as CsvColumns::names would have them.
std::vector<std::string> names_in(const CsvRecord& record);
// Of a table's column, or CsvField::kNowhere. The case of letters counts only among several names
// that are otherwise equal.
std::size_t place_of_column(const CsvColumns& columns, const std::string& name);
// Of the column that the option names, or CsvField::kNowhere.
std::size_t place_of_expiry(const CsvColumns& columns, const ImportOptions& options);
// InvalidArgument: a column that is wanted is missing or has no name of its own, or one would be
// ignored that should not be.
Status check_columns(const CsvColumns& columns, const ImportOptions& options);

struct CsvLayout {
  CsvDialect dialect;
  CsvColumns columns;
  std::size_t usual_width = 0;   // of most rows
  std::size_t padded_width = 0;  // so many columns are filled up with spaces
  std::size_t header_line = 0;   // 0: there is none
  std::size_t first_line = 1;    // of the rows
  std::size_t short_width = 0;   // of all rows, if they leave out the last columns
  bool has_bare_header = false;  // its first name has no quotes
  std::vector<CsvRecord> titles;
};

bool is_number(std::string_view cell);

// "--header 3", which ends all guesses about the lines of this file, and what it does.
std::string header_advice(std::size_t line, const ImportOptions& options);
Error escapes_doubt(const ImportOptions& options);

// `start`: as for read_rows(). InvalidArgument: what is unclear, and what would settle it.
Result<CsvLayout> find_layout(ByteView start, const ImportOptions& options);

}  // namespace parley::api
