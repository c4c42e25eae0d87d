#include "tools/cli/line/level_word.h"

#include <map>
#include <string_view>

#include "base/level_advice.h"
#include "base/text.h"
#include "replication/level.h"

namespace parley::cli {

std::vector<std::string> level_names() {
  return {"serial", "all", "quorum", "local_quorum", "each_quorum", "one", "any"};
}

Result<std::string> level_word(const std::string& typed) {
  static const std::map<std::string_view, std::string_view> kNumbers = {{"two", "2"},
                                                                        {"three", "3"}};
  std::string word = lower_case(trimmed(typed));
  if (const auto number = kNumbers.find(word); number != kNumbers.end()) word = number->second;
  const auto level = replication::parse_level(word);
  if (level && replication::to_text(*level) == word) return word;
  if (level) return Error{ErrorCode::InvalidArgument, "'" + typed + "' is no plain number"};
  if (!level_advice(word).empty()) return level.error();
  const std::string near = word == "linearizable" ? "serial" : nearest(word, level_names());
  const std::string hint = near.empty() || word.size() < 3 ? "" : "; did you mean " + near + "?";
  return Error{ErrorCode::InvalidArgument, level.error().message + hint};
}

}  // namespace parley::cli
