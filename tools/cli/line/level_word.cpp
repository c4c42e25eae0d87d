#include "tools/cli/line/level_word.h"

#include <map>
#include <string_view>

#include "base/text.h"
#include "replication/level.h"

namespace parley::cli {

Result<std::string> level_word(const std::string& typed) {
  static const std::map<std::string_view, std::string_view> kNumbers = {{"two", "2"},
                                                                        {"three", "3"}};
  static const std::map<std::string_view, std::string_view> kOthers = {{"local_quorum", "quorum"},
                                                                       {"each_quorum", "quorum"},
                                                                       {"local_one", "one"},
                                                                       {"local_serial", "serial"},
                                                                       {"linearizable", "serial"}};
  std::string word = lower_case(trimmed(typed));
  if (const auto number = kNumbers.find(word); number != kNumbers.end()) word = number->second;
  const auto level = replication::parse_level(word);
  if (level && replication::to_text(*level) == word) return word;
  if (level) return Error{ErrorCode::InvalidArgument, "'" + typed + "' is no plain number"};
  const auto other = kOthers.find(word);
  const std::string near = other != kOthers.end()
                               ? std::string(other->second)
                               : nearest(word, {"serial", "all", "quorum", "one", "any"});
  const std::string hint = near.empty() || word.size() < 3 ? "" : "; did you mean " + near + "?";
  return Error{ErrorCode::InvalidArgument, level.error().message + hint};
}

}  // namespace parley::cli
