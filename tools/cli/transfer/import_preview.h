// ImportPreview: what `parley import --dry-run` does with the rows of a file. It shows the first
// ones, and names those that are malformed or give a key a second value.
#pragma once

#include <cstdint>
#include <string>

#include "api/rows/repeated_keys.h"
#include "api/rows/rows.h"
#include "tools/cli/print/output.h"

namespace parley::cli {

class ImportPreview {
 public:
  ImportPreview(const CommandLine& line, bool last_wins) : line_(line), last_wins_(last_wins) {}

  bool add(const api::Row& row, double share);
  void warn(const std::string& text);
  ExitCode stop(const Error& error);  // the file cannot be read to its end
  ExitCode finish();

 private:
  void show(const api::Row& row);
  void tell(std::size_t line, ExitCode code, const std::string& why);

  const CommandLine& line_;
  const bool last_wins_;
  api::RepeatedKeys repeated_;
  std::uint64_t sound_ = 0, refused_ = 0;
  Json first_ = Json::array(), lines_ = Json::array(), warnings_ = Json::array();
  ExitCode code_ = kOk;
};

}  // namespace parley::cli
