#include "tools/cli/line/verb_help.h"

#include <fmt/ranges.h>

#include "tools/help/help_format.h"

namespace parley::cli {
namespace {

help::Entry help_entry_of(const char* group, const Parameter& parameter) {
  std::string name = fmt::format("{}", fmt::join(parameter.names, ","));
  if (!parameter.type.empty() && parameter.type != name) name += " " + parameter.type;
  if (parameter.target.is_list) name += " ...";
  if (parameter.is_required) name += " REQUIRED";
  return {group, name, parameter.help};
}

}  // namespace

std::string help_text(const Verb& verb) {
  const bool is_program = verb.row.declare == nullptr;
  help::Page page{verb.summary, "parley", {}, verb.footer};
  page.usage += (is_program ? "" : " ") + std::string(verb.row.name) + " [OPTIONS]";
  for (const Parameter& argument : verb.arguments) {
    page.usage += " " + argument.usage();
    page.entries.push_back(help_entry_of("Positionals", argument));
  }
  for (const Parameter& one : verb.options) page.entries.push_back(help_entry_of("Options", one));
  for (const Verb& one : verb.verbs) page.entries.push_back({one.row.group, one.name, one.summary});
  if (!verb.verbs.empty()) {
    page.usage += is_program || verb.wants_verb ? " SUBCOMMAND" : " [SUBCOMMAND]";
  }
  return help::page_text(page);
}

}  // namespace parley::cli
