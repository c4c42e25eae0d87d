// A command line as words, told apart by the declarations of the verbs. This is the only parser,
// and what users' texts look like (brackets, quotes, a verb's name) does not matter to it. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace parley::cli {

struct Verb;

struct TypedOption {
  std::string name;              // "-c"
  std::string value;             // "true" for a flag without =
  std::size_t texts_before = 0;  // how many texts precede it
};

struct TypedWords {
  std::vector<std::string> verbs;  // "consistency", "set"
  std::vector<TypedOption> options;
  std::vector<std::string> texts;  // KEY, VALUE, ...
  std::size_t literal_texts = 0;   // how many of them follow `--`
  bool help = false, version = false;
  std::optional<std::string> wrong;  // the first mistake, for a person

  // The last value of the option called either.
  std::optional<std::string> value_of(const std::string& short_name,
                                      const std::string& long_name) const;
};

// `words` without the program's name. Options may stand before their verb too. After `--` nothing
// is an option, and a negative number never is one.
TypedWords tell_apart(const Verb& tree, const std::vector<std::string>& words);

}  // namespace parley::cli
