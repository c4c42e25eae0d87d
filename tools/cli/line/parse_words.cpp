#include "tools/cli/line/parse_words.h"

#include <CLI/CLI.hpp>

#include <memory>
#include <string>
#include <vector>

#include "tools/help/own_options.h"

namespace parley::cli {
namespace {

using Words = std::vector<std::string>;

// "" when it is one.
std::string why_no_number(const std::string& typed, bool is_signed) {
  // Whoever takes the number says which ones it may be.
  const std::string text = is_signed && typed.starts_with('-') ? typed.substr(1) : typed;
  constexpr std::size_t kDigitsMost = 9;
  const bool digits = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  if (!digits) return "a whole number is wanted, not '" + typed + "'";
  return text.size() > kDigitsMost ? typed + " is too large" : "";
}

// Each mark becomes its text again before anything is made of it.
void reveal(CLI::App& app, const std::shared_ptr<Words>& texts) {
  for (CLI::Option* option : help::own_options(app)) {
    if (option->get_items_expected_max() == 0) continue;  // a flag
    if (option->get_items_expected_max() == 1) option->take_last();
    const std::string type = option->get_type_name();
    const bool number = type == "N" || type == "INT" || type == "UINT";
    option->transform(CLI::Validator(
        [texts, number, is_signed = type == "INT"](std::string& mark) {
          mark = texts->at(std::stoul(mark.substr(1)));
          return number ? why_no_number(mark, is_signed) : std::string();
        },
        ""));
  }
  for (CLI::App* verb : app.get_subcommands({})) reveal(*verb, texts);
}

}  // namespace

void parse_words(CLI::App& app, const TypedWords& words) {
  const auto texts = std::make_shared<Words>();
  const auto hide = [&texts](const std::string& text) {
    texts->push_back(text);
    return "w" + std::to_string(texts->size() - 1);
  };
  reveal(app, texts);
  Words shown = {app.get_name()};
  if (words.version) {
    shown.push_back("--version");
  } else {
    shown.insert(shown.end(), words.verbs.begin(), words.verbs.end());
  }
  if (words.help) shown.push_back("--help");
  if (!words.version && !words.help) {
    for (const auto& [option, value] : words.options) {
      shown.push_back(option);
      if (value) shown.push_back(hide(*value));
    }
    for (const std::string& text : words.texts) shown.push_back(hide(text));
  }
  std::vector<char*> pointers;
  pointers.reserve(shown.size());
  for (std::string& word : shown) pointers.push_back(word.data());
  app.parse(static_cast<int>(pointers.size()), pointers.data());
}

}  // namespace parley::cli
