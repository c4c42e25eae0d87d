// `parley export`, from a cluster or from the directory of a stopped node.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "api/rows/gzip.h"
#include "api/rows/row_writer.h"
#include "base/collection.h"
#include "base/print_stderr.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/security/credentials.h"
#include "tools/cli/transfer/directory_walk.h"
#include "tools/cli/transfer/file_name.h"
#include "tools/cli/transfer/whole_file.h"
#include "tools/cli/verbs/own_dc.h"

namespace parley::cli {
namespace {

using client::ScanPage;
using client::ScanWants;

struct ExportArgs {
  std::string file;  // "-": standard output
  std::string form, data_dir;
  KeyFilter filter;
  api::ExportOptions options;

  UsageError check(CommandLine& line) {
    if (!data_dir.empty() && !line.level.empty()) {
      return "--data-dir reads one node's copies, so it takes no -c";
    }
    if (!data_dir.empty()) line.needs = Needs::Endpoints;
    if (auto wrong = read_endpoints(line)) return wrong;
    if (auto wrong = data_dir.empty() ? read_login(line) : std::nullopt) return wrong;
    const std::string word = lower_case(trimmed(form));
    const auto format = word.empty() ? format_by_name(file) : api::row_format_of(word);
    if (!format && word.empty()) {
      return "an export cannot be what the name " + file +
             " says: end it with .jsonl, .csv or .tsv, and add .gz to compress it";
    }
    if (!format) return "--form must be jsonl, csv or tsv, not '" + form + "'";
    options.format = *format;
    if (options.spreadsheet && format == api::RowFormat::JsonLines) {
      return "--spreadsheet needs CSV or TSV: end the name with .csv, or say --form csv";
    }
    if (options.spreadsheet && options.is_exact)
      return "--spreadsheet and --exact exclude each other";
    return check_level(line);
  }
};

// Writes pages to the file, and notes what it could not hold.
class Export {
 public:
  Export(const ExportArgs& args, ProgressLine& progress)
      : args_(args), progress_(progress), file_(args.file), writer_(args.options) {
    if (is_gzip_name(args.file)) gzip_ = std::make_unique<api::GzipWriter>();
  }

  Status begin() {
    Status opened = file_.open();
    if (!opened || !writer_.is_table()) return opened;
    return write(std::string(args_.file == "-" ? "" : api::kByteOrderMark) + writer_.header());
  }
  bool take(const ScanPage& page) {
    if (!written_) return false;
    for (const client::ScannedKey& row : page.rows) {
      if (!writer_.holds(row)) {
        leave_out(row);
        continue;
      }
      const std::string text = writer_.line(row);
      written_ = writer_.check_no_formula("--");
      written_ = written_ ? write(text)
                          : invalid((args_.file == "-" ? "the export has ended early: "
                                                       : "nothing was exported: ") +
                                    written_.error().message);
      if (!written_) return false;
      ++keys_;
    }
    return true;
  }
  Status end() {
    if (written_ && gzip_) written_ = file_.write(gzip_->end());
    return written_ ? file_.keep() : written_;
  }
  std::string warning() const { return writer_.warning("--spreadsheet"); }
  std::uint64_t keys() const { return keys_; }
  std::uint64_t left_out() const { return left_out_; }

 private:
  Status write(ByteView text) {
    if (args_.file == "-") return file_.write(for_standard_output(text));
    return gzip_ ? file_.write(gzip_->add(text)) : file_.write(text);
  }
  void leave_out(const client::ScannedKey& row) {
    ++left_out_;
    progress_.clear();
    std::string why = "expires, and CSV holds that only --with-expiry";
    if (row.values.size() != 1) {
      why = "has " + std::to_string(row.values.size()) + " values, and CSV holds one";
    } else if (const ValueType type = row.values.front().type; !writer_.holds(type)) {
      why = std::string("is a ") + to_text(type) + ", and CSV holds that only --with-types";
    }
    print_stderr("parley: left out: %s %s\n", key_text(row.key).c_str(), why.c_str());
  }

  const ExportArgs& args_;
  ProgressLine& progress_;
  WholeFile file_;
  api::RowWriter writer_;
  std::unique_ptr<api::GzipWriter> gzip_;
  Status written_ = Done{};
  std::uint64_t keys_ = 0, left_out_ = 0;
};

ExitCode end_export(const CommandLine& line, const ExportArgs& args, Export& out,
                    const Json& more = Json::object()) {
  if (const Status ended = out.end(); !ended) return fail(line, ended.error());
  const std::string warning = out.warning();
  if (!warning.empty()) print_note("parley: warning: " + warning);
  if (args.file != "-" && line.output == OutputForm::Json) {
    Json json = {{"exported", out.keys()}, {"left_out", out.left_out()}, {"file", args.file}};
    json.update(more);
    if (!warning.empty()) json["warnings"] = Json::array({warning});
    print_json(json);
  } else {
    print_stderr("%llu keys exported\n", static_cast<unsigned long long>(out.keys()));
  }
  return out.left_out() > 0 ? kConflict : kOk;
}

// A single replica may lack what others have, and nobody would see it in the file.
bool may_miss_keys(const std::string& level) {
  return level == "one" || level == "any" || level == "1";
}

ExitCode export_directory(const CommandLine& line, const ExportArgs& args) {
  const bool prints = args.file == "-";
  std::error_code none;
  const auto folder = link_target(args.file).parent_path();
  const auto machine = hold_stopped_machine(args.data_dir);
  if (!machine) return fail(line, machine.error());
  const auto holds_file = [&](const std::string& path) {
    return std::ranges::any_of(std::array{"", "/runs", "/nodes"}, [&](const char* below) {
      return std::filesystem::equivalent(folder, path + below, none);
    });
  };
  if (!prints && std::ranges::any_of(machine->folders, holds_file)) {
    return fail(line, invalid(args.file + " is in the data directory: name a file elsewhere"));
  }
  ProgressLine progress(!prints || isatty(STDOUT_FILENO) == 0);
  Export out(args, progress);
  if (const Status begun = out.begin(); !begun) return fail(line, begun.error());
  const auto take = [&](client::ScannedKey row) {
    ScanPage page;
    page.rows.push_back(std::move(row));
    out.take(page);
    progress.show(out.keys(), -1);
  };
  bool is_damaged = false;
  const auto report =
      walk_directory(*machine, line.keyspace, args.filter, take, [&](const Bytes& key) {
        is_damaged = true;
        progress.clear();
        print_stderr("parley: left out: %s cannot be read\n", key_text(key).c_str());
      });
  progress.clear();
  if (!report) return fail(line, report.error());
  is_damaged = is_damaged || report->has_forgotten() || report->damaged > 0;
  if (is_damaged) {
    print_stderr("parley: %s is damaged: keys may be missing, or have older values\n",
                 args.data_dir.c_str());
  }
  const ExitCode code = end_export(line, args, out, {{"damaged", is_damaged}});
  return code == kOk && is_damaged ? kNegative : code;
}

// A user without the right to observe gets no status, and so no warning.
void warn_of_unreachable_dcs(client::Client& client, const client::KeyspaceInfo& keyspace) {
  if (keyspace.factors.size() < 2) return;
  const auto status = client.status();
  const std::string note = status ? unreachable_dcs_note(*status, keyspace) : "";
  if (!note.empty()) print_note("parley: " + note);
}

ExitCode export_keys(client::Client& client, const CommandLine& given, const ExportArgs& args) {
  CommandLine line = given;
  if (line.level.empty()) {
    const auto keyspace = client.keyspace(line.keyspace);
    if (!keyspace) return failed(line, keyspace.error());
    if (may_miss_keys(keyspace->read_level)) line.level = "quorum";
    warn_of_unreachable_dcs(client, *keyspace);
  }
  const bool prints = args.file == "-";
  ProgressLine progress(!prints || isatty(STDOUT_FILENO) == 0);
  Export out(args, progress);
  if (const Status begun = out.begin(); !begun) return fail(line, begun.error());
  const Walked walked = walk_keys(client, line, args.filter, ScanWants::Values,
                                  [&](const ScanPage& page, double share) {
                                    progress.show(out.keys(), share);
                                    return out.take(page);
                                  });
  progress.clear();
  if (walked.error) return fail_walk(line, walked);
  return end_export(line, args, out);
}

}  // namespace

void declare_export(Verb& verb) {
  auto& args = verb.define("Write keys and values to a file", export_keys);
  // With --data-dir there may be no client.
  verb.run = [&args, from_cluster = verb.run](client::Client* client, const CommandLine& line) {
    return args.data_dir.empty() ? from_cluster(client, line) : export_directory(line, args);
  };
  verb.argument("FILE", args.file,
                "Its ending chooses the format: .jsonl, .csv, .tsv, also with .gz; - prints")
      .type = "FILE";
  verb.option("--form", "jsonl|csv|tsv", args.form, "Write this format [by the file name]");
  verb.flag("--with-expiry", args.options.with_expiry,
            "Add the column expires_at to CSV, which otherwise leaves expiring keys out");
  verb.flag("--with-types", args.options.with_types,
            "Add the column value_type to CSV, which otherwise holds only strings");
  verb.flag("--spreadsheet", args.options.spreadsheet,
            "Mark cells such as =1+1 and 007 so that a spreadsheet keeps them text");
  verb.flag("--exact", args.options.is_exact,
            "Write cells such as =1+1 as they are, which CSV otherwise refuses");
  args.filter.declare(verb);
  add_level_and_keyspace(verb);
  add_data_dir(verb, args.data_dir, "Read this directory of a stopped node, and ask no cluster");
}

}  // namespace parley::cli
