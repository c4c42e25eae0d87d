// `parley scan`, `count` and `export`.
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "api/json/row_json.h"
#include "api/rows/gzip.h"
#include "api/rows/row_writer.h"
#include "base/collection.h"
#include "base/text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/directory_walk.h"
#include "tools/cli/transfer/file_name.h"
#include "tools/cli/transfer/key_walk.h"
#include "tools/cli/transfer/whole_file.h"
#include "tools/cli/verbs/verbs.h"

namespace parley::cli {
namespace {

using client::ScanPage;
using client::ScanWants;

ExitCode fail_walk(const CommandLine& line, const Walked& walked) {
  if (walked.next != 0 && walked.keys > 0) {
    std::fprintf(stderr, "parley: ended after %llu keys: %s\n",
                 static_cast<unsigned long long>(walked.keys), walked.error->message.c_str());
    const ExitCode code = exit_code_of(walked.error->code);
    return code == kUnknown || !walked.connected ? kUnavailable : code;
  }
  return fail_read(line, *walked.error, walked.connected);
}

// One JSON value, however many keys there are: it is printed as it comes.
ExitCode scan_as_json(client::Client& client, const CommandLine& line) {
  bool begun = false;
  const Walked walked =
      walk_keys(client, line, ScanWants::Keys, [&begun](const ScanPage& page, double) {
        for (const client::ScannedKey& row : page.rows) {
          const std::string text = api::json_text(api::row_json(row));
          std::printf("%s%s", std::exchange(begun, true) ? "," : "{\"keys\":[", text.c_str());
        }
        return std::ferror(stdout) == 0;
      });
  if (walked.error && !begun) return fail_read(line, *walked.error, walked.connected);
  Json end = {{"count", walked.keys}};
  end["next"] = walked.next == 0 ? Json(nullptr) : Json(std::to_string(walked.next));
  if (walked.error) end["error"] = error_json(*walked.error);
  print_line((begun ? "]," : "{\"keys\":[],") + api::json_text(end).substr(1));
  return walked.error ? fail_walk(line, walked) : kOk;
}

}  // namespace

ExitCode scan(client::Client& client, const CommandLine& line) {
  if (line.output == OutputForm::Json) return scan_as_json(client, line);
  ProgressLine progress(isatty(STDOUT_FILENO) == 0);
  std::uint64_t keys = 0;
  const Walked walked =
      walk_keys(client, line, ScanWants::Keys, [&](const ScanPage& page, double share) {
        for (const client::ScannedKey& row : page.rows) {
          print_line(line.output == OutputForm::Raw ? row.key : key_text(row.key));
        }
        progress.show(keys += page.count, share);
        return std::ferror(stdout) == 0;
      });
  progress.clear();
  if (walked.next != 0 && walked.keys > 0 && std::ferror(stdout) == 0) {
    std::fprintf(stderr, "there may be more: go on with --from %llu\n",
                 static_cast<unsigned long long>(walked.next));
  }
  return walked.error ? fail_walk(line, walked) : kOk;
}

ExitCode count(client::Client& client, const CommandLine& line) {
  ProgressLine progress(true);
  std::uint64_t keys = 0;
  const Walked walked =
      walk_keys(client, line, ScanWants::Count, [&](const ScanPage& page, double share) {
        progress.show(keys += page.count, share);
        return true;
      });
  progress.clear();
  if (walked.error) return fail_walk(line, walked);
  if (line.output == OutputForm::Json) {
    print_json({{"count", walked.keys}});
  } else {
    print_line(std::to_string(walked.keys));
  }
  return kOk;
}

namespace {

// Writes pages to the file, and notes what it could not hold.
class Export {
 public:
  Export(const CommandLine& line, ProgressLine& progress)
      : line_(line), progress_(progress), file_(line.scan.file), writer_(line.scan.export_options) {
    if (is_gzip_name(line.scan.file)) gzip_ = std::make_unique<api::GzipWriter>();
  }

  Status begin() {
    Status opened = file_.open();
    if (!opened || !writer_.is_table()) return opened;
    return write(std::string(line_.scan.file == "-" ? "" : api::kByteOrderMark) + writer_.header());
  }
  bool take(const ScanPage& page) {
    if (!written_) return false;
    for (const client::ScannedKey& row : page.rows) {
      if (!writer_.holds(row)) {
        leave_out(row);
        continue;
      }
      written_ = write(writer_.line(row));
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
  Status write(ByteView text) { return gzip_ ? file_.write(gzip_->add(text)) : file_.write(text); }
  void leave_out(const client::ScannedKey& row) {
    ++left_out_;
    progress_.clear();
    std::string why = "expires, and CSV holds that only --with-expiry";
    if (row.values.size() != 1) {
      why = "has " + std::to_string(row.values.size()) + " values, and CSV holds one";
    } else if (const ValueType type = row.values.front().type; !writer_.holds(type)) {
      why = std::string("is a ") + to_text(type) + ", and CSV holds that only --with-types";
    }
    std::fprintf(stderr, "parley: left out: %s %s\n", key_text(row.key).c_str(), why.c_str());
  }

  const CommandLine& line_;
  ProgressLine& progress_;
  WholeFile file_;
  api::RowWriter writer_;
  std::unique_ptr<api::GzipWriter> gzip_;
  Status written_ = Done{};
  std::uint64_t keys_ = 0, left_out_ = 0;
};

ExitCode end_export(const CommandLine& line, Export& out, const Json& more = Json::object()) {
  if (const Status ended = out.end(); !ended) return fail(line, ended.error());
  const std::string warning = out.warning();
  if (!warning.empty()) std::fprintf(stderr, "parley: warning: %s\n", warning.c_str());
  if (line.scan.file != "-" && line.output == OutputForm::Json) {
    Json json = {{"exported", out.keys()}, {"left_out", out.left_out()}, {"file", line.scan.file}};
    json.update(more);
    if (!warning.empty()) json["warnings"] = Json::array({warning});
    print_json(json);
  } else {
    std::fprintf(stderr, "%llu keys exported\n", static_cast<unsigned long long>(out.keys()));
  }
  return out.left_out() > 0 ? kConflict : kOk;
}

// A single replica may lack what others have, and nobody would see it in the file.
bool may_miss_keys(const std::string& level) {
  return level == "one" || level == "any" || level == "1";
}

}  // namespace

ExitCode export_keys(client::Client& client, const CommandLine& given) {
  if (!given.scan.data_dir.empty()) return export_directory(given);  // in a shell
  CommandLine line = given;
  if (line.level.empty()) {
    const auto keyspace = client.keyspace(line.keyspace);
    if (!keyspace) {
      return fail_read(line, keyspace.error(), keyspace.error().code != ErrorCode::Unreachable);
    }
    if (may_miss_keys(keyspace->read_level)) line.level = "quorum";
  }
  const bool prints = line.scan.file == "-";
  ProgressLine progress(!prints || isatty(STDOUT_FILENO) == 0);
  Export out(line, progress);
  if (const Status begun = out.begin(); !begun) return fail(line, begun.error());
  const Walked walked =
      walk_keys(client, line, ScanWants::Values, [&](const ScanPage& page, double share) {
        progress.show(out.keys(), share);
        return out.take(page);
      });
  progress.clear();
  if (walked.error) return fail_walk(line, walked);
  return end_export(line, out);
}

ExitCode export_directory(const CommandLine& line) {
  const bool prints = line.scan.file == "-";
  std::error_code none;
  const auto folder = link_target(line.scan.file).parent_path();
  if (!prints && std::filesystem::equivalent(folder, line.scan.data_dir, none)) {
    return fail(line, invalid(line.scan.file + " is in the data directory: name a file elsewhere"));
  }
  ProgressLine progress(!prints || isatty(STDOUT_FILENO) == 0);
  Export out(line, progress);
  if (const Status begun = out.begin(); !begun) return fail(line, begun.error());
  const auto take = [&](client::ScannedKey row) {
    ScanPage page;
    page.rows.push_back(std::move(row));
    out.take(page);
    progress.show(out.keys(), -1);
  };
  bool is_damaged = false;
  const auto report = walk_directory(line, take, [&](const Bytes& key) {
    is_damaged = true;
    progress.clear();
    std::fprintf(stderr, "parley: left out: %s cannot be read\n", key_text(key).c_str());
  });
  progress.clear();
  if (!report) return fail(line, report.error());
  is_damaged = is_damaged || report->has_forgotten() || report->damaged > 0;
  if (is_damaged) {
    std::fprintf(stderr, "parley: %s is damaged: keys may be missing, or have older values\n",
                 line.scan.data_dir.c_str());
  }
  const ExitCode code = end_export(line, out, {{"damaged", is_damaged}});
  return code == kOk && is_damaged ? kNegative : code;
}

}  // namespace parley::cli
