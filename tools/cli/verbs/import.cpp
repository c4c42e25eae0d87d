// `parley import`.
#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>
#include <vector>

#include "api/client/read_before_write.h"
#include "api/rows/repeated_keys.h"
#include "base/final_error.h"
#include "base/print_stderr.h"
#include "base/split.h"
#include "base/text.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/file_name.h"
#include "tools/cli/transfer/import_plan.h"
#include "tools/cli/transfer/import_preview.h"
#include "tools/cli/transfer/key_template.h"
#include "tools/cli/transfer/machine_time.h"
#include "tools/cli/transfer/patience.h"
#include "tools/cli/transfer/text_file.h"

namespace parley::cli {
namespace {

constexpr std::size_t kRowsMost = 512;  // under way
constexpr std::size_t kBytesMost = 4_MiB;
constexpr std::size_t kMaxHeaderBytes = 1_MiB;

struct ImportArgs {
  std::string file;  // "-": standard input
  api::ImportWords words;
  std::optional<std::string> key_text;
  std::vector<std::string> json_columns, names;
  std::optional<KeyTemplate> key;
  api::ImportOptions options;
  bool replace = false, last_wins = false, is_dry_run = false;
  ExpiryOption expiry;

  UsageError check(CommandLine& line) {
    if (auto wrong = expiry.check()) return wrong;
    if (const Status read = options.read(words); !read) return read.error().message;
    if (last_wins && !replace) return "--last-wins needs --replace";
    if (file == "-" && line.input_taken) {
      return "a file of - is standard input, which holds the shell's lines";
    }
    if (auto wrong = check_key()) return wrong;
    if (is_dry_run) line.writes = false;
    return check_level(line);
  }
  UsageError check_key() {
    options.offers_tables = true;
    if (!key_text && json_columns.size() + names.size() > 0)
      return "--as-json and --names need --key";
    if (!key_text) return std::nullopt;
    if (!words.columns.empty() || !words.db.empty()) return "--key takes no --columns or --db";
    auto parsed = KeyTemplate::parse(*key_text);
    if (!parsed) return "--key: " + parsed.error().message;
    key = std::move(*parsed);
    for (std::vector<std::string>* columns : {&json_columns, &names}) {
      for (const std::string& list : std::exchange(*columns, {})) {
        for (const std::string& name : split(list, ",")) columns->emplace_back(trimmed(name));
      }
    }
    return std::nullopt;
  }
};

struct Tally {
  std::uint64_t written = 0, unchanged = 0, kept = 0, refused = 0;
  std::uint64_t rows() const { return written + unchanged + kept + refused; }
};

// Under overload the last rows run out of time, which must not hide the cause.
void keep_reason(std::optional<Error>& why, const Error& error) {
  if (!why || why->code != ErrorCode::Overloaded) why = error;
}

class Import {
 public:
  Import(client::Client& client, const CommandLine& line, const ImportTerms& terms)
      : client_(client), line_(line), terms_(terms), patience_(line), progress_(true) {
    terms_.run_id = runtime::os_entropy32();
    patience_.moved();  // the cluster has answered
  }

  // False: nobody answers any more. `share`: of the file.
  bool add(Row row, double share) {
    if (std::exchange(last_line_, row.line) == row.line) shares_lines_ = true;
    if (!row.wrong.empty()) {
      tell(row, row.is_too_large ? to_text(ErrorCode::TooLarge) : "usage", row.wrong);
      ++tally_.refused;
      note(kUsage);
      return true;
    }
    const std::size_t earlier = repeated_.add(row.line, row.key, row.values);
    if (earlier > 0 && !terms_.last_wins) {
      tell(row, "conflict", "not written: " + api::repeated_key_text(earlier, {}));
      ++tally_.refused;
      note(kConflict);
      return true;
    }
    // Of a key that is there twice the later row has to see what the earlier one has written.
    if ((keys_.contains(row.key) || rows_.size() >= kRowsMost || bytes_ >= kBytesMost) && !flush())
      return false;
    keys_.insert(row.key);
    remark_if_expired(row);
    bytes_ += row.key.size();
    for (const Bytes& value : row.values) bytes_ += value.size();
    rows_.push_back(std::move(row));
    progress_.show(tally_.rows(), share);
    return true;
  }

  // Writes what waits, and asks again where that may help.
  bool flush() {
    while (!rows_.empty()) {
      const std::size_t before = rows_.size();
      std::optional<Error> why;
      attempt(why);
      if (rows_.size() < before) patience_.moved();
      if (rows_.empty()) break;
      if (!patience_.try_again(*why)) return give_up(*why);
    }
    keys_.clear();
    bytes_ = 0;
    return true;
  }

  // The file cannot be read to its end.
  ExitCode stop(const Error& error) {
    flush();
    progress_.clear();
    print_note("parley: " + error.message);
    lines_.push_back({{"code", to_text(error.code)}, {"message", error.message}});
    note(exit_code_of(error.code));
    return end(false, "the rest of the file is not written");
  }

  ExitCode finish() { return end(flush()); }

  ExitCode end(bool went_through, const char* advice = "run it again to go on") {
    progress_.clear();
    if (line_.output == OutputForm::Json) {
      Json json({{"written", tally_.written},
                 {"unchanged", tally_.unchanged},
                 {"kept", tally_.kept},
                 {"refused", tally_.refused},
                 {"lines", std::move(lines_)}});
      if (!warnings_.empty()) json["warnings"] = warnings_;
      print_json(json);
    } else {
      print_stderr("%llu written, %llu were there already",
                   static_cast<unsigned long long>(tally_.written),
                   static_cast<unsigned long long>(tally_.unchanged));
      if (tally_.kept > 0) {
        print_stderr(", %llu keep another value (--replace writes these too)",
                     static_cast<unsigned long long>(tally_.kept));
      }
      if (tally_.refused > 0) {
        print_stderr(", %llu refused", static_cast<unsigned long long>(tally_.refused));
      }
      std::fputs("\n", stderr);
    }
    if (!went_through) {
      print_stderr("parley: the import has ended early: %s\n", advice);
    }
    return code_;
  }

 private:
  // It tells of a row that is written as the file and the options say.
  void remark(const Row& row, const std::string& text) {
    progress_.clear();
    print_note("parley: " + api::at_line(row.line, text));
    if (warnings_.size() < kMaxToldLines) warnings_.push_back(api::at_line(row.line, text));
  }
  void remark_if_expired(const Row& row) {
    for (const auto& expiry : row.expiries) {
      if (has_expired_rows_ || !expiry || expiry->kind != Expiry::Kind::At) continue;
      has_expired_rows_ = expiry->millis <= machine_time().millis;
      if (has_expired_rows_)
        remark(row,
               "this value has expired, as later ones may have: they count as written, but no read "
               "finds them");
    }
  }
  void tell(const Row& row, const char* code, std::string why) {
    if (shares_lines_ && !row.key.empty()) why += " (key " + key_text(row.key) + ")";
    progress_.clear();
    print_note("parley: " + api::at_line(row.line, why));
    if (line_.output == OutputForm::Json && lines_.size() < kMaxToldLines) {
      lines_.push_back({{"line", row.line}, {"code", code}, {"message", why}});
    }
  }
  // What keeps the cluster from answering matters most, then a wrong file.
  void note(ExitCode code) {
    const auto rank = [](ExitCode one) {
      return one == kOk ? 0 : one == kConflict ? 1 : one == kUsage ? 2 : 3;
    };
    if (rank(code) > rank(code_)) code_ = code;
  }
  void refuse(const Row& row, const Error& error, const std::string& what) {
    tell(row, to_text(error.code), what + error.message);
    ++tally_.refused;
    note(exit_code_of(error.code));
  }

  std::vector<client::ReadResult> read_rows() {
    std::vector<Bytes> keys;
    for (const Row& row : rows_) keys.push_back(row.key);
    client::ReadOptions options{.level = line_.level,
                                .keyspace = line_.keyspace,
                                .timeout = patience_.question(),
                                .is_background = true,
                                .is_before_write = true};
    if (line_.level != "one" && line_.level != "any" && line_.level != "1")
      return client_.get_batch(std::move(keys), options);
    // A majority may miss a write at this level, so all live replicas are asked too.
    std::vector<client::ReadResult> live;
    if (!terms_.one_value) live = client_.get_batch(keys, options);
    // The op-ids depend on whether a majority could be read (import_plan.cpp).
    options.is_before_write = false;
    options.or_level = std::exchange(options.level, terms_.spans_dcs ? "local_quorum" : "quorum");
    auto there = client_.get_batch(std::move(keys), options);
    for (std::size_t i = 0; i < live.size(); ++i)
      there[i] = choose_read(std::move(live[i]), std::move(there[i]));
    return there;
  }

  // One read and one write of every row that waits. Those that should be tried again stay; `why`
  // says what happened to one of them.
  void attempt(std::optional<Error>& why) {
    const auto there = read_rows();
    std::vector<client::PutItem> items;
    std::vector<std::size_t> ends;  // of each row's items
    std::vector<bool> stays(rows_.size());
    for (std::size_t i = 0; i < rows_.size(); ++i) {
      stays[i] = !plan(rows_[i], there[i], items, why);
      ends.push_back(items.size());
    }
    write(std::move(items), ends, stays, why);
    std::vector<Row> left;
    for (std::size_t i = 0; i < rows_.size(); ++i) {
      if (stays[i]) left.push_back(std::move(rows_[i]));
    }
    rows_ = std::move(left);
  }

  // False: the row has to wait.
  bool plan(const Row& row, const client::ReadResult& there, std::vector<client::PutItem>& items,
            std::optional<Error>& why) {
    if (there.error && is_final(there.error->code)) {
      refuse(row, client::with_write_right(*there.error), "not written: ");
      return true;
    }
    if (there.error) {
      keep_reason(why, *there.error);
      return false;
    }
    ImportStep step = plan_import(row, there, terms_);
    switch (step.what) {
      case ImportStep::What::Nothing: ++tally_.unchanged; break;
      case ImportStep::What::Keep:
        ++tally_.kept;
        tell(row, "conflict", std::string("not written: ") + step.why_kept);
        note(kConflict);
        break;
      case ImportStep::What::Refuse:
        refuse(row, {ErrorCode::InvalidArgument, "keys have one value in this cluster"},
               "not written: ");
        break;
      case ImportStep::What::Write:
        if (terms_.names_replaced && std::ranges::any_of(there.values, [&](const auto& one) {
              return one.value != row.values[0];
            }))
          remark(row, "the key has another value, which this row replaces");
        for (client::PutItem& item : step.writes) items.push_back(std::move(item));
        break;
    }
    return true;
  }

  void write(std::vector<client::PutItem> items, const std::vector<std::size_t>& ends,
             std::vector<bool>& stays, std::optional<Error>& why) {
    client::WriteOptions options;
    options.ignores_default_ttl = true;  // the plan has applied it
    options.level = line_.level;
    options.keyspace = line_.keyspace;
    options.timeout = patience_.question();
    options.is_background = true;
    const auto results = client_.put_batch(std::move(items), options);
    for (std::size_t i = 0, at = 0; i < rows_.size(); at = ends[i++]) {
      if (at == ends[i]) continue;
      std::optional<Error> error;
      for (std::size_t j = at; j < ends[i]; ++j) {
        if (results[j].error) error = results[j].error;
      }
      if (!error) {
        ++tally_.written;
      } else if (is_final(error->code)) {
        refuse(rows_[i], *error, ends[i] - at > 1 ? "not all written: " : "not written: ");
      } else {
        stays[i] = true;
        keep_reason(why, *error);
      }
    }
  }

  bool give_up(const Error& error) {
    const ExitCode code = exit_code_of(error.code);
    note(code == kCannotConnect || code == kUnknown ? code : kUnavailable);
    for (const Row& row : rows_) refuse(row, error, "perhaps written: ");
    return false;
  }

  client::Client& client_;
  const CommandLine& line_;
  ImportTerms terms_;
  Patience patience_;
  ProgressLine progress_;
  std::vector<Row> rows_;
  std::set<Bytes> keys_;  // of these rows
  api::RepeatedKeys repeated_;
  std::vector<std::string> warnings_;
  std::size_t bytes_ = 0;
  std::size_t last_line_ = 0;
  bool shares_lines_ = false;  // Several rows stand in one line, which then names none of them.
  bool has_expired_rows_ = false;
  Tally tally_;
  Json lines_ = Json::array();
  ExitCode code_ = kOk;
};

// `separator` is that of the keyspace. It must stay, and may be set until the first row is read.
Result<std::unique_ptr<api::RowReader>> reader_of(const ImportArgs& args, ByteView start,
                                                  const Bytes& separator) {
  api::ImportOptions options = args.options;
  const bool has_tabs = api::first_line_of(start).find('\t') != start.npos;
  if (options.separator == 0 && has_tabs && format_by_name(args.file) == api::RowFormat::Tsv) {
    options.separator = '\t';
  }
  if (args.key) {
    const auto make_key = [&key = *args.key, &separator](const auto& cells) {
      return key.key_of(cells, separator);
    };
    options.table = {args.key->columns(), make_key, args.json_columns, args.names,
                     std::bind_front(&KeyTemplate::check_cell, &*args.key)};
  }
  const auto trial = api::read_rows(start, options);
  if (!trial) return invalid(args.file + ": " + trial.error().message);
  // A doubt near the start is found before anything is written.
  (*trial)->add(start);
  if (start.size() < api::kStartBytes) (*trial)->end();
  while (const auto row = (*trial)->next()) {
    if (row->is_fatal) return invalid(args.file + ": " + api::at_line(row->line, row->wrong));
  }
  return api::read_rows(start, options);
}

// `run` is an Import or an ImportPreview, and `text` the start of the file. nullopt: `run` has
// given up.
std::optional<ExitCode> take_rows(TextFile& file, Result<Bytes> text, api::RowReader& rows,
                                  auto& run) {
  while (true) {
    if (!text) return run.stop(text.error());
    if (text->empty()) rows.end();
    rows.add(*text);
    while (auto row = rows.next()) {
      if (row->is_fatal) return run.stop(invalid(api::at_line(row->line, row->wrong)));
      const auto is_too_large = [](const Bytes& one) {
        return one.size() > api::kMaxRowValueBytes;
      };
      if (row->key.size() > api::kMaxRowKeyBytes || std::ranges::any_of(row->values, is_too_large))
        row = api::wrong_row(row->line, api::too_large_row());
      if (!run.add(std::move(*row), file.share())) return std::nullopt;
    }
    if (text->empty()) return run.finish();
    text = file.read();
  }
}

ExitCode import_keys(client::Client& client, const CommandLine& given, const ImportArgs& args) {
  Bytes separator;
  auto file = TextFile::open(args.file, args.options);
  auto text = file ? (*file)->read(api::kStartBytes) : file.error();
  auto rows = text ? reader_of(args, *text, separator) : text.error();
  if (text && !rows) {  // the header may end further on
    if (const auto more = (*file)->read(kMaxHeaderBytes); more && !more->empty())
      rows = reader_of(args, *text += *more, separator);
  }
  if (!rows)
    return fail(given, {rows.error().code, "nothing was written: " + rows.error().message});
  CommandLine line = given;
  const auto keyspace = client.keyspace(line.keyspace);
  if (keyspace) separator = keyspace->separator;
  if (args.is_dry_run && (keyspace || keyspace.error().code == ErrorCode::Unreachable)) {
    ImportPreview preview(line, args.last_wins);
    if (!keyspace) preview.warn("no node answers, so only the file is checked");
    return take_rows(**file, std::move(text), **rows, preview).value_or(kOk);
  }
  if (!keyspace) return failed(line, keyspace.error());
  if (line.level.empty()) line.level = keyspace->write_level;
  std::optional<Expiry> expiry = args.expiry.value;
  if (!expiry && keyspace->ttl_ms > 0)
    expiry = Expiry::after(std::chrono::milliseconds(keyspace->ttl_ms));
  Import run(client, line,
             {args.replace,
              keyspace->conflict_rule == "lww",
              expiry.value_or(Expiry::never()),
              {},
              keyspace->factors.size() > 1,
              args.key && !args.last_wins,
              args.last_wins});
  const auto code = take_rows(**file, std::move(text), **rows, run);
  return code ? *code : run.end(false);
}

}  // namespace

void declare_import(Verb& verb) {
  auto& args = verb.define("Write what a file holds, JSON or CSV", import_keys);
  verb.argument("FILE", args.file, "- is standard input").type = "FILE";
  verb.option("--columns", "KEY,VALUE", args.words.columns,
              "The columns or JSON fields with the keys and the values [key,value]");
  verb.option("--key", "TEMPLATE", args.key_text,
              "Make the key of columns, as in '{user}/{at:time}', and a JSON value of the others");
  verb.option("--as-json", "COLUMNS", args.json_columns,
              "With --key: these columns of CSV hold numbers or other JSON [all hold text]");
  verb.option(
      "--names", "COLUMNS", args.names,
      "With --key: name the columns of CSV that has no header [with --header none, 1,2,...]");
  verb.option("--null", "TEXT", args.words.null_text,
              "The cell of CSV that stands for null [with --key, an empty one without quotes]");
  verb.option(
      "--expiry", "COLUMN[:UNIT]", args.words.expiry,
      "The column or field with the expiry, or none; its numbers count s, ms, unix or unix-ms");
  verb.option("--db", "N", args.words.db, "Take only this database from the dump of a Redis tool");
  verb.option("--encoding", "NAME", args.words.encoding, kEncodingHelp);
  verb.option("--separator", "SEPARATOR", args.words.separator,
              "What separates cells: comma, semicolon, tab, pipe or a character [auto]");
  verb.option(
      "--quoting", "STYLE", args.words.quoting,
      "How cells hold separators: standard, backslash, postgres, cqlsh, dsbulk or none [auto]");
  verb.option("--header", "LINE", args.words.header,
              "The line of the header, or none; all lines below it are then rows [auto]");
  verb.flag("--replace", args.replace, "Also write keys that have another value");
  verb.flag("--last-wins", args.last_wins,
            "With --replace: of several rows with one key, keep the last");
  verb.flag("--dry-run", args.is_dry_run, "Only show the first rows, and check the whole file");
  add_level_and_keyspace(verb);
  args.expiry.declare_ttl(verb, "Give this TTL to rows that have no expiry [the keyspace's TTL]");
  verb.footer =
      "A key that has another value keeps it, and is named, unless you say --replace.\n"
      "So an import can be repeated, or go on after it was interrupted.\n"
      "What is doubtful ends it, and the message names the option that settles it.\n"
      "In --key, {NAME:number}, {NAME:number.DECIMALS} and {NAME:time} sort in their\n"
      "order. {NAME:escaped} encodes separators, and {NAME:raw} allows them.";
}

}  // namespace parley::cli
