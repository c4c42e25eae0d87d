// The formats of exports and imports: their fields, and the options that choose among them. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::api {

inline constexpr std::array<std::string_view, 9> kJsonFields = {
    "key", "key_base64", "value", "value_base64", "values",
    "ttl", "expires_at", "type",  "siblings"};
inline constexpr std::array<std::string_view, 4> kCsvColumns = {"key", "value", "key_base64",
                                                                "value_base64"};
inline constexpr std::string_view kExpiryColumn = "expires_at";  // may follow them
inline constexpr std::string_view kTypeColumn = "value_type";    // may come last

// Excel needs it in front of a file to know that this is UTF-8.
inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
// A spreadsheet takes a cell that begins with it for text.
inline constexpr char kTextMark = '\'';
// Of one import through a port, and so of one page of an export.
inline constexpr std::size_t kMaxImportBytes = 8_MiB;

enum class RowFormat : std::uint8_t { JsonLines, Csv, Tsv };
// Of "jsonl", "csv" or "tsv".
std::optional<RowFormat> row_format_of(std::string_view name);

struct ExportOptions {
  RowFormat format = RowFormat::JsonLines;
  bool spreadsheet = false;  // cells that a spreadsheet might change get kTextMark
  bool with_expiry = false;  // a table has kExpiryColumn
  bool with_types = false;   // and kTypeColumn
  bool is_exact = false;     // cells stay as they are, even formulas
};

// How a cell holds separators and line ends. Auto is Standard, unless the file speaks against it.
// cqlsh escapes text for the screen, and then once more for CSV. dsbulk escapes only within quotes.
enum class Quoting : std::uint8_t { Auto, Standard, Backslash, None, Cqlsh, Dsbulk };

// Some columns of a table make the key of each row, and the others its value, a JSON object.
struct TableOptions {
  std::vector<std::string> key_columns;
  // It gets the texts of these columns. InvalidArgument: why they make no key.
  std::function<Result<Bytes>(const std::vector<std::string>&)> make_key;
  std::vector<std::string> json_columns = {};  // of CSV, whose other cells are strings
  std::vector<std::string> names = {};         // of the columns of CSV, in place of a header
  // It gets a cell with text and its place among key_columns. InvalidArgument: why it is in doubt.
  std::function<Status(std::size_t, std::string_view)> check_cell = nullptr;
};

// The options of an import on every port, as they were typed. An empty text is the default.
struct ImportWords {
  std::string columns = {}, separator = {}, quoting = {}, header = {};
  std::string encoding = {}, expiry = {}, db = {};
  std::optional<std::string> null_text = {};
};

struct ImportOptions {
  std::vector<std::string> columns = {};  // of keys and of values; empty: as in an export
  char separator = 0;                     // 0: the file shows it
  Quoting quoting = Quoting::Auto;
  bool keeps_quotes = false;  // with Quoting::Backslash, as PostgreSQL's text format needs it
  // All lines below it are rows. 0: there is no header; nullopt: the file shows it.
  std::optional<std::size_t> header_line = {};
  std::string encoding = {};                  // as iconv names it; empty: UTF-8
  std::optional<std::string> null_text = {};  // of CSV; nullopt: as is usual with its quoting
  std::string expiry_field = {}, expiry_unit = {};
  bool ignores_expiry = false;
  std::optional<std::uint64_t> database = {};  // the only one to take from a dump of Redis
  // What stands around the name of an option in a message: "--columns 1,2" or "columns=1,2".
  std::string_view before_name = "--", after_name = " ";
  bool may_have_lost_line_ends = false;    // as by `curl -d`
  std::size_t max_blank_rows = SIZE_MAX;   // with repeated headers
  std::size_t max_line_values = 10'000;    // in a line of JSON
  std::optional<TableOptions> table = {};  // instead of `columns`
  bool offers_tables = false;              // messages may point to --key

  // InvalidArgument: which of them is wrong.
  Status read(const ImportWords& words);
  // Whether the keys and values are where an export has them.
  bool has_own_fields() const;
  // Whether the file may have underlines, or the byte order marks of joined files. Programs that
  // write escapes add neither.
  bool may_be_decorated() const;
  std::string spell(std::string_view name, std::string_view value) const;
  // The end of a message about columns that are not those of an export. It may be empty.
  std::string table_advice() const;
  // Where the keys and the values are, from 0 on, if the columns are given by number.
  std::optional<std::array<std::size_t, 2>> places() const;
};

// 3 of "3", and 0 of a name.
std::size_t column_number(const std::string& text);
// The two names or numbers of "sku,unit price"; none of an empty text. nullopt: they are not two,
// or far too long.
std::optional<std::vector<std::string>> read_columns(std::string_view text);

// "value" of "value" and "value_base64", and the same for keys. Empty for any other name.
std::string_view export_field_of(std::string_view name);

inline constexpr std::array<std::pair<const char*, const char*>, 4> kExpiryUnits = {
    {{"unix", " for seconds since 1970"},
     {"unix-ms", " for milliseconds since 1970, as from RIOT"},
     {"s", " for seconds, as from redis-dump"},
     {"ms", " for milliseconds"}}};

struct NamedSeparator {
  char separator;
  std::string_view name;
};
// Those that are found without an option.
inline constexpr std::array<NamedSeparator, 4> kSeparators = {
    {{',', "comma"}, {';', "semicolon"}, {'\t', "tab"}, {'|', "pipe"}}};

}  // namespace parley::api
