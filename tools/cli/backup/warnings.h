// Warnings: prints each at once, and keeps it for the answer in JSON.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"

namespace parley::cli::backup {

class Warnings {
 public:
  explicit Warnings(ProgressLine* progress = nullptr) : progress_(progress) {}

  void add(const std::string& text) {
    if (progress_ != nullptr) progress_->clear();
    print_note("parley: warning: " + text);
    texts_.push_back(text);
  }
  void add_all(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) add(text);
  }
  Json added_to(Json answer) const {
    if (!texts_.empty()) answer["warnings"] = texts_;
    return answer;
  }

 private:
  ProgressLine* const progress_;
  std::vector<std::string> texts_;
};

}  // namespace parley::cli::backup
