#include "tools/cli/line/command_line.h"

#include <algorithm>
#include <cstdio>

#include "base/option.h"
#include "base/text.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/line/verb_help.h"
#include "tools/cli/print/output.h"
#include "tools/cli/security/credentials.h"

namespace parley::cli {
namespace {

using VerbPath = std::vector<const Verb*>;  // from `parley` down to the verb that was typed

void add_help_flag(Verb& verb) { verb.flag("-h,--help", {}, "Print this help message and exit"); }

void declare_program(Verb& program) {
  program.name = "parley";
  program.summary = "parley: talk to a Parley cluster";
  add_help_flag(program);
  program.option("-o,--output", "table|json|raw", {}, "Print in this format [table]");
  program.option("-e,--endpoints", "HOST[:PORT]", &CommandLine::endpoints_text,
                 "Connect to these nodes, separated by commas; the default port is 7400 "
                 "[PARLEY_ENDPOINTS, or 127.0.0.1]");
  program.option("--dc", "NAME", &CommandLine::dc,
                 "Keep to this data centre [PARLEY_DC, or that of the first endpoint]");
  program.option("--timeout", "TIME", &CommandLine::timeout_text,
                 "Set the timeout, such as 500ms [2s; longer for verbs that wait]");
  program.flag("-y,--yes", &CommandLine::yes,
               "Confirm a verb that deletes data or changes the cluster");
  program.flag("-v,--verbose", &CommandLine::verbose,
               "Print the receipt of each write, even without a terminal");
  program.flag("--version", {}, "Display program version information and exit");
  program.option("--secret-file", "FILE", &CommandLine::secret_file,
                 "Log in with the cluster's secret [PARLEY_SECRET_FILE]");
  program.option("--password-file", "FILE", &CommandLine::password_file,
                 "Log in as a user [PARLEY_PASSWORD_FILE, or PARLEY_PASSWORD]");
  program.option("--ca-file", "FILE", &CommandLine::ca_file,
                 "Trust this root certificate [PARLEY_CA_FILE]");
  program.footer =
      "Examples:\n"
      "  parley put greeting hello            Write at the keyspace's default level\n"
      "  parley get greeting -c one           Read one replica, which may be stale\n"
      "  parley put greeting hi -c any        Write even if all replicas are down\n"
      "  parley put name:ann 7 --if-absent    Write only if nobody else has\n"
      "  parley inspect greeting              Show what each replica holds\n"
      "  parley shell                         Open a prompt\n"
      "  parley VERB --help                   Show the options of a verb\n"
      "\n"
      "Data goes to standard output, and everything else to standard error.\n"
      "Defaults are shown in brackets. These are the exit codes:\n"
      "0 ok, 1 not found or replicas differ, 2 usage, 3 cannot connect, 4 unavailable\n"
      "(nothing was written), 5 may have been written, 6 conflict or failed condition,\n"
      "7 overloaded, 8 refused, 9 internal, 130 interrupted.";
}

VerbPath path_to(const Verb& program, const TypedWords& words) {
  VerbPath path = {&program};
  for (const std::string& name : words.verbs) path.push_back(path.back()->find(name));
  return path;
}

// An option belongs to the lowest verb that declares it.
const Parameter* owner_of(const VerbPath& path, const std::string& option) {
  for (auto verb = path.rbegin(); verb != path.rend(); ++verb) {
    if (const Parameter* found = (*verb)->find_option(option)) return found;
  }
  return nullptr;
}

// Gives each parameter the texts that were typed for it.
UsageError assign_parameters(const VerbPath& path, CommandLine& line) {
  UsageError missing;
  for (const Verb* verb : path) {
    auto next = verb == path.back() ? line.typed.texts.begin() : line.typed.texts.end();
    for (const Parameter& argument : verb->arguments) {
      if (next == line.typed.texts.end()) break;
      const auto end = argument.target.is_list ? line.typed.texts.end() : next + 1;
      if (auto wrong = argument.assign({next, end}, line)) return wrong;
      next = end;
    }
    for (const Parameter& option : verb->options) {
      std::vector<std::string> texts;
      for (const TypedOption& typed : line.typed.options) {
        if (owner_of(path, typed.name) == &option) texts.push_back(typed.value);
      }
      if (auto wrong = option.assign(texts, line)) return wrong;
      if (option.is_required && texts.empty() && !missing) missing = option.name() + " is required";
    }
  }
  return missing;
}

std::string output_word(const TypedWords& words) {
  return lower_case(trimmed(words.value_of("-o", "--output").value_or("")));
}

UsageError check_globals(CommandLine& line) {
  const std::string form = output_word(line.typed);
  line.output_given = !form.empty();
  if (line.output_given && form != "table" && line.output == OutputForm::Table) {
    return "-o must be table, json or raw, not '" + form + "'";
  }
  line.timeout_given = !line.timeout_text.empty();
  const auto timeout = line.timeout_given ? parse_duration(line.timeout_text) : line.verb.timeout;
  if (!timeout) return "--timeout: " + timeout.error().message;
  if (*timeout < 1ms || *timeout > std::chrono::hours(1)) {
    return "--timeout must be between 1ms and 1h";
  }
  line.timeout = *timeout;
  return std::nullopt;
}

UsageError check_line(const VerbPath& path, CommandLine& line) {
  if (auto wrong = assign_parameters(path, line)) return wrong;
  const Verb& verb = *path.back();
  if (!verb.run && !verb.check) return "a verb is wanted: parley --help lists them";
  line.verb = verb.row;
  line.needs = verb.row.needs;
  line.writes = verb.row.has(kWrites);
  line.run = verb.run;
  if (auto wrong = check_globals(line)) return wrong;
  if (line.needs >= Needs::Endpoints && !verb.row.has(kOwnLogin)) {
    if (auto wrong = read_endpoints(line)) return wrong;
    if (auto wrong = line.needs >= Needs::Login ? read_login(line) : std::nullopt) return wrong;
  }
  if (auto wrong = verb.check ? verb.check(line) : std::nullopt) return wrong;
  if (auto wrong = check_at_least(line)) return wrong;
  if (!verb.row.has(kDestructive) || line.yes) return std::nullopt;
  return std::string(verb.row.name) + " is destructive: repeat it with --yes";
}

}  // namespace

Verb verb_tree() {
  Verb program;
  declare_program(program);
  for (const VerbRow& row : verb_rows()) {
    Verb* above = &program;
    std::string_view name = row.name;
    for (std::size_t end = 0; (end = name.find(' ')) != name.npos; name.remove_prefix(end + 1)) {
      PARLEY_CHECK(!above->verbs.empty() && above->verbs.back().name == name.substr(0, end));
      above = &above->verbs.back();
    }
    Verb& verb = above->verbs.emplace_back();
    verb.name = name;
    verb.row = row;
    verb.args = above->args;
    add_help_flag(verb);
    row.declare(verb);
  }
  return program;
}

std::optional<ExitCode> read_command_line(const std::vector<std::string>& words,
                                          CommandLine& line) {
  const Verb program = verb_tree();
  TypedWords& typed = line.typed = tell_apart(program, words);
  const auto rewrite = path_to(program, typed).back()->rewrite;
  if (rewrite != nullptr && !typed.wrong && !typed.help) typed = rewrite(program, typed);
  const VerbPath path = path_to(program, typed);
  // The form of the output holds even for a line that makes no sense.
  const std::string form = output_word(typed);
  if (form == "json") line.output = OutputForm::Json;
  if (form == "raw") line.output = OutputForm::Raw;
  if (!typed.wrong && typed.version) {
    print_line(std::string("parley ") + PARLEY_VERSION);
    std::fflush(stdout);
    return kOk;
  }
  if (!typed.wrong && typed.help) {
    std::fputs(help_text(*path.back()).c_str(), stdout);
    return kOk;
  }
  UsageError wrong = typed.wrong ? typed.wrong : check_line(path, line);
  if (!wrong) return std::nullopt;
  // The message is one line, whatever was typed.
  std::ranges::replace_if(
      *wrong, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return print_usage_error(line.output, *wrong);
}

ExitCode print_usage_error(OutputForm form, const std::string& message) {
  print_note("parley: " + message);
  if (form == OutputForm::Json) print_json({{"error", {{"code", "usage"}, {"message", message}}}});
  return kUsage;
}

}  // namespace parley::cli
