#include "api/rows/csv_layout.h"

#include <algorithm>
#include <numeric>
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

Sample sample_of(ByteView start, NamedSeparator by, Quoting quoting) {
  CsvReader reader({by.separator, quoting});
  reader.add(start);
  reader.end();
  Sample sample{by, {}};
  while (sample.records.size() < kSampleRecords) {
    auto record = reader.next();
    if (!record) break;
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
  if (known != 0) samples.push_back(sample_of(start, {known, ""}, options.quoting));
  // A header counts for more than the hint.
  if (options.separator != 0 || (known != 0 && options.places())) return samples;
  for (const NamedSeparator& by : kSeparators) {
    samples.push_back(sample_of(start, by, options.quoting));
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

bool is_number(std::string_view cell) {
  if (cell.starts_with('-')) cell.remove_prefix(1);
  return !cell.empty() && cell.find_first_not_of("0123456789.,") == cell.npos;
}

bool are_numbers(Records rows, std::size_t place) {
  return count_of(rows, [place](const CsvRecord& row) { return !is_number(row.cell(place)); }) == 0;
}

// --- Files with a header ---

// Lines above the header are titles. In a sorted file they are rows, which must not get lost.
Status check_titles(Records titles, const CsvRecord& header, Records rows, CsvLayout& layout) {
  const CsvColumns& columns = layout.columns;
  const auto like_a_row = std::find_if(titles.begin(), titles.end(), [&](const CsvRecord& title) {
    return title.fields.size() == columns.width && title.used_width() > 1;
  });
  if (like_a_row == titles.end()) return Done{};
  const std::string where = "above the header in line " + std::to_string(header.line);
  const bool is_set_apart = titles.back().line + 1 < header.line;
  const std::size_t value = columns.value.text;
  const auto is_before = [](const CsvRecord& a, const CsvRecord& b) {
    return lower_case(a.cell(0)) < lower_case(b.cell(0));
  };
  if (!is_set_apart && (columns.is_export || rows.empty() ||
                        (is_before(titles.back(), header) && is_before(header, rows[0]) &&
                         are_numbers(titles, value) && are_numbers(rows, value)))) {
    return invalid(at_line(like_a_row->line, "this looks like a row, but stands " + where +
                                                 ": move the header to the top"));
  }
  layout.warnings.push_back(
      at_line(like_a_row->line, "all lines " + where + " are skipped as titles"));
  return Done{};
}

// Who writes "key  , value" goes on like that.
void find_padding(const CsvRecord& header, CsvLayout& layout) {
  const std::size_t width = header.fields.size();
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

Status lay_out_header(const Sample& sample, std::size_t at, CsvLayout& layout) {
  const CsvRecord& header = sample.records[at];
  const Records titles = Records(sample.records).first(at);
  const Records rows = Records(sample.records).subspan(at + 1);
  const CsvColumns& columns = layout.columns;
  layout.first_line = header.line + 1;
  layout.titles.assign(titles.begin(), titles.end());
  layout.short_width = short_width_of(rows, columns);
  find_padding(header, layout);
  if (!rows.empty() && !columns.is_export && is_underline(rows[0])) {
    layout.first_line = rows[0].line + 1;
  }
  for (const CsvRecord& row : rows) {
    if (2 * count_of_width(rows, row.fields.size()) > rows.size())
      layout.usual_width = row.fields.size();
  }
  for (const std::size_t place : {columns.key.text, columns.value.text}) {
    const auto& names = columns.names;
    if (place >= names.size() || std::count(names.begin(), names.end(), names[place]) == 1)
      continue;
    layout.warnings.push_back(at_line(header.line, "several columns are named '" +
                                                       key_text(names[place]) + "', and number " +
                                                       std::to_string(place + 1) + " is read"));
  }
  const auto is_expiry = [](const std::string& name) {
    return name == "ttl" || name == kExpiryColumn;
  };
  if (columns.expiry == CsvField::kNowhere && std::ranges::any_of(columns.names, is_expiry)) {
    layout.warnings.push_back(
        at_line(header.line,
                "expiry is read only from the columns "
                "key,value,key_base64,value_base64,expires_at, so it is ignored here"));
  }
  return check_titles(titles, header, rows, layout);
}

struct FoundHeader {
  const Sample* sample = nullptr;  // null: there is none
  std::size_t at = 0;
  CsvColumns columns;
};

// Columns are numbered where no header is expected, so a line with several cells is no title.
std::size_t line_behind_first_row(const std::vector<Sample>& samples) {
  std::size_t line = SIZE_MAX;
  for (const Sample& sample : samples) {
    for (const CsvRecord& record : sample.records) {
      if (record.used_width() > 1) line = std::min(line, record.line + 1);
    }
  }
  return line;
}

// Below a header that lacks the key's columns, a row may happen to hold their names.
bool follows_a_row(const FoundHeader& header) {
  if (header.sample == nullptr || header.at == 0) return false;
  const CsvRecord& above = header.sample->records[header.at - 1];
  return above.fields.size() == header.columns.width &&
         2 * above.used_width() > header.columns.used_width && above.used_width() > 1;
}

// The first line that is a header with any separator.
FoundHeader find_header(const std::vector<Sample>& samples, const ImportOptions& options) {
  FoundHeader found;
  std::size_t line = options.places() ? line_behind_first_row(samples) : SIZE_MAX;
  for (const Sample& sample : samples) {
    for (std::size_t at = 0; at < sample.records.size() && at <= kMaxTitles; ++at) {
      const CsvRecord& record = sample.records[at];
      if (record.line >= line) break;
      if (auto columns = read_header(record, options)) {
        found = {&sample, at, std::move(*columns)};
        line = record.line;
      }
    }
  }
  return found;
}

Error no_table_header(ByteView start, const ImportOptions& options) {
  return invalid("no header names all columns of the key, and line 1 begins with " +
                 json_text(first_line_of(start).substr(0, 200)) +
                 ": a table needs a header, which cqlsh writes WITH HEADER = true; an unusual "
                 "separator needs " +
                 options.spell("separator", "CHARACTER"));
}

Error no_header(ByteView start, const ImportOptions& options) {
  if (options.table && is_utf8(first_line_of(start))) return no_table_header(start, options);
  const bool named = !options.columns.empty();
  const std::string names =
      named ? options.columns[0] + "' and '" + options.columns[1] : "key' and 'value";
  const std::string advice =
      is_utf8(first_line_of(start))
          ? "this is taken for CSV, so say which ones hold keys and values by " +
                options.spell("columns", "NAME,NAME") + ", or by " +
                options.spell("columns", "1,2") +
                " where no line names them; an unusual separator needs " +
                options.spell("separator", "CHARACTER") + options.table_advice()
          : "line 1 is no UTF-8, so save the file as UTF-8";
  return invalid("no line names the columns '" + names + "': " + advice);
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

Status check_first_row(Records rows, CsvLayout& layout) {
  const std::size_t value = layout.columns.value.text;
  const CsvRecord& first = rows[0];
  const Records rest = rows.subspan(1);
  if (rest.empty()) return Done{};
  const auto is_bare = [](const CsvRecord& row) { return row.used_width() == 1; };
  const bool is_only_bare = is_bare(first) && count_of(rest, is_bare) == 0;
  if (is_only_bare && !first.quotes && rest[0].line > first.line + 1) {
    return invalid(at_line(
        first.line, "this looks like a title: remove it, or the blank row below if it is a key"));
  }
  if (is_only_bare || (!is_number(first.cell(value)) && are_numbers(rest, value))) {
    layout.warnings.push_back(at_line(first.line, kMayBeNoRow));
  }
  return Done{};
}

Status lay_out_numbered(Records rows, std::array<std::size_t, 2> places, CsvLayout& layout) {
  layout.columns.key = {places[0]};
  layout.columns.value = {places[1]};
  const Status found = find_width(rows, std::max(places[0], places[1]) + 1, layout.columns);
  return found ? check_first_row(rows, layout) : found;
}

// --- Files of both kinds ---

// MySQL, PostgreSQL's COPY and jq's @tsv escape with backslashes.
Status check_escapes(Records records, const ImportOptions& options, CsvLayout& layout) {
  if (options.quoting != Quoting::Auto || layout.columns.is_export) return Done{};
  std::vector<std::size_t> places{layout.columns.key.text, layout.columns.value.text};
  if (options.table) {
    places.resize(layout.columns.width);
    std::iota(places.begin(), places.end(), 0);
  }
  std::size_t likely = 0;  // the first line with such a sign
  for (const CsvRecord& record : records) {
    if (record.line < layout.first_line) continue;
    if (record.has_escaped_quote && likely == 0) likely = record.line;
    for (const std::size_t place : places) {
      const std::string_view cell = record.cell(place);
      if (cell.find('\\') == cell.npos || !record.wrong.empty()) continue;
      if (likely == 0 && !may_be_escaped(record, place)) return Done{};
      if (likely == 0 && cell == "\\N" && !record.quoted[place]) likely = record.line;
    }
  }
  if (likely > 0)
    return invalid(at_line(likely, "backslashes seem to be escapes: " + escapes_advice(options)));
  layout.may_have_escapes = true;
  return Done{};
}

// Programs wrap and cut the cells of such a table.
Status check_not_drawn(Records records) {
  for (const CsvRecord& record : records.first(std::min<std::size_t>(records.size(), 2))) {
    const std::string_view line = record.fields.size() == 1 ? record.cell(0) : "";
    const bool is_ruled = line.find_first_not_of("-+ ") == line.npos &&
                          (line.find("-+-") != line.npos ||
                           (line.find("-- ") != line.npos && line.find(" --") != line.npos));
    if (is_ruled || line.starts_with("┌─")) {
      return invalid(at_line(record.line,
                             "this table is drawn for a screen: save it as CSV, as psql --csv, "
                             "sqlite3 -csv or Export-Csv do"));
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

// False for C:\dir, since a program that escapes would have doubled the backslash.
bool may_be_escaped(const CsvRecord& record, std::size_t place) {
  const std::string_view cell = record.cell(place);
  for (auto at = cell.find('\\'); at != cell.npos; at = cell.find('\\', at + 2)) {
    if (at + 1 < cell.size() && ByteView("\\\"0Nnrt").find(cell[at + 1]) == cell.npos) return false;
  }
  return cell.find('"') == cell.npos || !record.quoted[place];  // it would not double quotes
}

std::string escapes_advice(const ImportOptions& options) {
  return options.spell("quoting", "backslash") + " reads those of MySQL and PostgreSQL, " +
         options.spell("quoting", "cqlsh") + " and " + options.spell("quoting", "dsbulk") +
         " those of these programs, and " + options.spell("quoting", "standard") + " keeps them";
}

std::string escapes_warning(const ImportOptions& options) {
  return "backslashes are kept, but may be escapes: " + escapes_advice(options);
}

Result<CsvLayout> find_layout(ByteView start, const ImportOptions& options) {
  if (first_line_of(start).find('\0') != start.npos) return invalid(at_line(1, kNulByte));
  const std::vector<Sample> samples = samples_of(start, options);
  CsvLayout layout;
  if (trimmed(start).empty() && start.size() < kStartBytes) return layout;
  if (const Status plain = check_not_drawn(samples[0].records); !plain) return plain.error();
  const FoundHeader header = find_header(samples, options);
  if (has_lost_line_ends(start, header, options)) return invalid(kNoLineEnds);
  if (options.table && follows_a_row(header)) return no_table_header(start, options);
  const Sample* sample = header.sample;
  Status laid_out = Done{};
  if (sample != nullptr) {
    layout.columns = header.columns;
    laid_out = lay_out_header(*sample, header.at, layout);
    if (laid_out && options.table)
      laid_out = check_table_header(layout.columns.fields, *options.table);
  } else if (const auto places = options.places()) {
    const std::size_t needed = std::max((*places)[0], (*places)[1]) + 1;
    const auto chosen = choose_separator(samples, needed, options);
    if (!chosen) return chosen.error();
    sample = *chosen;
    const Records rows = rows_in(*sample, needed);
    const bool may_be_joined =
        rows[0].fields.size() + 1 >= 2 * needed && rows[0].used_width() > needed;
    const bool is_one_line = first_line_of(start) == start &&
                             (start.size() < kStartBytes || rows[0].fields.size() > kSampleRecords);
    if (options.may_have_lost_line_ends && may_be_joined && is_one_line) {
      return invalid(kNoLineEnds);
    }
    layout.first_line = hinted_separator(start) == 0 ? 1 : 2;
    laid_out = lay_out_numbered(rows, *places, layout);
    if (!rows[0].has_line_end) layout.columns.width = 0;  // its end may not have been seen
  } else {
    return no_header(start, options);
  }
  // Escapes come first, since they may be why rows differ.
  if (const Status read = check_escapes(sample->records, options, layout); !read)
    return read.error();
  if (!laid_out) return laid_out.error();
  layout.dialect.separator = sample->by.separator;
  layout.dialect.quoting = options.quoting;
  layout.dialect.skips_marks = !layout.columns.is_export;
  return layout;
}

}  // namespace parley::api
