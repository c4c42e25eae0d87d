#include "tools/cli/stream/stream_options.h"

#include <CLI/CLI.hpp>

#include <algorithm>

#include "base/option.h"
#include "base/text.h"
#include "tools/cli/line/text_option.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/shell/shell_words.h"
#include "tools/cli/stream/program_run.h"

namespace parley::cli {
namespace {

CLI::App* declare_watch(CLI::App& app, TypedStream& typed, CommandLine& line) {
  CLI::App* watch = app.add_subcommand("watch", "Print changes of keys, or run a command for each");
  watch->add_option("PREFIX", line.stream.prefix, "The beginning of the keys to watch [all keys]")
      ->type_name("");
  watch->add_flag("--hex", typed.hex, "Read PREFIX as hexadecimal");
  add_text_option(*watch, "--from", "POSITION", typed.from,
                  "Begin at a position that a watch printed, or at start for all keys first [now]");
  add_text_option(*watch, "--position-file", "FILE", typed.position_file,
                  "Keep the position in this file, and resume there instead of at --from");
  add_text_option(*watch, "--only", "EVENTS", typed.only,
                  "Take only these of put, delete, reset and synced, separated by commas");
  add_text_option(*watch, "--exec", "PROGRAM", typed.exec,
                  "Run this program with its arguments for each event, without a shell");
  watch->add_option("--attempts", typed.attempts, "Try the program this often for an event [5]")
      ->type_name("N");
  add_text_option(*watch, "--exec-timeout", "TIME", typed.exec_timeout,
                  "End an attempt after this time [1m]");
  add_text_option(*watch, "--on-failure", "stop|skip", typed.on_failure,
                  "Exit with 1 after the last attempt, or go on with the next event [stop]");
  watch->footer(
      "The program gets the value on standard input, and the variables PARLEY_EVENT,\n"
      "PARLEY_KEY and PARLEY_CONTEXT. An event can come more than once. Example:\n"
      "  parley watch mail: --from start --position-file pos --only put --exec ./send");
  return watch;
}

std::optional<std::string> understand_exec(const TypedStream& typed, StreamWords& words) {
  if (!typed.exec) {
    if (!typed.attempts && !typed.exec_timeout && !typed.on_failure) return std::nullopt;
    return "--attempts, --exec-timeout and --on-failure need --exec";
  }
  const std::string& command = *typed.exec;
  auto program = shell_words(command);
  if (!program) return "--exec: " + program.error().message;
  if (program->empty()) return "--exec wants a program";
  for (const std::string sign : {"|", "||", "&&", ";", "<", ">", ">>"}) {
    if (std::ranges::count(*program, sign) > 0 && command.find(" " + sign + " ") != command.npos) {
      return "--exec uses no shell, so " + sign + " has no effect: put the command into a script";
    }
  }
  auto path = find_program(program->front());
  if (!path) return "--exec: " + path.error().message;
  words.program = std::move(*program);
  words.program_path = std::move(*path);
  words.attempts = typed.attempts.value_or(words.attempts);
  if (words.attempts == 0) return "--attempts must be 1 or more";
  const auto timeout =
      typed.exec_timeout ? parse_duration(*typed.exec_timeout) : words.exec_timeout;
  if (!timeout) return "--exec-timeout: " + timeout.error().message;
  if (*timeout < 1ms) return "--exec-timeout must be 1ms or more";
  words.exec_timeout = *timeout;
  const std::string choice = lower_case(trimmed(typed.on_failure.value_or("stop")));
  words.skips = choice == "skip";
  if (words.skips || choice == "stop") return std::nullopt;
  return "--on-failure must be stop or skip, not '" + choice + "'";
}

std::optional<std::string> understand_watch(const TypedStream& typed, StreamWords& words) {
  if (typed.hex) {
    const auto prefix = from_hex(words.prefix);
    if (!prefix) return "PREFIX is not hexadecimal: '" + words.prefix + "'";
    words.prefix = *prefix;
  }
  words.from = trimmed(typed.from.value_or("now"));
  if (words.from.empty()) return "--from wants now, start, or a position that a watch printed";
  if (const auto word = lower_case(words.from); word == "now" || word == "start") words.from = word;
  if (typed.position_file == "" || typed.position_file == "-") {
    return "--position-file wants the name of a file";
  }
  if (typed.position_file && typed.limit) {
    return "--limit may end between two positions, so it takes no --position-file";
  }
  words.position_file = typed.position_file.value_or("");
  words.only = split_list(lower_case(typed.only.value_or("")));
  const auto is_event = [](const std::string& name) {
    return name == "put" || name == "delete" || name == "reset" || name == "synced";
  };
  if (typed.only && (words.only.empty() || !std::ranges::all_of(words.only, is_event))) {
    return "--only takes put, delete, reset and synced, not '" + *typed.only + "'";
  }
  return understand_exec(typed, words);
}

std::optional<std::string> understand_publish(CommandLine& line) {
  if (line.key.empty()) return "CHANNEL must not be empty";
  if (line.value != "-") return std::nullopt;
  if (line.input_taken) return "a message of - is standard input, which holds the shell's lines";
  auto message = read_standard_input(4_MiB);  // the node knows the exact limit
  if (!message) return message.error().message;
  line.value = std::move(*message);
  return std::nullopt;
}

}  // namespace

void declare_streams(CLI::App& app, TypedStream& typed, CommandLine& line) {
  CLI::App* watch = declare_watch(app, typed, line);
  CLI::App* out = app.add_subcommand("publish", "Send a message to a channel's subscribers");
  out->add_option("CHANNEL", line.key, "The channel")->required()->type_name("");
  out->add_option("MESSAGE", line.value, "The message, or - to read it from standard input")
      ->required()
      ->type_name("");
  CLI::App* in = app.add_subcommand("subscribe", "Print the messages of channels, at most once");
  in->add_option("CHANNEL", line.stream.channels, "The channels")->required()->type_name("");
  in->add_flag("--patterns", line.stream.has_patterns,
               "Read each CHANNEL as a pattern, in which * is any text and ? one byte");
  watch->add_option("--limit", typed.limit, "End after this many events")->type_name("N");
  in->add_option("--limit", typed.limit, "End after this many messages")->type_name("N");
  for (CLI::App* verb : {watch, out, in}) {
    verb->add_option("-k,--keyspace", line.keyspace, "Use this keyspace [default]")
        ->type_name("KEYSPACE");
  }
}

std::optional<std::string> understand_stream(const TypedStream& typed, CommandLine& line) {
  if (typed.limit == 0U) return "--limit must be 1 or more";
  line.stream.limit = typed.limit.value_or(0);
  if (std::ranges::count(line.stream.channels, Bytes()) > 0) return "CHANNEL must not be empty";
  if (line.verb == "publish") return understand_publish(line);
  return line.verb == "watch" ? understand_watch(typed, line.stream) : std::nullopt;
}

bool is_stream_verb(const std::string& verb) { return verb == "watch" || verb == "subscribe"; }

}  // namespace parley::cli
