#include "api/rows/csv_reader.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace parley::api {

bool CsvRecord::is_blank() const {
  return wrong.empty() && !quotes &&
         std::all_of(fields.begin(), fields.end(),
                     [](const std::string& field) { return trimmed(field).empty(); });
}

void CsvReader::end_field() {
  if (record_.fields.size() == kFieldsMost) {
    if (record_.wrong.empty()) record_.wrong = "the row has too many columns";
  } else if (bytes_ <= kRecordBytesMost) {
    record_.fields.push_back(std::move(field_));
  }
  field_.clear();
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
    record_.wrong = "the row is too long; does a quoted field not end?";
    field_.clear();
  }
  if (state_ == State::Quoted) {
    if (c == '"') {
      state_ = State::AfterQuote;
    } else if (record_.wrong.empty()) {
      field_ += c;
      record_.quotes = true;
    }
    return false;
  }
  if (ends_line) return true;
  if (c == separator_) {
    end_field();
  } else if (c == '"' && state_ == State::Begin) {
    state_ = State::Quoted;
  } else if (c == '"' && state_ == State::AfterQuote) {
    field_ += c;  // two of them stand for one
    state_ = State::Quoted;
  } else if (c == ' ' && state_ == State::Begin && spaced_) {
  } else if (state_ == State::AfterQuote) {
    if (c == ' ') return false;
    record_.wrong = "there is text behind a field's closing quote";
    state_ = State::Plain;
  } else {
    state_ = State::Plain;
    if (bytes_ <= kRecordBytesMost) field_ += c;
  }
  return false;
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
    record_.wrong = "a quoted field begins in this row and does not end";
    field_.clear();
  }
  return finish();
}

}  // namespace parley::api
