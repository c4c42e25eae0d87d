// RowReader: the keys and values of a file that people or programs have saved, as JSON Lines or as
// CSV. It tells which by the beginning of the file. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/schema/requests.h"
#include "base/bytes.h"
#include "base/result.h"

namespace parley::api {

struct Row {
  std::size_t line = 0;  // where it begins, from 1 on
  Bytes key;
  std::vector<Bytes> values;  // different ones, at least one; several were written concurrently
  std::string wrong;          // why it cannot be written; empty: it can
};

class RowReader {
 public:
  virtual ~RowReader() = default;
  virtual void add(ByteView text) = 0;
  virtual void end() = 0;  // no more text comes
  // nullopt: more text has to come first, or there is no more.
  virtual std::optional<Row> next() = 0;
};

// The two names or numbers of "sku,unit price"; none of an empty text. nullopt: they are not two,
// or far too long.
std::optional<std::vector<std::string>> read_columns(std::string_view text);

// `start`: the beginning of the file, which add() is given once more; all of it if it is shorter
// than kStartBytes. `columns`: which ones of a CSV file have the keys and the values, as names or,
// where no line names them, as numbers; empty: key and value, or key_base64 and value_base64.
// InvalidArgument: the file is neither, and why.
inline constexpr std::size_t kStartBytes = 65536;
Result<std::unique_ptr<RowReader>> read_rows(ByteView start,
                                             const std::vector<std::string>& columns);
// The same for what can only be CSV.
struct CsvTerms {
  std::vector<std::string> columns;
  std::string advice;                      // for the user, if the columns are not found
  std::size_t blank_rows_most = SIZE_MAX;  // further ones are wrong, with kTooManyBlankRows
};
inline constexpr const char* kTooManyBlankRows = "there are too many blank rows";
Result<std::unique_ptr<RowReader>> read_csv_rows(ByteView start, const CsvTerms& terms);

// What read_rows() reads. `values` has one at least.
std::string json_line(const client::ScannedKey& row);
// Excel needs it in front of a file to know that this is UTF-8.
inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
inline constexpr const char* kCsvHead = "key,value,key_base64,value_base64\r\n";
// Of one value.
std::string csv_line(ByteView key, ByteView value);

}  // namespace parley::api
