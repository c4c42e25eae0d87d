#include "tools/cli/serial/serial_options.h"

#include <CLI/CLI.hpp>

#include <charconv>

#include "base/option.h"
#include "base/text.h"
#include "tools/cli/line/text_option.h"
#include "tools/cli/serial/command_list.h"
#include "values/key_state.h"
#include "values/limits.h"

namespace parley::cli {
namespace {

constexpr Duration kMinLease = 1s, kMaxLease = std::chrono::hours(24);

template <typename Integer>
std::optional<Integer> typed_integer(std::string_view text) {
  text = trimmed(text);
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

void declare_lock(CLI::App& app, TypedSerial& typed, CommandLine& line) {
  CLI::App* lock = app.add_subcommand("lock", "Run a command while holding a lock");
  lock->add_option("NAME", line.serial.name, "The name of the lock")->required()->type_name("");
  lock->add_option("COMMAND", line.serial.program,
                   "After --, the program and its arguments, which are run without a shell")
      ->required()
      ->type_name("");
  add_text_option(*lock, "--ttl", "TIME", typed.lease,
                  "Free the lock this long after its last renewal [30s]");
  lock->add_flag("--wait", line.wait, "Wait for the lock, for as long as --timeout [no limit]");
  lock->footer(
      "A holder can be paused until its lease is over, so the command should pass\n"
      "$PARLEY_LOCK_TOKEN to whatever it changes, as with put --fence.\n"
      "The exit code is that of the command, 6 if another holder has the lock, and 5\n"
      "if the lock was lost while the command ran.");
}

void declare_crdt_arguments(CLI::App& app, TypedSerial& typed) {
  add_text_option(*app.get_subcommand("counter")->get_subcommand("add"), "AMOUNT", "", typed.by,
                  "The number to add, which may be negative [1]");
  for (const char* name : {"add", "remove"}) {
    CLI::App* verb = app.get_subcommand("crdt-set")->get_subcommand(name);
    verb->add_option("MEMBER", typed.members, "The members")->required()->type_name("");
  }
}

Command crdt_command(const TypedSerial& typed, const CommandLine& line) {
  if (line.verb == "counter add") return {"ADD", std::to_string(line.serial.by)};
  if (line.verb == "counter get") return {"TOTAL"};
  if (line.verb == "crdt-set get") return {"MEMBERS"};
  Command command = {line.verb == "crdt-set add" ? "ADDMEMBER" : "REMOVEMEMBER"};
  command.insert(command.end(), typed.members.begin(), typed.members.end());
  return command;
}

std::optional<std::string> understand_condition(const TypedSerial& typed, CommandLine& line) {
  client::Condition& condition = line.serial.condition;
  if (typed.if_version) {
    if (condition.if_absent) return "--if-absent and --if-version exclude each other";
    condition.if_version = trimmed(*typed.if_version);
    if (condition.if_version.find(':') == std::string::npos) {
      return "--if-version wants a version as `get -c serial` prints it, not '" +
             *typed.if_version + "'";
    }
  }
  if (typed.fence) {
    const auto token = typed_integer<std::uint64_t>(*typed.fence);
    if (!token || *token >= values::kMaxToken) {
      return "--fence wants the token of a lock, not '" + *typed.fence + "'";
    }
    condition.fence = token;
  }
  if (!line.serial.has_condition()) {
    if (typed.op_id) return "--op-id needs a condition, such as --if-version";
    return std::nullopt;
  }
  if (line.context || line.blind || line.replace) {
    return "a write with a condition replaces all values, and takes no --context, --replace or "
           "--blind";
  }
  if (line.memory_durability) return "a write with a condition takes no --durability memory";
  return std::nullopt;
}

std::optional<std::string> understand_lock(const TypedSerial& typed, const TypedWords& words,
                                           SerialWords& serial) {
  // Otherwise options that are meant for the program would be taken for ours.
  if (words.literal_texts != serial.program.size()) {
    return "-- must stand between the name and the command: `parley lock NAME -- COMMAND`";
  }
  if (!typed.lease) return std::nullopt;
  const auto lease = parse_duration(*typed.lease);
  if (!lease) return "--ttl: " + lease.error().message;
  if (*lease < kMinLease || *lease > kMaxLease) return "--ttl must be between 1s and 24h";
  serial.lease = std::chrono::floor<std::chrono::milliseconds>(*lease);
  return std::nullopt;
}

}  // namespace

bool is_crdt_verb(const std::string& verb) {
  return verb.starts_with("counter ") || verb.starts_with("crdt-set ");
}

void declare_serial(CLI::App& app, TypedSerial& typed, CommandLine& line) {
  CLI::App *put = app.get_subcommand("put"), *del = app.get_subcommand("del");
  put->add_flag("--if-absent", line.serial.condition.if_absent,
                "Write only if the key has no value");
  for (CLI::App* verb : {put, del}) {
    add_text_option(*verb, "--if-version", "VERSION", typed.if_version,
                    "Write only if the key still has this version");
    add_text_option(*verb, "--fence", "TOKEN", typed.fence,
                    "Write only if no higher token of a lock has written the key");
  }
  CLI::App *incr = app.get_subcommand("incr"), *apply = app.get_subcommand("apply");
  add_text_option(*incr, "AMOUNT", "", typed.by, "The number to add, which may be negative [1]");
  apply
      ->add_option("COMMAND", typed.commands,
                   "A command from the list below with its arguments, or - to read one command "
                   "from each line of standard input")
      ->required()
      ->type_name("COMMAND");
  apply->add_flag("--then")->description("Begin another command of the same step");
  apply->footer(commands_help);
  CLI::App* id = app.add_subcommand("id", "Print unique ids that rise with time");
  id->add_option("-n,--count", line.serial.count, "Print this many consecutive ids [1]")
      ->type_name("N");
  id->add_option("--name", line.serial.name, "Take them from this sequence [default]")
      ->type_name("NAME");
  for (CLI::App* verb : {put, del, incr, apply, id, app.get_subcommand("batch")}) {
    add_text_option(*verb, "--op-id", "UUID", typed.op_id,
                    "Name the operation, so that repeating it within 10 minutes applies it once");
  }
  declare_lock(app, typed, line);
  declare_crdt_arguments(app, typed);
  for (CLI::App* verb : {id, app.get_subcommand("lock")}) {
    verb->add_option("-k,--keyspace", line.keyspace, "Use this keyspace [default]")
        ->type_name("KEYSPACE");
  }
}

std::optional<std::string> understand_serial(const TypedSerial& typed, const TypedWords& words,
                                             CommandLine& line) {
  SerialWords& serial = line.serial;
  if (typed.op_id) {
    serial.op = OpId::from_bytes(parse_uuid(trimmed(*typed.op_id)).value_or("")).value_or(OpId{});
    if (serial.op.is_nil()) return "--op-id wants a UUID, not '" + *typed.op_id + "'";
  }
  if (typed.by) {
    const auto by = typed_integer<std::int64_t>(*typed.by);
    if (!by) return "AMOUNT must be a whole number of 64 bits, not '" + *typed.by + "'";
    serial.by = *by;
  }
  if (serial.name.empty()) return "NAME must not be empty";
  if (serial.count < 1 || serial.count > values::kMaxIdsAtOnce)
    return "-n must be between 1 and " + std::to_string(values::kMaxIdsAtOnce);
  if (line.verb == "put" || line.verb == "del") return understand_condition(typed, line);
  if (line.verb == "lock") return understand_lock(typed, words, serial);
  if (is_crdt_verb(line.verb)) serial.commands = {crdt_command(typed, line)};
  if (line.verb != "apply") return std::nullopt;
  auto commands = read_commands(words, line.input_taken);
  if (!commands) return commands.error().message;
  serial.commands = std::move(*commands);
  return std::nullopt;
}

}  // namespace parley::cli
