// RowReader: the keys and values of a file that people or programs have saved, as JSON or as CSV.
// It tells which by the beginning of the file. Where two readings are likely, it chooses none.
// Pure.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/rows/formats.h"
#include "base/bytes.h"
#include "base/command.h"
#include "base/expiry.h"
#include "base/result.h"

namespace parley::api {

struct Row {
  std::size_t line = 0;  // where it begins, from 1 on
  Bytes key;
  std::vector<Bytes> values;  // different ones, at least one; several were written concurrently
  std::string wrong;          // why it cannot be written; empty: it can
  bool is_fatal = false;      // it is wrong, and the rows behind it must not be read
  std::vector<std::optional<Expiry>> expiries = {};  // of the values, as far as the file tells them
  std::vector<ValueType> types = {};                 // the same
  bool is_too_large = false;                         // that is why it is wrong

  std::optional<Expiry> expiry_of(std::size_t value) const {
    return value < expiries.size() ? expiries[value] : std::nullopt;
  }
  ValueType type_of(std::size_t value) const {
    return value < types.size() ? types[value] : ValueType::String;
  }
};

class RowReader {
 public:
  virtual ~RowReader() = default;
  virtual void add(ByteView text) = 0;
  virtual void end() = 0;  // no more text comes
  // nullopt: more text has to come first, or there is no more.
  virtual std::optional<Row> next() = 0;
};

// `start`: the beginning of the text, which add() is given once more; all of it if it is shorter
// than kStartBytes. InvalidArgument: why it is unclear how the file is to be read.
inline constexpr std::size_t kStartBytes = 65536;
Result<std::unique_ptr<RowReader>> read_rows(ByteView start, const ImportOptions& options);
// The same for what can only be CSV.
Result<std::unique_ptr<RowReader>> read_csv_rows(ByteView start, const ImportOptions& options);

// A malformed row is refused by itself, but a doubt ends the import, since it concerns the rows
// below too. Its message names the option that settles it.
inline Error doubt(std::string why) { return {ErrorCode::Refused, std::move(why)}; }
inline bool is_doubt(const Error& error) { return error.code == ErrorCode::Refused; }

inline Row wrong_row(std::size_t line, const Error& why) {
  return {line, {}, {}, why.message, is_doubt(why), {}, {}, why.code == ErrorCode::TooLarge};
}

inline Row row_at(std::size_t line, Result<Row> row) {
  if (!row) return wrong_row(line, row.error());
  row->line = line;
  return std::move(*row);
}

// No node takes more, whatever its options.
inline constexpr std::size_t kMaxRowKeyBytes = 64_KiB, kMaxRowValueBytes = 4_MiB;
inline Error too_large_row() {
  return {ErrorCode::TooLarge,
          "the row is too large: no node takes a key of over 64 KiB, or a value of over 4 MiB"};
}

inline std::string at_line(std::size_t line, const std::string& text) {
  return "line " + std::to_string(line) + ": " + text;
}

inline ByteView first_line_of(ByteView text) { return text.substr(0, text.find_first_of("\r\n")); }

}  // namespace parley::api
