// `parley help VERB`, which is short for `parley VERB -h`.
#include <string_view>

#include "tools/cli/line/verb.h"

namespace parley::cli {
namespace {

TypedWords as_help_flag(const Verb& program, const TypedWords& words) {
  std::vector<std::string> asked = words.texts;
  asked.emplace_back("-h");
  TypedWords help = tell_apart(program, asked);
  help.options = words.options;
  return help;
}

}  // namespace

void declare_help(Verb& verb) {
  verb.summary = "Show the arguments and options of a verb";
  verb.rewrite = as_help_flag;
  Parameter& asked = verb.optional_argument("VERB", {}, "The verb to describe");
  asked.target.is_list = true;
  for (const VerbRow& row : verb_rows()) {
    if (std::string_view(row.name).find(' ') == std::string_view::npos) {
      asked.choices.emplace_back(row.name);
    }
  }
}

}  // namespace parley::cli
