// A verb of the command line is one file, and one row in verb_table.cpp. The file has a struct for
// the arguments, a function that runs the verb, and a function that declares it, which the row
// names:
//
//   struct NapArgs {
//     std::uint32_t seconds = 1;
//     UsageError check(CommandLine& line);  // optional
//   };
//   ExitCode nap(client::Client& client, const CommandLine& line, const NapArgs& args);
//
//   void declare_nap(Verb& verb) {
//     NapArgs& args = verb.define("Let the node sleep", nap);
//     verb.option("--seconds", "N", args.seconds, "Sleep for this long [1]");
//   }
//
// A line is read in four steps. Its words are told apart by these declarations (typed_words.h), the
// values go to their fields, what the row needs is made ready, and then `check` refuses what is
// wrong and turns texts into values. shared_options.h has the options that many verbs take.
#pragma once

#include <any>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tools/cli/line/parameter.h"

namespace parley::cli {

struct Verb {
  // Gives the verb its line in the help and its function, and returns the arguments that the
  // function will get. The function may leave out the client, the arguments, or both.
  template <typename Args>
  Args& define(const char* text,
               ExitCode (*function)(client::Client&, const CommandLine&, const Args&)) {
    PARLEY_CHECK(row.needs == Needs::Cluster);
    const auto own = make_args<Args>(text);
    run = [function, own](client::Client* client, const CommandLine& line) {
      return function(*client, line, *own);
    };
    return *own;
  }
  template <typename Args>
  Args& define(const char* text, ExitCode (*function)(const CommandLine&, const Args&)) {
    const auto own = make_args<Args>(text);
    run = [function, own](client::Client*, const CommandLine& line) {
      return function(line, *own);
    };
    return *own;
  }
  void define(const char* text, ExitCode (*function)(client::Client&, const CommandLine&));
  void define(const char* text, ExitCode (*function)(const CommandLine&));
  // For a verb that does nothing itself, and wants one of the verbs below it.
  void define_family(const char* text);

  // Help lists these in the order of their declaration. A reference holds until the next call.
  Parameter& argument(const char* word, ParameterTarget target, std::string help);
  Parameter& optional_argument(const char* word, ParameterTarget target, std::string help);
  Parameter& option(const char* names, const char* type, ParameterTarget target, std::string help);
  Parameter& flag(const char* names, ParameterTarget target, std::string help);

  // The verb below this one, in any case of letters if none has exactly this name; or nullptr.
  const Verb* find(const std::string& verb) const;
  const Parameter* find_option(const std::string& option) const;
  // The same among the options of this verb and of all verbs below it.
  const Parameter* find_option_below(const std::string& option) const;

  std::string name;  // its last word
  VerbRow row;
  std::string summary, footer;
  std::vector<Parameter> arguments, options;
  std::vector<Verb> verbs;
  bool wants_verb = false;
  // Replaces the message about a word too many, which would repeat that word.
  const char* stray_word_refusal = nullptr;
  // For a verb that is short for another line.
  TypedWords (*rewrite)(const Verb& program, const TypedWords& words) = nullptr;

  std::any args;  // a shared_ptr; before define(), that of the verb above
  std::function<UsageError(CommandLine&)> check;  // without `run`, it refuses every line
  std::function<ExitCode(client::Client*, const CommandLine&)> run;

 private:
  // The options of the verb above hold here too, so the two share arguments of the same type.
  template <typename Args>
  std::shared_ptr<Args> make_args(const char* text) {
    summary = text;
    if (args.type() != typeid(std::shared_ptr<Args>)) args = std::make_shared<Args>();
    auto own = std::any_cast<std::shared_ptr<Args>>(args);
    if constexpr (requires { &Args::check; }) {
      check = [own](CommandLine& line) { return own->check(line); };
    }
    return own;
  }
};

}  // namespace parley::cli
