// The rows of a CSV file whose layout is known.
#include <algorithm>
#include <set>
#include <utility>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "api/rows/csv_layout.h"
#include "api/rows/foreign_fields.h"
#include "api/rows/json_rows.h"
#include "api/rows/table_rows.h"
#include "base/collection.h"
#include "base/text.h"

namespace parley::api {
namespace {

// "(2 rows)", with which psql and sqlcmd end.
bool is_row_count(const CsvRecord& record) {
  const std::string_view text = record.cell(0);
  if (record.fields.size() != 1 || !text.starts_with('(')) return false;
  const auto rest = text.substr(std::min(text.find_first_not_of("0123456789", 1), text.size()));
  return rest == " row)" || rest == " rows)" || rest == " rows affected)";
}

// False for C:\dir, since a program that escapes would have doubled the backslash.
bool may_be_escaped(const CsvRecord& record, std::size_t place) {
  const std::string_view cell = record.cell(place);
  for (auto at = cell.find('\\'); at != cell.npos; at = cell.find('\\', at + 2)) {
    if (at + 1 < cell.size() && !ByteView("\\\"0NZbfnrtv").contains(cell[at + 1])) return false;
  }
  return !cell.contains('"') || !record.quoted[place];  // it would not double quotes
}

class CsvRows final : public RowReader {
 public:
  CsvRows(CsvLayout layout, ImportOptions options)
      : layout_(std::move(layout)), options_(std::move(options)), reader_(layout_.dialect) {
    const CsvColumns& columns = layout_.columns;
    known_names_.insert(columns.names.begin(), columns.names.end());
    known_names_.erase("");
    for (const std::size_t place : {columns.key.text, columns.key.base64}) {
      if (place < columns.names.size()) key_places_.insert(place);
    }
    if (!options_.table) return;
    for (const auto& name : options_.table->key_columns)
      key_places_.insert(place_of_column(columns, name));
    for (const auto& name : options_.table->json_columns)
      json_places_.insert(place_of_column(columns, name));
  }

  void add(ByteView text) override { reader_.add(text); }
  void end() override {
    reader_.end();
    has_ended_ = true;
  }
  std::optional<Row> next() override {
    while (auto record = reader_.next()) {
      if (record->line < layout_.first_line) continue;
      auto skipped = skips(*record);
      if (skipped && !*skipped)
        return title_line_ > 0 ? lone_title() : row_at(record->line, row_of(*record));
      if (++skipped_ > options_.max_blank_rows)
        skipped = doubt("there are too many blank rows: take them out");
      if (!skipped) return wrong_row(record->line, skipped.error());
    }
    if (has_ended_ && title_line_ > 0) return lone_title();
    return std::nullopt;
  }

 private:
  Row lone_title() {
    return wrong_row(std::exchange(title_line_, 0),
                     may_be_no_row("this repeats a title, but no header follows: remove it"));
  }

  Error may_be_no_row(const std::string& why) const {
    return doubt(why + "; if it is a row, say " + header_advice(layout_.header_line, options_));
  }

  // Spaces are data where the file's form is known, and where they could be a whole row.
  bool is_blank(const CsvRecord& record) const {
    const bool has_data = !options_.may_be_decorated() &&
                          record.fields.size() == layout_.columns.width &&
                          !std::ranges::all_of(record.fields, &std::string::empty);
    return record.is_blank() && !has_data;
  }

  // Files that were joined repeat their titles and headers. An error: the columns change.
  Result<bool> skips(const CsvRecord& record) {
    CsvColumns& columns = layout_.columns;
    if (is_blank(record) || record.is_end_mark()) return true;
    if (options_.header_line) return false;
    if (is_row_count(record)) {
      if (columns.width == 1) return may_be_no_row("this may be a count of rows: remove it");
      return true;
    }
    if (!record.wrong.empty()) return false;
    const auto header = read_header(record, options_);
    if (header && header->is_export) {
      columns = *header;
      layout_.short_width = title_line_ = 0;
      return true;
    }
    if (columns.is_export) return false;
    const auto is_title = [&](const CsvRecord& title) { return title.fields == record.fields; };
    const bool repeats =
        header && header->names == columns.names && header->fields == columns.fields;
    if (columns.width > 1 && (repeats || std::ranges::any_of(layout_.titles, is_title))) {
      if (repeats || record.fields.size() == columns.width) title_line_ = repeats ? 0 : record.line;
      return true;
    }
    if (record.had_mark)
      return may_be_no_row(
          "a byte order mark shows that a second file begins here: import each by itself");
    if ((header && !options_.table) || has_names(record) ||
        (options_.table && lacks_usual_digits(record)))
      return may_be_no_row("this may be a second header: import each part by itself");
    return false;
  }

  // Tells whether the record has two of the header's names, that of a key's column, or in a table
  // one in its own column.
  bool has_names(const CsvRecord& record) const {
    const std::vector<std::string>& known = layout_.columns.names;
    const std::vector<std::string> names = names_in(record);
    std::set<std::string_view> shared;
    for (std::size_t place = 0; place < names.size(); ++place) {
      if (!known_names_.contains(names[place])) continue;
      const auto is_named = [&](std::size_t at) { return known[at] == names[place]; };
      shared.insert(names[place]);
      if (shared.size() > 1 || std::ranges::any_of(key_places_, is_named) ||
          (options_.table && place < known.size() && is_named(place)))
        return true;
    }
    return false;
  }

  // Tells whether the record has no digit, but has text in a column that has only held numbers.
  bool lacks_usual_digits(const CsvRecord& record) {
    const bool is_first = only_numbers_.empty();
    only_numbers_.resize(layout_.columns.width, true);
    bool has_digit = false, has_text_for_number = false;
    for (std::size_t place = 0; place < only_numbers_.size(); ++place) {
      const std::string_view cell = trimmed(record.cell(place));
      has_digit = has_digit || cell.find_first_of("0123456789") != cell.npos;
      if (is_number(cell) || ((cell.empty() || cell == options_.null_text) && !is_first)) continue;
      has_text_for_number = has_text_for_number || (only_numbers_[place] && !is_first);
      only_numbers_[place] = false;
    }
    return has_text_for_number && !has_digit && record.nulls.empty();
  }

  // Empty cells at the end do not count, unless they may come from a cell that was split.
  Status check_width(const CsvRecord& record) {
    CsvColumns& columns = layout_.columns;
    const std::size_t cells = record.fields.size();
    if (columns.width == 0 && cells >= columns.used_width) columns.width = cells;
    const bool only_empty_differ =
        cells >= columns.used_width && record.used_width() <= columns.used_width;
    if (cells == columns.width || cells == layout_.short_width ||
        (only_empty_differ &&
         (columns.used_width == 2 || cells < columns.width || cells == layout_.usual_width))) {
      return Done{};
    }
    const std::size_t width = std::max(columns.width, columns.used_width);
    const char* advice = cells > width         ? ": put a cell that holds the separator in quotes"
                         : record.has_line_end ? ": empty cells need their separators too"
                                               : ": the file may be cut short";
    return invalid("the row has " + std::to_string(cells) + (cells == 1 ? " cell" : " cells") +
                   (layout_.header_line == 0 ? ", and other rows have " : ", and the header has ") +
                   std::to_string(width) + advice);
  }

  // A row that is cut in its last column still has all its cells. These programs end every line.
  bool may_be_cut(const CsvRecord& record) const {
    const CsvColumns& columns = layout_.columns;
    if (record.has_line_end || record.quoted.back()) return false;
    if (options_.quoting == Quoting::Cqlsh || options_.quoting == Quoting::Dsbulk) return true;
    if (!columns.is_export) return false;
    if (columns.type != CsvField::kNowhere) return record.cell(columns.type).empty();
    if (columns.expiry != CsvField::kNowhere) return record.cell(columns.expiry).empty();
    return record.cell(columns.value.text).empty() &&
           !record.cell(columns.value.base64).ends_with('=');
  }

  std::string_view text_at(const CsvRecord& record, std::size_t place) const {
    std::string_view text = record.cell(place);
    if (!text.empty() && place < layout_.padded_width && !record.quoted[place])
      text = trimmed(text);
    if (layout_.columns.has_text_marks && text.starts_with(kTextMark)) text.remove_prefix(1);
    return text;
  }

  // Programs that write tabs or pipes often quote nothing. Then a cell in quotes has no need of
  // them, or has swallowed the rows up to the next quote.
  bool may_own_its_quotes(const CsvRecord& record, std::size_t place) const {
    const char separator = layout_.dialect.separator;
    if ((separator != '\t' && separator != '|') || !record.quoted[place]) return false;
    // A program that quotes all text does so in the header too, or in the whole row.
    const bool has_bare_cell = std::ranges::count(record.quoted, false) > 0;
    if (record.quoted[0] && !(layout_.has_bare_header && has_bare_cell)) return false;
    const std::string_view text = record.cell(place);
    return text.find_first_of("\",;|\t\r\n") == text.npos ||
           text.find(separator, text.find('\n')) != text.npos;
  }

  // A named quoting settles all of this.
  Status check_no_other_quoting(const CsvRecord& record, std::size_t place) {
    const std::string_view text = text_at(record, place);
    if (options_.quoting != Quoting::Auto || text.empty()) return Done{};
    const bool is_bare = !record.quoted[place];
    const bool is_key = place == layout_.columns.key.text || key_places_.contains(place);
    if (is_bare && trimmed(text) != text && !layout_.columns.has_text_marks &&
        (is_key || layout_.header_line == 0)) {
      return doubt("there are spaces around " + shown_field(trimmed(text)) +
                   ": remove them, or keep them with " + options_.spell("quoting", "standard"));
    }
    if (layout_.columns.is_export) return Done{};
    if (text.contains('\\') && !has_no_escapes_ && !(is_bare && text == "\\N")) {
      if (may_be_escaped(record, place)) return escapes_doubt(options_);
      has_no_escapes_ = true;
    }
    if (!may_own_its_quotes(record, place)) return Done{};
    return doubt("the quotes around a cell may belong to it: " + options_.spell("quoting", "none") +
                 " keeps all quotes, and " + options_.spell("quoting", "standard") +
                 " takes them off");
  }

  // Without --key a cell is text, unless its quoting has a way to write null.
  Result<bool> is_null(const CsvRecord& record, std::size_t place) const {
    const bool is_table = options_.table.has_value();
    if (place >= record.fields.size()) return is_table;
    if (std::ranges::contains(record.nulls, place)) return true;
    if (record.quoted[place]) return false;
    const std::string_view text = text_at(record, place);
    if (options_.null_text) return text == *options_.null_text;
    if (layout_.columns.is_export || options_.keeps_quotes) return false;
    const Quoting quoting = options_.quoting;
    if (quoting == Quoting::Dsbulk) return text.empty();
    const bool is_plain = quoting == Quoting::Auto || quoting == Quoting::Standard;
    if (text.empty() && is_plain) return is_table;
    const bool has_escapes = quoting == Quoting::Backslash;
    const bool may_be_null =
        text.empty()     ? is_table || quoting == Quoting::Cqlsh
        : text == "NULL" ? is_table || has_escapes
                         : text == "\\N" && (is_table ? !has_escapes : quoting == Quoting::Auto);
    if (!may_be_null) return false;
    const auto option = [this](std::string_view word) {
      return options_.spell("null", options_.offers_tables ? "'" + Bytes(word) + "'" : Bytes(word));
    };
    return doubt((text.empty() ? "an empty cell" : Bytes(text)) + " may be null or text: say " +
                 option(text) + " if it is null, or " +
                 option(is_table && is_plain ? "" : "<null>") +
                 " if it is text; if it may be both, export null as another text");
  }

  Result<Bytes> bytes_of(const CsvRecord& record, CsvField field, const std::string& what) {
    const std::string_view text = text_at(record, field.text),
                           coded = text_at(record, field.base64);
    if (!coded.empty()) {
      auto bytes = from_base64(std::string(coded));
      if (!text.empty() && bytes != text) {
        return invalid("both " + what + " and " + what + "_base64 are filled: empty one of them");
      }
      if (!bytes) return invalid(what + "_base64 is no base64");
      return std::move(*bytes);
    }
    const auto is_missing = is_null(record, field.text);
    if (!is_missing) return is_missing.error();
    if (*is_missing) return invalid("the " + what + " is null");
    if (const Status plain = check_no_other_quoting(record, field.text); !plain)
      return plain.error();
    return Bytes(text);
  }

  Result<Bytes> collection_of(const CsvRecord& record, ValueType type) const {
    const CsvField field = layout_.columns.value;
    const std::string_view text = text_at(record, field.text),
                           coded = text_at(record, field.base64);
    if (text.empty() == coded.empty())
      return invalid(std::string("a ") + to_text(type) + " needs either value or value_base64");
    auto json = parse_value_json(text.empty() ? coded : text, options_.max_line_values);
    if (!json) return invalid(std::string("the ") + to_text(type) + ": " + json.error().message);
    return stored_collection(type, *json, text.empty());
  }

  Result<ValueType> type_of(const CsvRecord& record) const {
    const std::string name = lower_case(trimmed(text_at(record, layout_.columns.type)));
    if (name.empty()) return ValueType::String;
    const auto type = parse_value_type(name);
    if (layout_.columns.has_base64()) {
      if (!type) return invalid(std::string("value_type must be ") + kTypeNames);
      return *type;
    }
    if (!type || *type == ValueType::String || !options_.columns.empty()) return ValueType::String;
    return doubt(
        "value_type is read only beside the columns key_base64 and value_base64: add them, or "
        "store all values as strings with " +
        options_.spell("columns", "key,value"));
  }

  Result<Json> cell_of_table(const CsvRecord& record, std::size_t place) {
    const auto is_missing = is_null(record, place);
    if (!is_missing) return is_missing.error();
    if (*is_missing) return Json();
    if (const Status plain = check_no_other_quoting(record, place); !plain) return plain.error();
    const std::string_view text = text_at(record, place);
    return json_places_.contains(place) ? json_cell(layout_.columns.fields[place], text)
                                        : Result<Json>(Json(Bytes(text)));
  }

  Result<Row> row_of_table(const CsvRecord& record) {
    const CsvColumns& columns = layout_.columns;
    Json::object_t fields;
    fields.reserve(columns.width);
    std::size_t json_bytes = 0;
    for (std::size_t place = 0; place < std::max(columns.width, record.fields.size()); ++place) {
      if (place >= columns.width || columns.fields[place].empty()) {
        if (trimmed(record.cell(place)).empty()) continue;
        return invalid("column " + std::to_string(place + 1) + " has no name: give it one");
      }
      auto cell = cell_of_table(record, place);
      if (!cell) return cell.error();
      if (cell->is_binary()) json_bytes += cell->get_binary().size();
      if (json_bytes > kMaxRowValueBytes) return too_large_row();
      fields.emplace_back(columns.fields[place], std::move(*cell));
    }
    return table_row(fields, options_);
  }

  Status check_form(const CsvRecord& record) {
    const bool has_escapes = options_.quoting == Quoting::Backslash;
    if (record.has_escaped_quote)
      return doubt(record.wrong + "; " + escapes_doubt(options_).message);
    if (record.has_stray_quote && (layout_.dialect.separator != ',' || has_escapes)) {
      return invalid(record.wrong + "; " +
                     options_.spell("quoting", has_escapes ? "postgres" : "none") +
                     " keeps all quotes");
    }
    if (!record.wrong.empty()) return invalid(record.wrong);
    if (has_escapes && !options_.keeps_quotes && record.looks_like_cqlsh)
      return doubt("this looks like a file of cqlsh: " + escapes_doubt(options_).message);
    if (Status fits = check_width(record); !fits) return fits;
    if (!may_be_cut(record)) return Done{};
    return invalid("the file may be cut short in this row: if it is whole, add a line end");
  }

  Result<Row> row_of(const CsvRecord& record) {
    if (const Status sound = check_form(record); !sound) return sound.error();
    if (options_.table) return row_of_table(record);
    const CsvColumns& columns = layout_.columns;
    auto key = bytes_of(record, columns.key, "key");
    if (!key) return key.error();
    if (key->empty()) return invalid("there is no key");
    const auto type = type_of(record);
    if (!type) return type.error();
    auto value = *type == ValueType::String ? bytes_of(record, columns.value, "value")
                                            : collection_of(record, *type);
    if (!value) return value.error();
    const auto expiry = read_any_expiry(
        options_.expiry_field.empty() ? kExpiryColumn : std::string_view(options_.expiry_field),
        text_at(record, columns.expiry), options_);
    if (!expiry) return expiry.error();
    return Row{0, std::move(*key), {std::move(*value)}, {}, false, {*expiry}, {*type}};
  }

  CsvLayout layout_;
  const ImportOptions options_;
  CsvReader reader_;
  std::size_t skipped_ = 0;
  std::size_t title_line_ = 0;  // It is that of a repeated title, until a header follows.
  bool has_ended_ = false;
  bool has_no_escapes_ = false;        // a backslash has shown that
  std::set<std::string> known_names_;  // of the header
  std::set<std::size_t> key_places_, json_places_;
  std::vector<bool> only_numbers_;  // for each column of a table, in the rows so far
};

}  // namespace

Result<std::unique_ptr<RowReader>> read_csv_rows(ByteView start, const ImportOptions& options) {
  auto layout = find_layout(start, options);
  if ((!layout || layout->header_line == 0) && begins_as_json(start)) {
    return invalid("this is JSON, not CSV: say " + options.spell("format", "jsonl"));
  }
  if (!layout) return layout.error();
  if (options.database)
    return invalid(options.spell("db", "N") + " is for the JSON of Redis tools");
  return std::unique_ptr<RowReader>(std::make_unique<CsvRows>(std::move(*layout), options));
}

}  // namespace parley::api
