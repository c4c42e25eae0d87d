#include "tools/cli/line/verb.h"

#include <algorithm>
#include <utility>

#include "base/split.h"
#include "base/text.h"

namespace parley::cli {

void Verb::define(const char* text, ExitCode (*function)(client::Client&, const CommandLine&)) {
  PARLEY_CHECK(row.needs == Needs::Cluster);
  summary = text;
  run = [function](client::Client* client, const CommandLine& line) {
    return function(*client, line);
  };
}

void Verb::define(const char* text, ExitCode (*function)(const CommandLine&)) {
  summary = text;
  run = [function](client::Client*, const CommandLine& line) { return function(line); };
}

void Verb::define_family(const char* text) {
  summary = text;
  wants_verb = true;
}

Parameter& Verb::argument(const char* word, ParameterTarget target, std::string help) {
  Parameter& added = optional_argument(word, std::move(target), std::move(help));
  added.is_required = true;
  return added;
}

Parameter& Verb::optional_argument(const char* word, ParameterTarget target, std::string help) {
  arguments.push_back({{word}, "", std::move(target), std::move(help)});
  return arguments.back();
}

Parameter& Verb::option(const char* names, const char* type, ParameterTarget target,
                        std::string help) {
  options.push_back({split(names, ","), type, std::move(target), std::move(help)});
  return options.back();
}

Parameter& Verb::flag(const char* names, ParameterTarget target, std::string help) {
  Parameter& added = option(names, "", std::move(target), std::move(help));
  added.is_flag = true;
  return added;
}

const Verb* Verb::find(const std::string& verb) const {
  auto found = std::ranges::find(verbs, verb, &Verb::name);
  if (found == verbs.end()) {
    found = std::ranges::find(verbs, lower_case(verb),
                              [](const Verb& one) { return lower_case(one.name); });
  }
  return found == verbs.end() ? nullptr : &*found;
}

const Parameter* Verb::find_option(const std::string& option) const {
  for (const Parameter& one : options) {
    if (std::ranges::count(one.names, option) > 0) return &one;
  }
  return nullptr;
}

const Parameter* Verb::find_option_below(const std::string& option) const {
  const Parameter* found = find_option(option);
  for (auto verb = verbs.begin(); found == nullptr && verb != verbs.end(); ++verb) {
    found = verb->find_option_below(option);
  }
  return found;
}

}  // namespace parley::cli
