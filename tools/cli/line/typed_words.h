// A command line as words, told apart by the tree of verbs and options. What users' texts look like
// (brackets, quotes, a verb's name) cannot matter to any parser that comes after. Pure.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/cli/line/command_tree.h"

namespace parley::cli {

struct TypedWords {
  std::vector<std::string> verbs;  // "consistency", "set"
  // As declared ("-c", "--yes=false"), and its value where it takes one.
  std::vector<std::pair<std::string, std::optional<std::string>>> options;
  std::vector<std::string> texts;              // KEY, VALUE, ...
  std::size_t literal_texts = 0;               // how many of them follow `--`
  std::vector<std::size_t> texts_before_then;  // how many precede each --then
  bool help = false, version = false;
  std::optional<std::string> wrong;  // the first mistake, for a person

  // The last value of the option called either.
  std::optional<std::string> value_of(const std::string& short_name,
                                      const std::string& long_name) const;
};

// `words` without the program's name. Options may stand before their verb too. After `--` nothing
// is an option, and a negative number never is one.
TypedWords tell_apart(const CommandNode& tree, const std::vector<std::string>& words);

}  // namespace parley::cli
