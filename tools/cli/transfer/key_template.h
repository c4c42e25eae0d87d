// KeyTemplate: makes a key of the columns of a row, as "{user}/{at:time}" says. It refuses a column
// that would make the key ambiguous, move it to another partition, or lose a digit. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::cli {

class KeyTemplate {
 public:
  // All errors are InvalidArgument.
  static Result<KeyTemplate> parse(std::string_view text);

  std::vector<std::string> columns() const;
  // `cells` are those of columns(). `separator` is that of the keyspace, and may be empty.
  Result<Bytes> key_of(const std::vector<std::string>& cells, ByteView separator) const;
  // Whether this text in one of columns() can mean only what key_of() makes of it.
  Status check_cell(std::size_t column, std::string_view cell) const;

 private:
  enum class Form : std::uint8_t { Text, Raw, Escaped, Number, Time };
  struct Column {
    std::string name;
    Form form = Form::Text;
    std::size_t decimals = 0;  // of a number
    bool is_decimal = false;   // No spreadsheet has rounded the number, or grouped its digits.
    std::string behind = {};   // the template's text up to the next column
  };

  static Result<Column> parse_column(std::string_view text);
  Result<Bytes> text_of(const Column& column, const std::string& cell, ByteView separator) const;

  std::string prefix_;
  std::vector<Column> columns_;
};

}  // namespace parley::cli
