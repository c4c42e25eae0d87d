#include "api/rows/csv_layout.h"

#include <algorithm>
#include <span>
#include <utility>

#include "api/json/result_json.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::size_t kSampleRecords = 100, kMaxTitles = 19;
constexpr const char* kNoLineEnds =
    "the text has no line ends: curl -d removes them, so use --data-binary; if it is only one "
    "line, add a line end";
constexpr const char* kLongHeader = "this is too long for the first line of a table";

using Records = std::span<const CsvRecord>;

// The first records that are not blank, as one separator divides them.
struct Sample {
  NamedSeparator by;
  std::vector<CsvRecord> records;
};

// A first line "sep=;" tells Excel the separator. 0: there is none.
char hinted_separator(ByteView start) {
  std::string_view line = first_line_of(start.substr(0, 8));
  if (line.size() == 7 && line.front() == '"') line = line.substr(1, 5);
  return line.size() == 5 && lower_case(line).starts_with("sep=") ? line.back() : '\0';
}

Sample sample_of(ByteView start, NamedSeparator by, const ImportOptions& options) {
  CsvReader reader({.separator = by.separator,
                    .quoting = options.quoting,
                    .keeps_quotes = options.keeps_quotes});
  reader.add(start);
  reader.end();
  Sample sample{by, {}};
  while (sample.records.size() < kSampleRecords) {
    auto record = reader.next();
    if (!record) break;
    const bool is_renamed = options.table && !options.table->names.empty();
    if (record->line < options.header_line.value_or(0) + (is_renamed ? 1 : 0)) continue;
    if (!record->has_line_end && start.size() >= kStartBytes) {  // it goes on behind the start
      if (!sample.records.empty()) break;
      record->wrong.clear();
    }
    const bool is_hint = record->line == 1 && hinted_separator(start) != 0;
    if (!record->is_blank() && !is_hint) sample.records.push_back(std::move(*record));
  }
  return sample;
}

std::vector<Sample> samples_of(ByteView start, const ImportOptions& options) {
  const char known = options.separator != 0 ? options.separator : hinted_separator(start);
  std::vector<Sample> samples;
  if (known != 0) samples.push_back(sample_of(start, {known, ""}, options));
  // A header counts for more than the hint.
  if (options.separator != 0 || (known != 0 && options.places())) return samples;
  for (const NamedSeparator& by : kSeparators) {
    samples.push_back(sample_of(start, by, options));
  }
  return samples;
}

template <typename Test>
std::size_t count_of(Records records, Test test) {
  return static_cast<std::size_t>(std::count_if(records.begin(), records.end(), test));
}

std::size_t count_of_width(Records records, std::size_t width) {
  return count_of(records, [width](const CsvRecord& one) { return one.fields.size() == width; });
}

bool are_numbers(Records rows, std::size_t place) {
  return count_of(rows, [place](const CsvRecord& row) { return !is_number(row.cell(place)); }) == 0;
}

// --- Files with a header ---

// Lines above the header are titles, unless they may be rows of a sorted file or of another table.
Status check_titles(Records titles, const CsvRecord& header, const CsvColumns& columns,
                    const ImportOptions& options) {
  const bool is_set_apart = !titles.empty() && titles.back().line + 1 < header.line;
  const auto is_wide = [](const CsvRecord& title) { return title.used_width() > 1; };
  for (const CsvRecord& title : titles) {
    const bool may_be_row = title.used_width() >= columns.used_width ||
                            (!is_set_apart && (is_wide(title) || columns.is_export));
    if ((may_be_row && title.fields.size() == columns.width) ||
        (is_wide(title) && count_of(titles, is_wide) > 1)) {
      return invalid(at_line(title.line, "this may be a row or a header, but line " +
                                             std::to_string(header.line) +
                                             " names the columns: check their names, move the "
                                             "header to the top, or say " +
                                             header_advice(header.line, options)));
    }
  }
  return Done{};
}

// Who writes "key  , value" goes on like that. A space at only some names may be a slip.
void find_padding(const CsvRecord& header, bool is_underlined, CsvLayout& layout) {
  const std::size_t width = header.fields.size();
  if (!is_underlined && header.used_width() < 2) return;
  for (std::size_t i = 1; i < width && !is_underlined; ++i) {
    if (!header.fields[i].empty() && (header.quoted[i] || header.fields[i][0] != ' ')) return;
  }
  for (std::size_t i = 0; i < width; ++i) {
    const bool before = i > 0 && header.fields[i].starts_with(' ');
    const bool behind = header.fields[i].ends_with(' ') && !header.quoted[i];
    if (before) layout.dialect.skips_spaces = true;
    if (before || behind) layout.padded_width = behind && i + 1 == width ? width : width - 1;
  }
}

// The dashes with which Markdown and sqlcmd underline the header.
bool is_underline(const CsvRecord& record) {
  std::size_t dashed = 0;
  for (const std::string& cell : record.fields) {
    if (cell.find_first_not_of("-: ") != cell.npos) return false;
    if (cell.find("--") != cell.npos) ++dashed;
  }
  return dashed > 1 && !record.quotes;
}

// Some short rows may be cut or shifted. If all are equally short, the last columns are not in use.
std::size_t short_width_of(Records rows, const CsvColumns& columns) {
  constexpr std::size_t kMinRows = 3;  // two may be the halves of one
  if (rows.size() < kMinRows || std::max(columns.key.text, columns.value.text) > 1) return 0;
  const std::size_t width = rows[0].fields.size();
  const bool is_short = width > 1 && width < columns.used_width;
  return is_short && count_of_width(rows, width) == rows.size() ? width : 0;
}

Error may_be_header(std::size_t line, const ImportOptions& options) {
  return invalid(at_line(line, "this may be a title or a header: say " +
                                   header_advice(line, options) + ", or " +
                                   header_advice(0, options)));
}

Status lay_out_header(const Sample& sample, std::size_t at, const ImportOptions& options,
                      CsvLayout& layout) {
  const CsvRecord& header = sample.records[at];
  const Records titles = Records(sample.records).first(at);
  const Records rows = Records(sample.records).subspan(at + 1);
  const CsvColumns& columns = layout.columns;
  layout.header_line = header.line;
  layout.first_line = header.line + 1;
  layout.has_bare_header = !header.quoted[0];
  layout.titles.assign(titles.begin(), titles.end());
  layout.short_width = short_width_of(rows, columns);
  if (!options.header_line && options.places() && !columns.is_export)
    return may_be_header(header.line, options);
  const bool is_underlined =
      !rows.empty() && !columns.is_export && options.may_be_decorated() && is_underline(rows[0]);
  if (is_underlined) layout.first_line = rows[0].line + 1;
  if (!options.header_line) find_padding(header, is_underlined, layout);
  for (const CsvRecord& row : rows) {
    if (2 * count_of_width(rows, row.fields.size()) > rows.size())
      layout.usual_width = row.fields.size();
  }
  return check_titles(titles, header, columns, options);
}

struct FoundHeader {
  const Sample* sample = nullptr;  // null: there is none
  std::size_t at = 0;
  CsvColumns columns;
};

// The first line that is a header with any separator.
FoundHeader find_header(const std::vector<Sample>& samples, const ImportOptions& options) {
  FoundHeader found;
  std::size_t line = SIZE_MAX;
  for (const Sample& sample : samples) {
    for (std::size_t at = 0; at < sample.records.size() && at <= kMaxTitles; ++at) {
      const CsvRecord& record = sample.records[at];
      if (record.line >= line || record.line != options.header_line.value_or(record.line)) break;
      if (auto columns = read_header(record, options)) {
        found = {&sample, at, std::move(*columns)};
        line = record.line;
      }
    }
  }
  return found;
}

Error no_header(ByteView start, const ImportOptions& options) {
  if (options.header_line == 0U)
    return invalid(options.spell("header", "none") + " needs " + options.spell("columns", "1,2") +
                   " or other numbers");
  if (first_line_of(start).size() == start.size() && start.size() >= kStartBytes)
    return invalid(at_line(1, kLongHeader));
  if (options.header_line)
    return invalid(at_line(*options.header_line,
                           "this is to be the header, but lacks a column that is wanted"));
  const std::string otherwise = "; an unusual separator needs " +
                                options.spell("separator", "CHARACTER") +
                                ", and a header below line 20 " + options.spell("header", "LINE");
  if (options.table) {
    return invalid("no header names all columns of the key, and line 1 begins with " +
                   json_text(first_line_of(start).substr(0, 200)) +
                   ": a table without a header needs " + options.spell("names", "NAME,NAME,...") +
                   otherwise);
  }
  const bool named = !options.columns.empty();
  return invalid("no line names the columns '" +
                 (named ? options.columns[0] + "' and '" + options.columns[1] : "key' and 'value") +
                 "': this is taken for CSV, so say which ones hold keys and values by " +
                 options.spell("columns", "NAME,NAME") + ", or by " +
                 options.spell("columns", "1,2") + " where no line names them" + otherwise +
                 options.table_advice());
}

// --- Files without a header ---

// From the first record on that has enough cells.
Records rows_in(const Sample& sample, std::size_t width) {
  return {std::find_if(sample.records.begin(), sample.records.end(),
                       [width](const CsvRecord& one) {
                         return (one.wrong.empty() || one.has_escaped_quote) &&
                                one.fields.size() >= width;
                       }),
          sample.records.end()};
}

// In "Prices, May" above "A7;1,50" the first line misleads: most keys would hold the separator.
bool is_rival(const Sample& other, const Sample& chosen, std::size_t width) {
  const Records rows = rows_in(chosen, width), others = rows_in(other, width);
  if (&other == &chosen || others.empty()) return false;
  if (others[0].line == rows[0].line) return true;
  const std::size_t doubtful = count_of(rows.subspan(1), [&](const CsvRecord& row) {
    const bool is_in_key = row.cell(0).find(other.by.separator) != ByteView::npos && !row.quoted[0];
    return !row.wrong.empty() ||
           (is_in_key && (chosen.by.separator == ',' || row.fields.size() < width));
  });
  return 2 * doubtful >= rows.size();
}

Result<const Sample*> choose_separator(const std::vector<Sample>& samples, std::size_t width,
                                       const ImportOptions& options) {
  const Sample* chosen = nullptr;
  std::size_t line = SIZE_MAX;
  for (const Sample& sample : samples) {
    const Records rows = rows_in(sample, width);
    if (rows.empty() || rows[0].line >= line) continue;
    chosen = &sample;
    line = rows[0].line;
  }
  if (chosen == nullptr) {
    const Records first = samples[0].records;
    if (options.table && options.table->names.size() < 2 && !rows_in(samples[0], 1).empty())
      return samples.data();  // The table has one column.
    if (!first.empty() && !first[0].wrong.empty())
      return invalid(at_line(first[0].line, first[0].wrong));
    return invalid("no line at the beginning has " + std::to_string(width) +
                   " cells: check the numbers of the columns, or say " +
                   options.spell("separator", "CHARACTER"));
  }
  for (const Sample& other : samples) {
    if (!is_rival(other, *chosen, width)) continue;
    return invalid(at_line(line, "it is not clear what separates the columns: say " +
                                     options.spell("separator", chosen->by.name) + " or " +
                                     options.spell("separator", other.by.name)));
  }
  return chosen;
}

// The first row says how many cells a row has, unless too many others differ.
Status find_width(Records rows, std::size_t needed, CsvColumns& columns) {
  const std::size_t width = rows[0].fields.size();
  columns.width = columns.used_width = width;
  if (count_of(rows, [](const CsvRecord& row) { return row.used_width() > 2; }) == 0) {
    columns.used_width = needed;
    return Done{};
  }
  const auto differs = [&](const CsvRecord& row) {
    return row.wrong.empty() && row.fields.size() >= needed && row.fields.size() != width;
  };
  const std::size_t same = count_of_width(rows, width), others = count_of(rows, differs);
  if (same > others || (same == others && width == needed)) return Done{};
  const CsvRecord& other = *std::find_if(rows.begin(), rows.end(), differs);
  return invalid("line " + std::to_string(rows[0].line) + " has " + std::to_string(width) +
                 " cells and line " + std::to_string(other.line) + " has " +
                 std::to_string(other.fields.size()) +
                 ": remove titles, and put cells that hold the separator in quotes");
}

Status check_first_row(Records rows, const ImportOptions& options, const CsvColumns& columns) {
  const CsvRecord& first = rows[0];
  const Records rest = rows.subspan(1);
  if (rest.empty() || options.header_line) return Done{};
  const auto is_bare = [](const CsvRecord& row) { return row.used_width() == 1; };
  bool differs = is_bare(first) && count_of(rest, is_bare) == 0;
  for (std::size_t place = 0; place < first.fields.size(); ++place) {
    const std::string_view cell = first.cell(place);
    if (options.table ? !cell.empty() && cell != options.null_text : place == columns.value.text)
      differs = differs || (!is_number(cell) && are_numbers(rest, place));
  }
  return differs ? may_be_header(first.line, options) : Status(Done{});
}

// The columns of a table are numbered too, unless the options name them.
Status lay_out_numbered(ByteView start, const std::vector<Sample>& samples,
                        const ImportOptions& options, CsvLayout& layout) {
  const auto places = options.places().value_or(std::array<std::size_t, 2>{0, 1});
  const std::size_t needed = std::max(places[0], places[1]) + 1;
  const auto chosen = choose_separator(samples, needed, options);
  if (!chosen) return chosen.error();
  layout.dialect.separator = (*chosen)->by.separator;
  layout.first_line =
      std::max<std::size_t>(options.header_line.value_or(0), hinted_separator(start) == 0 ? 0 : 1) +
      1;
  Records rows = rows_in(**chosen, needed);
  if (rows.empty()) rows = rows_in(**chosen, 1);
  const CsvRecord& first = rows[0];
  const bool may_be_joined = first.fields.size() + 1 >= 2 * needed && first.used_width() > needed;
  const bool is_one_line = first_line_of(start) == start &&
                           (start.size() < kStartBytes || first.fields.size() > kSampleRecords);
  if (options.may_have_lost_line_ends && may_be_joined && is_one_line) return invalid(kNoLineEnds);
  CsvColumns& columns = layout.columns;
  if (Status found = find_width(rows, needed, columns); !found) {
    // Escapes may be why the rows differ.
    const bool may_escape = options.quoting == Quoting::Auto && start.contains('\\');
    return may_escape ? invalid(found.error().message + "; " + escapes_doubt(options).message)
                      : found;
  }
  if (options.table) {
    if (options.table->names.empty() && !first.has_line_end && start.size() >= kStartBytes)
      return invalid(at_line(first.line, kLongHeader));
    columns.fields = options.table->names;
    for (std::size_t i = 1; options.table->names.empty() && i <= first.fields.size(); ++i)
      columns.fields.push_back(std::to_string(i));
    for (const std::string& name : columns.fields) columns.names.push_back(lower_case(name));
    columns.width = columns.used_width = columns.fields.size();
    if (first.used_width() > columns.width ||
        (first.has_line_end && first.fields.size() < columns.width))
      return invalid(at_line(first.line, "the row has " + std::to_string(first.fields.size()) +
                                             " cells: give as many names"));
  } else {
    columns.key = {places[0]};
    columns.value = {places[1]};
    columns.expiry = place_of_expiry(columns, options);
    if (!first.has_line_end && start.size() >= kStartBytes) columns.width = 0;  // It may go on.
  }
  return check_first_row(rows, options, columns);
}

// --- Files of both kinds ---

// Programs wrap and cut the cells of such a table.
Status check_not_drawn(Records records, const ImportOptions& options) {
  if (options.header_line) return Done{};
  for (const CsvRecord& record : records.first(std::min<std::size_t>(records.size(), 2))) {
    const std::string_view line = record.fields.size() == 1 ? record.cell(0) : "";
    const bool is_ruled = line.find_first_not_of("-+ ") == line.npos &&
                          (line.find("-+-") != line.npos ||
                           (line.find("-- ") != line.npos && line.find(" --") != line.npos));
    if (is_ruled || line.starts_with("┌─")) {
      return invalid(at_line(record.line,
                             "this table is drawn for a screen: save it as CSV, as psql --csv, "
                             "sqlite3 -csv or Export-Csv do, or read it as it is with " +
                                 options.spell("header", "LINE")));
    }
  }
  return Done{};
}

// Rows that were joined into one line would pass for a header, or for one row.
bool has_lost_line_ends(ByteView start, const FoundHeader& header, const ImportOptions& options) {
  if (start.find_first_of("\r\n") != start.npos) return false;
  if (header.sample == nullptr) return options.may_have_lost_line_ends && !options.places();
  const CsvColumns& columns = header.columns;
  if (columns.width == 2 || columns.is_export) return false;
  return options.may_have_lost_line_ends || columns.key.base64 != CsvField::kNowhere;
}

}  // namespace

bool is_number(std::string_view cell) {
  if (cell.starts_with('-')) cell.remove_prefix(1);
  return !cell.empty() && cell.find_first_not_of("0123456789.,") == cell.npos;
}

std::string header_advice(std::size_t line, const ImportOptions& options) {
  if (line == 0) return options.spell("header", "none") + " to read every line as a row";
  return options.spell("header", std::to_string(line)) +
         " to read every line below that one as a row, with all its spaces";
}

Error escapes_doubt(const ImportOptions& options) {
  return doubt("backslashes may be escapes: " + options.spell("quoting", "standard") +
               " keeps them, " + options.spell("quoting", "backslash") + " reads those of MySQL, " +
               options.spell("quoting", "cqlsh") + " and " + options.spell("quoting", "dsbulk") +
               " those of these programs, and " + options.spell("quoting", "postgres") +
               " those of PostgreSQL's text format, in which all quotes belong to the cells");
}

Result<CsvLayout> find_layout(ByteView start, const ImportOptions& options) {
  const std::vector<Sample> samples = samples_of(start, options);
  CsvLayout layout;
  if (trimmed(start).empty() && start.size() < kStartBytes) return layout;
  if (const Status plain = check_not_drawn(samples[0].records, options); !plain)
    return plain.error();
  const auto& table = options.table;
  const bool has_own_names = table && (options.header_line == 0U || !table->names.empty());
  if (table && !has_own_names && !options.header_line &&
      std::ranges::all_of(table->key_columns, column_number)) {
    return invalid("the key names its columns by numbers: say " + header_advice(0, options) +
                   ", or " + options.spell("header", "LINE") + " if a header has these names");
  }
  const FoundHeader header = has_own_names ? FoundHeader{} : find_header(samples, options);
  if (has_lost_line_ends(start, header, options)) return invalid(kNoLineEnds);
  Status laid_out = Done{};
  if (header.sample != nullptr) {
    const CsvRecord& record = header.sample->records[header.at];
    if (!record.has_line_end && start.size() >= kStartBytes)
      return invalid(at_line(record.line, kLongHeader));
    layout.columns = header.columns;
    layout.dialect.separator = header.sample->by.separator;
    laid_out = lay_out_header(*header.sample, header.at, options, layout);
  } else if (has_own_names || (options.places() && options.header_line.value_or(0) == 0)) {
    laid_out = lay_out_numbered(start, samples, options, layout);
  } else {
    return no_header(start, options);
  }
  if (!laid_out) return laid_out.error();
  if (const Status known = check_columns(layout.columns, options); !known)
    return invalid(at_line(std::max<std::size_t>(layout.header_line, 1), known.error().message));
  layout.dialect.quoting = options.quoting;
  layout.dialect.keeps_quotes = options.keeps_quotes;
  layout.dialect.skips_marks = !layout.columns.is_export && options.may_be_decorated();
  return layout;
}

}  // namespace parley::api
