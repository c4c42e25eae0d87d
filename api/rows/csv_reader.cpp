#include "api/rows/csv_reader.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/parse_number.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr const char* kNotOfCqlsh =
    "a backslash is not escaped as cqlsh does it on Python 3.10 or later: export the table with "
    "that";

}  // namespace

bool CsvRecord::is_blank() const {
  return wrong.empty() && !quotes &&
         std::all_of(fields.begin(), fields.end(),
                     [](const std::string& field) { return trimmed(field).empty(); });
}

std::size_t CsvRecord::used_width() const {
  std::size_t width = fields.size();
  while (width > 0 && trimmed(fields[width - 1]).empty()) --width;
  return width;
}

// Programs that write tabs and escapes leave quotes as they are.
CsvReader::CsvReader(const CsvDialect& dialect)
    : dialect_(dialect),
      has_quotes_(dialect.quoting != Quoting::None && !dialect.keeps_quotes &&
                  (dialect.quoting != Quoting::Backslash || dialect.separator != '\t')) {}

void CsvReader::keep(char c) {
  if (bytes_ <= kRecordBytesMost) field_ += c;
}

void CsvReader::refuse_quotes(const char* why) {
  record_.wrong = why;
  record_.has_stray_quote = true;
  if (saw_backslash_quote_ && dialect_.quoting != Quoting::Backslash &&
      dialect_.quoting != Quoting::Cqlsh && dialect_.quoting != Quoting::Dsbulk)
    record_.has_escaped_quote = true;
}

bool CsvReader::begins_escape() const {
  if (dialect_.quoting == Quoting::Dsbulk) return state_ == State::Quoted;
  return (dialect_.quoting == Quoting::Backslash || dialect_.quoting == Quoting::Cqlsh) &&
         state_ != State::AfterQuote;
}

// cqlsh shows control characters as Python does, up to U+00A0.
void CsvReader::undo_screen_escapes() {
  if (field_.find('\\') == field_.npos) return;
  // An older Python puts such a field in quotes instead of escaping it again.
  if (is_quoted_ && field_.find(dialect_.separator) == field_.npos) record_.wrong = kNotOfCqlsh;
  constexpr std::string_view kLetters = "\\nrt", kMeant = "\\\n\r\t";
  const std::string shown = std::exchange(field_, {});
  for (std::size_t at = 0; at < shown.size(); ++at) {
    if (shown[at] != '\\') {
      field_ += shown[at];
    } else if (const auto known = kLetters.find(shown[++at]); known != kLetters.npos) {
      field_ += kMeant[known];
    } else if (const auto code = shown[at] == 'x' && at + 2 < shown.size()
                                     ? parse_number<std::uint8_t>(shown.substr(at + 1, 2), 16)
                                     : std::nullopt;
               code && *code <= 0xa0) {
      if (*code >= 0x80) field_ += '\xc2';  // in UTF-8
      field_ += static_cast<char>(*code);
      at += 2;
    } else {
      record_.wrong = kNotOfCqlsh;
    }
  }
}

void CsvReader::end_field() {
  if (dialect_.quoting == Quoting::Cqlsh && record_.wrong.empty()) undo_screen_escapes();
  if (record_.fields.size() == kFieldsMost) {
    if (record_.wrong.empty()) record_.wrong = "the row has too many columns";
  } else if (bytes_ <= kRecordBytesMost) {
    if (is_null_ && field_.size() == 1) record_.nulls.push_back(record_.fields.size());
    record_.quoted.push_back(is_quoted_);
    record_.fields.push_back(std::move(field_));
  }
  field_.clear();
  is_quoted_ = is_null_ = in_escape_ = saw_backslash_quote_ = false;
  state_ = State::Begin;
}

CsvRecord CsvReader::finish() {
  end_field();
  begun_ = false;
  bytes_ = 0;
  return std::exchange(record_, {});
}

bool CsvReader::take(char c) {
  if (!begun_) {
    begun_ = true;
    record_.line = line_;
  }
  const bool ends_line = c == '\n' || c == '\r';
  if (ends_line && !(c == '\n' && after_return_)) ++line_;
  after_return_ = c == '\r';
  if (++bytes_ > kRecordBytesMost && record_.wrong.empty()) {
    record_.wrong = state_ == State::Quoted ? "the row is too long; does a quoted field not end?"
                                            : "the row is too long";
    field_.clear();
  }
  if (std::exchange(in_escape_, false)) {
    take_escaped(c);
  } else if (c == '\\' && begins_escape()) {
    in_escape_ = true;
  } else if (state_ != State::Quoted) {
    if (ends_line) return true;
    take_unquoted(c);
  } else if (c == '"') {
    if (field_.ends_with('\\')) saw_backslash_quote_ = true;
    state_ = State::AfterQuote;
  } else {
    keep(c);
    record_.quotes = true;
  }
  return false;
}

// The escapes that MySQL and PostgreSQL write. Any other character stands for itself.
void CsvReader::take_escaped(char c) {
  constexpr std::string_view kLetters = "0bfnrtvZ", kMeant("\0\b\f\n\r\t\v\x1a", kLetters.size());
  if (c == '.' && dialect_.quoting == Quoting::Backslash) record_.escapes_point = true;
  if (c == '"' && state_ != State::Quoted) record_.looks_like_cqlsh = true;
  if (dialect_.quoting != Quoting::Backslash && c != '\\' && c != '"') {
    record_.wrong = dialect_.quoting == Quoting::Cqlsh
                        ? kNotOfCqlsh
                        : "a backslash within quotes is not escaped as dsbulk does it";
  }
  const auto known = kLetters.find(c);
  keep(known == kLetters.npos ? c : kMeant[known]);
  is_null_ = c == 'N';
  if (state_ == State::Begin) state_ = State::Plain;
}

void CsvReader::take_unquoted(char c) {
  if (c == dialect_.separator) return end_field();
  if (c == '"' && has_quotes_ && state_ != State::Plain) {
    if (state_ == State::AfterQuote) keep(c);  // two of them stand for one
    is_quoted_ = true;
    state_ = State::Quoted;
    return;
  }
  if (c == ' ' && state_ == State::AfterQuote) return;
  if (c == ' ' && state_ == State::Begin && dialect_.skips_spaces) return;
  if (std::exchange(state_, State::Plain) == State::AfterQuote) {
    refuse_quotes("there is text behind a field's closing quote");
    if (line_ > record_.line) {
      record_.wrong +=
          " in line " + std::to_string(line_) + ", and all lines up to there are left out";
    }
    return;
  }
  keep(c);
  if (dialect_.skips_marks && bytes_ == kByteOrderMark.size() && field_ == kByteOrderMark) {
    record_.had_mark = true;
    field_.clear();
    state_ = State::Begin;
  }
}

std::optional<CsvRecord> CsvReader::next() {
  while (at_ < in_.size()) {
    const char c = in_[at_++];
    const bool ended_before = !begun_ && std::exchange(after_return_, after_return_ && begun_);
    if (ended_before && c == '\n') continue;  // the second half of a line end
    if (take(c)) return finish();
  }
  in_.clear();
  at_ = 0;
  if (!ended_ || !begun_) return std::nullopt;
  if (state_ == State::Quoted) {
    refuse_quotes("a quoted field begins in this row and does not end");
    field_.clear();
  }
  if (in_escape_) record_.wrong = "the file ends inside an escape";
  record_.has_line_end = false;
  return finish();
}

}  // namespace parley::api
