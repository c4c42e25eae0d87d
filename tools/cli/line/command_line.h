// A command line once it is read: what all verbs have in common. What only one verb takes is in the
// argument struct of that verb (verb.h).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client.h"
#include "tools/cli/line/typed_words.h"
#include "tools/cli/line/verb_table.h"
#include "tools/cli/print/exit_code.h"
#include "tools/cli/shell/context_memory.h"

namespace parley::cli {

enum class OutputForm { Table, Json, Raw };

// What is wrong with a line, as one sentence for a person; nullopt: nothing.
using UsageError = std::optional<std::string>;

struct CommandLine {
  // The line as it was typed.
  TypedWords typed;
  std::string endpoints_text, timeout_text;
  std::optional<std::string> secret_file, password_file, ca_file;

  // The verb. `needs` and `writes` begin as its row has them, and its check may lower them.
  VerbRow verb;
  Needs needs = Needs::Nothing;
  bool writes = false;
  // `client` may be null unless the line needs a cluster.
  std::function<ExitCode(client::Client* client, const CommandLine&)> run;

  OutputForm output = OutputForm::Table;
  bool output_given = false;
  std::vector<std::string> endpoints;
  bool names_endpoints = true;  // nobody did: it is this machine that is asked
  std::string dc;               // as in client::ClientOptions
  client::Credentials credentials;
  Duration timeout = 2s;
  bool timeout_given = false;
  bool yes = false, verbose = false;

  // A shell has defaults for these three.
  std::string keyspace = "default";
  std::string level;  // empty: the keyspace's default
  bool trace = false;

  // --at-least as it was typed and as tokens, and --or.
  std::vector<std::string> at_least_texts;
  std::vector<Bytes> at_least;
  std::string or_level;
  bool can_fall_back = false;  // The verb takes --or without --at-least.

  // The contexts that earlier lines of a shell have seen. Outside a shell there are none.
  std::shared_ptr<ContextMemory> contexts = std::make_shared<ContextMemory>();
  std::optional<OutputForm> shell_output;  // the shell's own form; nullopt outside a shell
  bool input_taken = false;  // standard input holds lines of a shell, so it can be no value
  UsageError shell_refusal;  // set by a check, if a shell must not run this line
};

// `parley` itself, with all verbs below it and fresh arguments for each.
Verb verb_tree();

// Reads the words after the program's name. What `line` holds already are the defaults of what is
// not typed. The result is the exit code if help or a mistake has been printed, and nullopt if
// `line.run` is to be called. It reads standard input where a value is "-".
std::optional<ExitCode> read_command_line(const std::vector<std::string>& words, CommandLine& line);

// Prints the mistake in the form asked for.
ExitCode print_usage_error(OutputForm form, const std::string& message);

}  // namespace parley::cli
