// CsvReader: records of a CSV file (RFC 4180) as programs really write them: with any line ends, a
// last line without one, line ends inside quotes, and quotes in the middle of a plain field. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/units.h"

namespace parley::api {

struct CsvRecord {
  std::size_t line = 0;  // where it begins, from 1 on
  std::vector<std::string> fields;
  std::string wrong;    // why it cannot be read; empty: it can
  bool quotes = false;  // there is something between quotes, be it spaces

  bool is_blank() const;
};

class CsvReader {
 public:
  // `spaced`: a space behind each separator belongs to no field.
  explicit CsvReader(char separator, bool spaced = false)
      : separator_(separator), spaced_(spaced) {}

  void add(ByteView text) { in_.append(text); }
  void end() { ended_ = true; }  // no more text comes
  // nullopt: more text has to come first, or there is no more.
  std::optional<CsvRecord> next();

 private:
  static constexpr std::size_t kRecordBytesMost = 32_MiB;
  static constexpr std::size_t kFieldsMost = 16384;  // as in a spreadsheet
  enum class State { Begin, Plain, Quoted, AfterQuote };

  bool take(char c);  // true: the record is whole
  void end_field();
  CsvRecord finish();

  const char separator_;
  const bool spaced_;
  Bytes in_;
  std::size_t at_ = 0;
  std::size_t line_ = 1;
  bool ended_ = false, after_return_ = false;
  State state_ = State::Begin;
  bool begun_ = false;  // something of the record was read
  CsvRecord record_;
  std::string field_;
  std::size_t bytes_ = 0;  // of the record
};

}  // namespace parley::api
