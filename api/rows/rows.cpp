#include "api/rows/rows.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/json/row_json.h"
#include "api/rows/csv_reader.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::size_t kLineBytesMost = 32_MiB, kColumnsBytesMost = 512;

Row wrong_row(std::size_t line, std::string why) { return {line, {}, {}, std::move(why)}; }

void add_value(Row& row, Bytes value) {
  const auto same = std::find(row.values.begin(), row.values.end(), value);
  if (same == row.values.end()) row.values.push_back(std::move(value));
}

// --- JSON Lines ---

Status take_values(const Json& json, Row& row) {
  const auto several = json.find("values");
  auto one = take_bytes(json, "value");
  if (!one) return one.error();
  if (one->has_value() == (several != json.end())) return invalid("a value is wanted, or values");
  if (*one) {
    add_value(row, std::move(**one));
    return Done{};
  }
  if (!several->is_array() || several->empty()) return invalid("values must be a list");
  for (const Json& item : *several) {
    if (!item.is_object()) return invalid("each of the values must be an object with a value");
    auto value = take_bytes(item, "value");
    if (!value) return value.error();
    if (!*value) return invalid("each of the values must be an object with a value");
    add_value(row, std::move(**value));
  }
  return Done{};
}

Row row_of(const Json& json, std::size_t line) {
  static constexpr std::array<std::string_view, 5> kFields = {"key", "key_base64", "value",
                                                              "value_base64", "values"};
  if (!json.is_object()) return wrong_row(line, "an object with a key and a value is wanted");
  for (const auto& [name, value] : json.items()) {
    if (std::find(kFields.begin(), kFields.end(), name) == kFields.end()) {
      return wrong_row(line, "there is no field '" + name.substr(0, 64) + "'");
    }
  }
  Row row{line, {}, {}, {}};
  auto key = take_bytes(json, "key");
  if (!key) return wrong_row(line, key.error().message);
  if (!*key || (*key)->empty()) return wrong_row(line, "there is no key");
  row.key = std::move(**key);
  if (const Status taken = take_values(json, row); !taken) {
    return wrong_row(line, taken.error().message);
  }
  return row;
}

class JsonRows final : public RowReader {
 public:
  void add(ByteView text) override { in_.append(text); }
  void end() override { ended_ = true; }
  std::optional<Row> next() override {
    while (true) {
      const std::size_t end = in_.find('\n', looked_to_);
      if (end == in_.npos && !ended_) {
        in_.erase(0, std::exchange(at_, 0));
        looked_to_ = in_.size();
        if (looked_to_ <= kLineBytesMost) return std::nullopt;
        in_.clear();  // what follows of this line is no JSON either
        looked_to_ = 0;
        return wrong_row(line_, "the line is too long");
      }
      if (at_ >= in_.size()) return std::nullopt;
      const std::size_t length = std::min(end, in_.size()) - at_;
      const std::string_view text = trimmed(std::string_view(in_).substr(at_, length));
      at_ = looked_to_ = std::min(end, in_.size() - 1) + 1;
      const std::size_t line = line_++;
      if (!text.empty()) return read(text, line);
    }
  }

 private:
  static Row read(std::string_view text, std::size_t line) {
    try {
      return row_of(Json::parse(text), line);
    } catch (const Json::parse_error& error) {
      const std::size_t column = std::min(error.byte, text.size());
      const std::string rest = " is no JSON, from column " + std::to_string(column) + " on";
      return wrong_row(line, is_utf8(text) ? "it" + rest : "it is no UTF-8: save it as UTF-8");
    } catch (const Json::exception&) {
      return wrong_row(line, "a number in it is too large");
    }
  }

  Bytes in_;
  std::size_t at_ = 0, looked_to_ = 0;  // where the line begins, and what has no line end
  std::size_t line_ = 1;
  bool ended_ = false;
};

// --- CSV ---

// By place in a record. What has a column for bytes needs none for text.
struct Columns {
  std::optional<std::size_t> key, value, key_base64, value_base64;
  bool are_enough() const { return (key || key_base64) && (value || value_base64); }
};

// Exported pages that were put together into one file each begin with it.
bool is_export_head(const CsvRecord& record) {
  static const std::vector<std::string> kNames = split_list(kCsvHead);
  return record.fields == kNames;
}

class CsvRows final : public RowReader {
 public:
  CsvRows(const CsvReader& reader, Columns columns, std::size_t first_line, std::size_t blank_most)
      : reader_(reader), columns_(columns), first_line_(first_line), blank_left_(blank_most) {}

  void add(ByteView text) override { reader_.add(text); }
  void end() override { reader_.end(); }
  std::optional<Row> next() override {
    while (auto record = reader_.next()) {
      if (record->line < first_line_) continue;
      if (!record->is_blank() && !is_export_head(*record)) return row_of(*record);
      if (blank_left_ == 0) return wrong_row(record->line, kTooManyBlankRows);
      --blank_left_;
    }
    return std::nullopt;
  }

 private:
  // The text, or the bytes that another column holds.
  static Result<Bytes> cell(const CsvRecord& record, const std::optional<std::size_t>& text,
                            const std::optional<std::size_t>& coded, const char* what) {
    if (coded && *coded < record.fields.size() && !record.fields[*coded].empty()) {
      auto bytes = from_base64(record.fields[*coded]);
      if (!bytes) return invalid(std::string(what) + "_base64 is no base64");
      return std::move(*bytes);
    }
    if (!text) return Bytes();
    if (*text >= record.fields.size()) {
      return invalid("the row has " + std::to_string(record.fields.size()) + " columns, and the " +
                     what + " is in number " + std::to_string(*text + 1));
    }
    if (!is_utf8(record.fields[*text])) {
      return invalid(std::string("the ") + what + " is no UTF-8: save the file as UTF-8");
    }
    return record.fields[*text];
  }
  Row row_of(const CsvRecord& record) const {
    if (!record.wrong.empty()) return wrong_row(record.line, record.wrong);
    auto key = cell(record, columns_.key, columns_.key_base64, "key");
    if (!key) return wrong_row(record.line, key.error().message);
    if (key->empty()) return wrong_row(record.line, "there is no key");
    auto value = cell(record, columns_.value, columns_.value_base64, "value");
    if (!value) return wrong_row(record.line, value.error().message);
    return {record.line, std::move(*key), {std::move(*value)}, {}};
  }

  CsvReader reader_;
  const Columns columns_;
  const std::size_t first_line_;
  std::size_t blank_left_;
};

std::optional<std::size_t> place_of(const CsvRecord& head, const std::string& name) {
  const std::string wanted = lower_case(name);
  for (std::size_t i = 0; i < head.fields.size(); ++i) {
    if (lower_case(trimmed(head.fields[i])) == wanted) return i;
  }
  return std::nullopt;
}

std::vector<CsvRecord> first_records(ByteView start, char separator) {
  constexpr std::size_t kLookedAt = 20;  // titles may stand above the names
  CsvReader reader(separator);
  reader.add(start);
  if (start.size() < kStartBytes) reader.end();
  std::vector<CsvRecord> records;
  while (records.size() < kLookedAt) {
    auto record = reader.next();
    if (!record) break;
    if (!record->is_blank()) records.push_back(std::move(*record));
  }
  return records;
}

Result<std::unique_ptr<RowReader>> numbered_rows(ByteView start, std::size_t key, std::size_t value,
                                                 std::size_t blank_most) {
  char best = ',';
  std::size_t most = 0, possible = 0;
  for (const char separator : {',', ';', '\t', '|'}) {
    const auto records = first_records(start, separator);
    const std::size_t fields = records.empty() ? 0 : records.front().fields.size();
    possible += fields >= std::max(key, value) ? 1 : 0;
    if (fields > most) {
      best = separator;
      most = fields;
    }
  }
  if (possible > 1) {
    return invalid(
        "it is not clear what separates the columns: name them in a first line, such as key,value");
  }
  return std::unique_ptr<RowReader>(std::make_unique<CsvRows>(
      CsvReader(best), Columns{key - 1, value - 1, {}, {}}, 1, blank_most));
}

std::size_t number_in(const std::string& text) {
  const bool digits =
      !text.empty() && text.size() < 6 && text.find_first_not_of("0123456789") == std::string::npos;
  return digits ? std::stoul(text) : 0;
}

// A field that any program reads back as it was.
std::string csv_field(ByteView text) {
  if (text.find_first_of("\",;\t\r\n") == text.npos && trimmed(text).size() == text.size()) {
    return std::string(text);
  }
  std::string out = "\"";
  for (const char c : text) out += c == '"' ? std::string("\"\"") : std::string(1, c);
  return out + "\"";
}

// Programs that edit tables lose other characters.
bool is_plain_text(ByteView bytes) {
  return is_utf8(bytes) && std::none_of(bytes.begin(), bytes.end(), [](char c) {
           const auto code = static_cast<unsigned char>(c);
           return code < ' ' && c != '\t' && c != '\n' && c != '\r';
         });
}

}  // namespace

std::optional<std::vector<std::string>> read_columns(std::string_view text) {
  if (text.empty()) return std::vector<std::string>{};
  const auto comma = text.find(',');
  if (text.size() > kColumnsBytesMost || comma == text.npos || comma != text.rfind(','))
    return std::nullopt;
  const std::string key(trimmed(text.substr(0, comma))), value(trimmed(text.substr(comma + 1)));
  if (key.empty() || value.empty()) return std::nullopt;
  return std::vector{key, value};
}

Result<std::unique_ptr<RowReader>> read_csv_rows(ByteView start, const CsvTerms& terms) {
  const std::vector<std::string>& columns = terms.columns;
  const bool named = !columns.empty();
  const std::string key = named ? columns[0] : "key", value = named ? columns[1] : "value";
  if (number_in(key) > 0 && number_in(value) > 0) {
    return numbered_rows(start, number_in(key), number_in(value), terms.blank_rows_most);
  }
  for (const char separator : {',', ';', '\t', '|'}) {
    for (const CsvRecord& head : first_records(start, separator)) {
      Columns found{place_of(head, key), place_of(head, value), {}, {}};
      if (!named) found.key_base64 = place_of(head, "key_base64");
      if (!named) found.value_base64 = place_of(head, "value_base64");
      if (!found.are_enough()) continue;
      // Who writes "key, value" goes on like that.
      const bool spaced = std::any_of(head.fields.begin() + 1, head.fields.end(),
                                      [](const auto& name) { return name.starts_with(' '); });
      return std::unique_ptr<RowReader>(std::make_unique<CsvRows>(
          CsvReader(separator, spaced), found, head.line + 1, terms.blank_rows_most));
    }
  }
  return invalid("no line names the columns '" + key + "' and '" + value + "': " + terms.advice);
}

Result<std::unique_ptr<RowReader>> read_rows(ByteView start,
                                             const std::vector<std::string>& columns) {
  const std::string_view text = trimmed(start);
  if (text.empty() || (columns.empty() && text.starts_with('{'))) {
    return std::unique_ptr<RowReader>(std::make_unique<JsonRows>());
  }
  if (columns.empty() && text.starts_with('[')) {
    return invalid("this is one JSON list, and an object on each line is wanted: jq -c '.[]'");
  }
  return read_csv_rows(start,
                       {columns,
                        "this is taken for CSV, so say which ones hold keys and values by "
                        "--columns NAME,NAME, or by --columns 1,2 where no line names them"});
}

std::string json_line(const client::ScannedKey& row) { return json_text(row_json(row)) + "\n"; }

std::string csv_line(ByteView key, ByteView value) {
  const bool plain_key = is_plain_text(key), plain_value = is_plain_text(value);
  return (plain_key ? csv_field(key) : "") + "," + (plain_value ? csv_field(value) : "") + "," +
         (plain_key ? "" : to_base64(key)) + "," + (plain_value ? "" : to_base64(value)) + "\r\n";
}

}  // namespace parley::api
