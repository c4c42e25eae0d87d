// `parley apply`. All that is known of its commands comes from values/table.h.
#include <fmt/format.h>

#include <algorithm>

#include "base/split.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/serial/command_output.h"
#include "tools/cli/shell/shell_words.h"
#include "tools/help/help_format.h"
#include "values/table.h"

namespace parley::cli {
namespace {

std::vector<std::string> command_names() {
  std::vector<std::string> names;
  names.reserve(values::rows().size());
  for (const values::Row& row : values::rows()) names.emplace_back(row.name);
  return names;
}

std::string usage_of(const values::Row& row) {
  return fmt::format("{}{}{}", row.name, row.usage.empty() ? "" : " ", row.usage);
}

Result<std::vector<Command>> commands_from_input() {
  const auto text = read_standard_input(2 * values::kMaxCommandBytes);
  if (!text) return text.error();
  std::vector<Command> commands;
  for (const std::string& one : split(*text, "\r\n")) {
    auto command = shell_words(one);
    if (!command) {
      return invalid(fmt::format("command {}: {}", commands.size() + 1, command.error().message));
    }
    if (!command->empty()) commands.push_back(std::move(*command));
  }
  return commands;
}

Result<std::vector<Command>> commands_from_words(const TypedWords& words) {
  std::vector<std::size_t> ends;
  for (const TypedOption& option : words.options) {
    if (option.name == "--then") ends.push_back(option.texts_before);
  }
  ends.push_back(words.texts.size());
  std::vector<Command> commands;
  commands.reserve(ends.size());
  std::size_t begin = 1;  // after the key
  for (const std::size_t end : ends) {
    if (end <= begin) return invalid("--then must stand between two commands");
    commands.emplace_back(words.texts.data() + begin, words.texts.data() + end);
    begin = end;
  }
  return commands;
}

Status check_usage(const Command& command) {
  const values::Row* row = values::find_row(command.front());
  if (row == nullptr) {
    std::vector<std::string> names = command_names();
    for (std::string& name : names) name = lower_case(name);
    const std::string typed = command.front().substr(0, kNameBytesMost);
    const values::Row* near = values::find_row(nearest(lower_case(typed), names));
    return invalid(
        fmt::format("no command `{}` after KEY{} (`parley help apply` lists them)", typed,
                    near == nullptr ? "" : fmt::format("; did you mean `{}`?", near->name)));
  }
  const std::size_t count = command.size() - 1;
  if (count >= row->min_arguments && count <= row->max_arguments) return Done{};
  return invalid("wrong number of arguments for `parley apply KEY " + usage_of(*row) + "`");
}

std::string commands_help() {
  std::vector<std::string_view> groups;
  for (const values::Row& row : values::rows()) {
    if (std::ranges::find(groups, row.group) == groups.end()) groups.push_back(row.group);
  }
  std::string text;
  for (const std::string_view group : groups) {
    text += fmt::format("Commands ({}):\n", group);
    for (const values::Row& row : values::rows()) {
      if (row.group == group) text += help::help_entry(usage_of(row), std::string(row.help));
    }
    text += '\n';
  }
  return text + "Example:\n  parley apply user:7 HSET name Ann --then EXPIRE 3600\n";
}

// The checked commands after the key, or those on standard input if "-" stands there.
Result<std::vector<Command>> read_commands(const TypedWords& words, bool is_input_taken) {
  auto commands = commands_from_words(words);
  if (commands && commands->size() == 1 && commands->front() == Command{"-"}) {
    if (is_input_taken) return invalid("- is standard input, which holds the shell's lines");
    commands = commands_from_input();
  }
  if (!commands) return commands;
  for (const Command& command : *commands) {
    if (const Status usage = check_usage(command); !usage) return usage.error();
  }
  if (const auto effect = values::check(*commands); !effect) return effect.error();
  return commands;
}

struct ApplyArgs : CommandArgs {
  UsageError check(CommandLine& line) {
    if (auto wrong = KeyArgs::check(line)) return wrong;
    if (auto wrong = op.check()) return wrong;
    auto read = read_commands(line.typed, line.input_taken);
    if (!read) return read.error().message;
    set_commands(std::move(*read), line);
    return std::nullopt;
  }
};

ExitCode apply_commands(client::Client& client, const CommandLine& line, const ApplyArgs& args) {
  return run_commands(client, line, args);
}

}  // namespace

void declare_apply(Verb& verb) {
  auto& args = verb.define("Run commands on one key as one step, such as HSET", apply_commands);
  args.declare_key(verb);
  Parameter& commands = verb.argument("COMMAND", {},
                                      "A command from the list below with its arguments, or - to "
                                      "read one command from each line of standard input");
  commands.target.is_list = true;
  commands.choices = command_names();
  add_level_and_trace(verb);
  add_at_least(verb);
  verb.flag("--then", {}, "Begin another command of the same step").is_separator = true;
  args.op.declare(verb);
  verb.footer = commands_help();
}

}  // namespace parley::cli
