// CsvReader: records of a CSV file (RFC 4180) as programs really write them: with any line ends, a
// last line without one, line ends inside quotes, and quotes in the middle of a plain field. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "api/rows/formats.h"
#include "base/bytes.h"
#include "base/units.h"

namespace parley::api {

struct CsvRecord {
  std::size_t line = 0;  // where it begins, from 1 on
  std::vector<std::string> fields;
  std::vector<bool> quoted;        // for each field
  std::vector<std::size_t> nulls;  // the fields that are \N, with Quoting::Backslash
  std::string wrong;               // why it cannot be read; empty: it can
  bool quotes = false;             // there is something between quotes, be it spaces
  bool has_line_end = true;
  bool has_stray_quote = false;    // that is why it is wrong
  bool has_escaped_quote = false;  // and perhaps \" was meant as a quote
  bool looks_like_cqlsh = false;   // it has \" outside of quotes
  bool had_mark = false;           // a byte order mark was taken off its front
  bool escapes_point = false;      // it has \. anywhere

  bool is_blank() const;
  // PostgreSQL may end its rows with the line \.
  bool is_end_mark() const { return escapes_point && fields.size() == 1 && fields[0] == "."; }
  std::size_t used_width() const;  // without blank fields at the end
  ByteView cell(std::size_t place) const {
    return place < fields.size() ? fields[place] : ByteView();
  }
};

struct CsvDialect {
  char separator = ',';
  Quoting quoting = Quoting::Standard;
  bool skips_spaces = false;  // in front of a field
  bool skips_marks = false;   // a byte order mark in front of a record, as in joined files
  bool keeps_quotes = false;  // they belong to the fields
};

class CsvReader {
 public:
  explicit CsvReader(const CsvDialect& dialect);

  void add(ByteView text) { in_.append(text); }
  void end() { ended_ = true; }  // no more text comes
  // nullopt: more text has to come first, or there is no more.
  std::optional<CsvRecord> next();

 private:
  static constexpr std::size_t kRecordBytesMost = 32_MiB;
  static constexpr std::size_t kFieldsMost = 16384;  // as in a spreadsheet
  enum class State { Begin, Plain, Quoted, AfterQuote };

  bool take(char c);           // true: the record is whole
  bool begins_escape() const;  // a backslash does
  void take_escaped(char c);
  void undo_screen_escapes();
  void take_unquoted(char c);
  void keep(char c);
  void refuse_quotes(const char* why);
  void end_field();
  CsvRecord finish();

  const CsvDialect dialect_;
  const bool has_quotes_;
  Bytes in_;
  std::size_t at_ = 0;
  std::size_t line_ = 1;
  bool ended_ = false, after_return_ = false;
  State state_ = State::Begin;
  bool begun_ = false;  // something of the record was read
  CsvRecord record_;
  std::string field_;
  bool is_quoted_ = false, is_null_ = false;  // the field
  bool in_escape_ = false, saw_backslash_quote_ = false;
  std::size_t bytes_ = 0;  // of the record
};

}  // namespace parley::api
