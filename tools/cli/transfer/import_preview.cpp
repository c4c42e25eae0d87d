#include "tools/cli/transfer/import_preview.h"

#include <fmt/format.h>

#include <cstdio>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "base/escape_controls.h"
#include "base/text.h"
#include "tools/cli/transfer/import_plan.h"

namespace parley::cli {
namespace {

constexpr std::uint64_t kPreviewRows = 10;

// Text with control characters is shown as a string of JSON.
std::string on_one_line(const Bytes& bytes) {
  const std::string text = key_text(bytes);
  return text != bytes && is_utf8(bytes)
             ? escape_controls(api::json_text(bytes), TextShape::OneLine)
             : text;
}

}  // namespace

bool ImportPreview::add(const api::Row& row, double) {
  if (!row.wrong.empty()) {
    ++refused_;
    tell(row.line, kUsage, row.wrong);
    return true;
  }
  if (++sound_ <= kPreviewRows) show(row);
  const std::size_t earlier = repeated_.add(row.line, row.key, row.values);
  if (earlier == 0 || last_wins_) return true;
  const std::string which = earlier == row.line ? " (key " + key_text(row.key) + ")" : "";
  tell(row.line, kConflict, api::repeated_key_text(earlier, {}) + which);
  return true;
}

void ImportPreview::show(const api::Row& row) {
  client::ScannedKey shown{};
  shown.key = row.key;
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    shown.values.push_back({row.values[i], "", {}, 0, row.type_of(i)});
    if (line_.output != OutputForm::Json)
      print_line(on_one_line(row.key) + '\t' + on_one_line(api::value_text(shown.values.back())));
  }
  std::fflush(stdout);
  first_.push_back(api::row_json(shown));
}

void ImportPreview::tell(std::size_t line, ExitCode code, const std::string& why) {
  print_note("parley: " + api::at_line(line, why));
  if (lines_.size() < kMaxToldLines)
    lines_.push_back(
        {{"line", line}, {"code", code == kUsage ? "usage" : "conflict"}, {"message", why}});
  if (code_ != kUsage) code_ = code;
}

void ImportPreview::warn(const std::string& text) {
  print_note("parley: warning: " + text);
  if (warnings_.size() < kMaxToldLines) warnings_.push_back(text);
}

ExitCode ImportPreview::stop(const Error& error) {
  print_note("parley: " + error.message);
  lines_.push_back({{"code", to_text(error.code)}, {"message", error.message}});
  code_ = exit_code_of(error.code);
  return finish();
}

ExitCode ImportPreview::finish() {
  if (line_.output == OutputForm::Json) {
    Json json({{"dry_run", true},
               {"rows", sound_},
               {"refused", refused_},
               {"first", first_},
               {"lines", lines_}});
    if (!warnings_.empty()) json["warnings"] = warnings_;
    print_json(json);
  } else {
    print_note(fmt::format("dry run: {} read, {} refused; nothing was written", sound_, refused_));
  }
  return code_;
}

}  // namespace parley::cli
