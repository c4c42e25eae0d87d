#include "tools/cli/line/command_line.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "api/client.h"
#include "base/address.h"
#include "base/option.h"
#include "base/text.h"
#include "tools/cli/backup/verbs_backup.h"
#include "tools/cli/line/command_tree.h"
#include "tools/cli/line/level_word.h"
#include "tools/cli/line/parse_words.h"
#include "tools/cli/line/typed_words.h"
#include "tools/cli/line/verb_groups.h"
#include "tools/cli/print/exit_code.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/security/security_options.h"
#include "tools/cli/serial/serial_options.h"
#include "tools/cli/shell/shell_options.h"
#include "tools/cli/stream/stream_options.h"
#include "tools/cli/tuning/tuning_options.h"
#include "tools/cli/verbs/change_options.h"
#include "tools/cli/verbs/conflict_options.h"
#include "tools/cli/verbs/expiry_options.h"
#include "tools/cli/verbs/fault_options.h"
#include "tools/cli/verbs/keyspace_options.h"
#include "tools/cli/verbs/scan_options.h"
#include "tools/help/help_format.h"

namespace parley::cli {
namespace {

// As typed, before any of it is understood.
struct Typed {
  std::string output, endpoints, timeout, key, value;
  std::optional<std::string> context;  // an empty one was still given: "nothing seen"
  std::string durability = "fsync", level;
  bool hex = false;
  TypedFault fault;
  TypedTuning tuning;
  TypedConflicts conflicts;
  TypedScan scan;
  TypedExpiry expiry;
  TypedKeyspace keyspace;
  TypedSecurity security;
  TypedSerial serial;
  TypedStream stream;
  std::vector<std::string> help;
};

// Standard input is read up to this; the server's own limit is smaller and says so itself.
constexpr std::size_t kStdinBytesMost = 64_MiB;

int usage_error(const Typed& typed, std::string message) {
  // One line, whatever was typed.
  std::replace_if(
      message.begin(), message.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; },
      ' ');
  std::fprintf(stderr, "parley: %s\n", message.c_str());
  if (typed.output == "json") print_json({{"error", {{"code", "usage"}, {"message", message}}}});
  return kUsage;
}

void declare_globals(CLI::App& app, Typed& typed, CommandLine& line) {
  app.add_option("-o,--output", typed.output, "Print in this format [table]")
      ->take_last()
      ->type_name("table|json|raw");
  app.add_option("-e,--endpoints", typed.endpoints,
                 "Connect to these nodes, separated by commas; the default port is 7400 "
                 "[PARLEY_ENDPOINTS, or 127.0.0.1]")
      ->take_last()
      ->type_name("HOST[:PORT]");
  app.add_option("--timeout", typed.timeout,
                 "Set the timeout, such as 500ms [2s; longer for verbs that wait]")
      ->take_last()
      ->type_name("TIME");
  app.add_flag("-y,--yes", line.yes, "Confirm a verb that deletes data or changes the cluster");
  app.add_flag("-v,--verbose", line.verbose,
               "Print the receipt of each write, even without a terminal");
  app.set_version_flag("--version", std::string("parley ") + PARLEY_VERSION);
}

CLI::App* declare_keyed(CLI::App& app, const char* name, const char* doc, Typed& typed,
                        CommandLine& line, bool required = true) {
  CLI::App* verb = app.add_subcommand(name, doc);
  verb->add_option("KEY", typed.key, "The key")->required(required)->type_name("");
  verb->add_flag("--hex", typed.hex, "Read KEY as hexadecimal");
  verb->add_option("-k,--keyspace", line.keyspace, "Use this keyspace [default]")
      ->type_name("KEYSPACE");
  return verb;
}

void declare_level(CLI::App& verb, Typed& typed, CommandLine& line) {
  verb.add_option("-c,--consistency", typed.level,
                  "Use this level: serial, all, quorum, one, any or a number of replicas [the "
                  "keyspace's default]")
      ->type_name("LEVEL");
  verb.add_flag("--trace", line.trace, "Show which replicas were asked, and when each answered");
}

void declare_crdt_verbs(CLI::App& app, Typed& typed, CommandLine& line) {
  const auto add = [&](CLI::App* group, const char* name, const char* doc) {
    declare_level(*declare_keyed(*group, name, doc, typed, line)->fallthrough(), typed, line);
    group->require_subcommand(1);
  };
  CLI::App* counter = app.add_subcommand("counter", "Use a counter that merges after a partition");
  add(counter, "add", "Add to the counter, and print the total that one replica knows");
  add(counter, "get", "Print the total");
  CLI::App* set = app.add_subcommand("crdt-set", "Use a set that merges after a partition");
  add(set, "add", "Add members, and print how many were new");
  add(set, "remove", "Remove members, and print how many were there");
  add(set, "get", "List the members");
}

void declare_data_verbs(CLI::App& app, Typed& typed, CommandLine& line) {
  CLI::App* put = declare_keyed(app, "put", "Write a value", typed, line);
  put->add_option("VALUE", typed.value,
                  "The value, or - to read it from standard input; put -- before a value that "
                  "begins with a dash")
      ->required()
      ->type_name("");
  CLI::App* del = declare_keyed(app, "del", "Delete a key", typed, line);
  CLI::App* get =
      declare_keyed(app, "get", "Read a key's value, or all its concurrent values", typed, line);
  CLI::App* ttl = declare_keyed(app, "ttl", "Show when a key expires", typed, line);
  CLI::App* expire = declare_keyed(app, "expire", "Change when a key expires", typed, line);
  CLI::App* incr = declare_keyed(app, "incr", "Add to a counter, and print the sum", typed, line);
  CLI::App* apply =
      declare_keyed(app, "apply", "Run commands on one key as one step, such as HSET", typed, line);
  for (CLI::App* verb : {put, del, get, ttl, expire, incr, apply})
    declare_level(*verb, typed, line);
  get->add_option("--or", line.or_level, "Fall back to this level if that of -c cannot be met")
      ->type_name("LEVEL");
  for (CLI::App* verb : {put, del}) {
    verb->add_option("--context", typed.context,
                     "Replace the values of the read that printed this context")
        ->type_name("TOKEN");
    verb->add_option("--durability", typed.durability,
                     "Acknowledge the write once it is on disk, or once it is in memory [fsync]")
        ->type_name("fsync|memory");
    verb->add_flag("--replace", line.replace,
                   "Replace all concurrent values (siblings) of the key");
    verb->add_flag("--blind", line.blind, "Write without reading first, which may add a sibling");
  }
  CLI::App* conflicts = declare_keyed(
      app, "conflicts", "List keys with concurrent values, or resolve one", typed, line, false);
  conflicts->add_option("-c,--consistency", typed.level, "Read and write at this consistency level")
      ->type_name("LEVEL");
  conflicts
      ->add_option("--context", typed.context,
                   "Let --merge replace only the values of the read that printed this context")
      ->type_name("TOKEN");
  conflicts->add_flag("--trace", line.trace,
                      "Show which replicas were asked, and when each answered");
  declare_conflicts(*conflicts, typed.conflicts);
  declare_keyed(app, "inspect", "Show what each replica holds for a key", typed, line);
  declare_keyed(app, "endpoints", "List a key's replicas in preference order", typed, line);
}

void declare_cluster_verbs(CLI::App& app, Typed& typed, CommandLine& line) {
  app.add_subcommand("status", "Show the state of all nodes, as one node sees it");
  app.add_subcommand("ring", "List the virtual nodes and their owners");
  for (const char* verb : {"status", "ring"}) {
    app.get_subcommand(verb)
        ->add_option("-k,--keyspace", line.keyspace, "Show the shares of this keyspace [default]")
        ->type_name("KEYSPACE");
  }
  app.add_subcommand("info", "Show a node's identity, options and counters");
  app.add_subcommand("gossip", "Show the state of a node's failure detector");
  CLI::App* hints =
      app.add_subcommand("hints", "Count the writes that are kept for absent replicas");
  CLI::App* drop =
      hints->add_subcommand("drop", "Drop hints, and leave the repair to anti-entropy");
  drop->add_option("--target", line.target, "Drop only the hints for this address or node id")
      ->type_name("ADDRESS");
  CLI::App* repair = app.add_subcommand("repair", "Start a round of anti-entropy on every node");
  repair->add_flag("--wait", line.wait, "Wait until the round has ended");
  repair->add_subcommand("status", "Show the last comparison of each pair of replicas");
  app.add_subcommand("purge", "Erase the tombstones that are older than purge.after now")
      ->add_flag("--wait", line.wait, "Wait until all nodes have erased them");
  declare_change_verbs(app, line.change);
  CLI::App* consistency =
      app.add_subcommand("consistency", "Show, set, explain or measure consistency levels");
  consistency->add_option("-k,--keyspace", line.keyspace, "Use this keyspace [default]")
      ->type_name("KEYSPACE");
  consistency->add_subcommand("show", "Show the default levels");
  CLI::App* explain =
      consistency->add_subcommand("explain", "Explain what each level would answer for a key now");
  explain->add_option("KEY", typed.key, "The key")->required()->type_name("");
  explain->add_flag("--hex", typed.hex, "Read KEY as hexadecimal");
  CLI::App* set = consistency->add_subcommand("set", "Change the default levels, for every client");
  set->add_option("--read", line.read_level, "Set the default level of reads")->type_name("LEVEL");
  set->add_option("--write", line.write_level, "Set the default level of writes")
      ->type_name("LEVEL");
  declare_tuning_verbs(*consistency, typed.tuning, line);
  for (CLI::App* group : {hints, repair, consistency}) {
    for (CLI::App* sub : group->get_subcommands({})) sub->fallthrough();
  }
}

int understand_globals(const Typed& typed, CommandLine& line) {
  line.output_given = !typed.output.empty();
  if (typed.output.empty() || typed.output == "table")
    line.output = OutputForm::Table;
  else if (typed.output == "json")
    line.output = OutputForm::Json;
  else if (typed.output == "raw")
    line.output = OutputForm::Raw;
  else
    return usage_error(typed, "-o must be table, json or raw, not '" + typed.output + "'");
  std::string usual = usual_local_timeout(line.verb);
  // The first batch and the first watch change keyspaces too.
  if (changes_keyspaces(line.verb) || line.verb == "batch" || line.verb == "watch") usual = "10s";
  // A round compares everything with everyone: unless told otherwise it may take its time.
  if (usual.empty()) usual = line.verb == "repair" && line.wait ? "60s" : "2s";
  const auto timeout = parse_duration(typed.timeout.empty() ? usual : typed.timeout);
  if (!timeout.ok()) return usage_error(typed, "--timeout: " + timeout.error().message);
  if (*timeout < 1ms || *timeout > std::chrono::hours(1)) {
    return usage_error(typed, "--timeout must be between 1ms and 1h");
  }
  line.timeout = *timeout;
  line.timeout_given = !typed.timeout.empty();
  return -1;
}

int understand_endpoints(const Typed& typed, CommandLine& line) {
  std::string endpoints = typed.endpoints;
  if (endpoints.empty()) {
    const char* from_environment = std::getenv("PARLEY_ENDPOINTS");
    endpoints = from_environment != nullptr ? from_environment : "";
  }
  line.names_endpoints = !endpoints.empty();
  if (endpoints.empty()) endpoints = "127.0.0.1";
  const auto places = parse_places(endpoints, client::kClientPort);
  if (!places) return usage_error(typed, "endpoint " + places.error().message);
  for (const Endpoint& place : *places) line.endpoints.push_back(to_text(place));
  if (line.endpoints.empty()) return usage_error(typed, "no endpoint given");
  const Status login = understand_security(typed.security, line);
  return login ? -1 : usage_error(typed, login.error().message);
}

int understand_level(const Typed& typed, const char* option, const std::string& text,
                     std::string& out) {
  if (text.empty()) return -1;
  auto level = level_word(text);
  if (!level) return usage_error(typed, std::string(option) + ": " + level.error().message);
  out = std::move(*level);
  return -1;
}

int understand_default_levels(const Typed& typed, CommandLine& line) {
  if (line.read_level.empty() && line.write_level.empty()) {
    return usage_error(typed, "consistency set wants --read LEVEL, --write LEVEL or both");
  }
  const int done = understand_level(typed, "--read", line.read_level, line.read_level);
  return done >= 0 ? done : understand_level(typed, "--write", line.write_level, line.write_level);
}

bool needs_key(const std::string& verb) {
  return verb == "put" || verb == "get" || verb == "del" || verb == "ttl" || verb == "expire" ||
         verb == "incr" || verb == "apply" || verb == "inspect" || verb == "endpoints" ||
         verb == "consistency explain" || is_crdt_verb(verb);
}

int understand_keyed(const Typed& typed, CommandLine& line) {
  line.key = typed.key;
  if (typed.hex) {
    const auto key = from_hex(typed.key);
    if (!key) return usage_error(typed, "KEY is not hexadecimal: '" + typed.key + "'");
    line.key = *key;
  }
  if (line.key.empty()) return usage_error(typed, "KEY must not be empty");
  if (typed.context) {
    const auto context = from_base64url(*typed.context);
    if (!context)
      return usage_error(typed, "--context is malformed: it is not what a read printed");
    line.context = *context;
  }
  if (typed.durability != "fsync" && typed.durability != "memory") {
    return usage_error(typed,
                       "--durability must be fsync or memory, not '" + typed.durability + "'");
  }
  line.memory_durability = typed.durability == "memory";
  const int given = (line.replace ? 1 : 0) + (line.blind ? 1 : 0) + (line.context ? 1 : 0);
  if (given > 1) return usage_error(typed, "--context, --replace and --blind exclude each other");
  line.value = typed.value;
  if (line.verb == "put" && typed.value == "-") {
    if (line.input_taken) {
      return usage_error(typed, "a value of - is standard input, which holds the shell's lines");
    }
    auto value = read_standard_input(kStdinBytesMost);
    if (!value.ok()) return usage_error(typed, value.error().message);
    line.value = std::move(*value);
  }
  const int done = understand_level(typed, "--or", line.or_level, line.or_level);
  return done >= 0 ? done : understand_level(typed, "-c", typed.level, line.level);
}

// "hints drop": the verb and what stands under it.
std::string chosen_verb(const CLI::App& app) {
  std::string verb;
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) {
    at = at->get_subcommands().front();
    verb += (verb.empty() ? "" : " ") + at->get_name();
  }
  return verb;
}

// The words after the program's name; those of `help get` as `get -h`.
TypedWords typed_words(const CommandNode& tree, int argc, char** argv) {
  TypedWords words = tell_apart(tree, {argv + 1, argv + argc});
  if (words.wrong || words.help || words.verbs != std::vector<std::string>{"help"}) return words;
  std::vector<std::string> asked = std::move(words.texts);
  asked.push_back("-h");
  TypedWords help = tell_apart(tree, asked);
  help.options = std::move(words.options);
  return help;
}

}  // namespace

namespace {

void declare(CLI::App& app, Typed& typed, CommandLine& line) {
  app.formatter(help::help_format());
  declare_globals(app, typed, line);
  declare_data_verbs(app, typed, line);
  declare_crdt_verbs(app, typed, line);
  declare_batch(app, typed.level, line);
  declare_serial(app, typed.serial, line);
  declare_streams(app, typed.stream, line);
  declare_scan_verbs(app, typed.scan, typed.level, line);
  declare_backup_verbs(app, line);
  declare_expiry(app, typed.expiry);
  declare_keyspace_verbs(app, typed.keyspace, line);
  declare_cluster_verbs(app, typed, line);
  declare_security(app, typed.security, line);
  declare_fault_verbs(app, typed.fault, line);
  CLI::App* demo = app.add_subcommand("demo", "Run a demo that breaks and heals real nodes");
  demo->add_option("NAME", line.demo, "The demo to run, or list to show them all [list]")
      ->type_name("");
  demo->add_flag("--slow", line.demo_slow, "Pause after each step, to leave time for reading");
  demo->add_option("--record", line.demo_record, "Record the demo in this file, for asciinema play")
      ->type_name("FILE");
  declare_local_verbs(app, line.local);
  declare_shell(app, typed.level, line);
  app.add_subcommand("help", "Show the arguments and options of a verb")
      ->add_option("VERB", typed.help, "The verb to describe")
      ->type_name("");
  app.add_subcommand("completion", "Print a Tab completion script for bash or zsh")
      ->add_option("SHELL", line.completion, "The shell that will run the script")
      ->required()
      ->type_name("bash|zsh");
  app.require_subcommand(0, 1);
  for (CLI::App* verb : app.get_subcommands({})) verb->fallthrough();
  group_verbs(app);
  app.footer(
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
      "7 overloaded, 8 refused, 9 internal, 130 interrupted.");
}

}  // namespace

CommandNode command_tree() {
  CLI::App app("parley: talk to a Parley cluster", "parley");
  Typed typed;
  CommandLine line;
  declare(app, typed, line);
  CommandNode tree = tree_of(app);
  std::string verbs;
  for (const CommandNode& verb : tree.verbs) verbs += (verbs.empty() ? "" : "|") + verb.name;
  for (CommandNode& verb : tree.verbs) {
    if (verb.name == "help") verb.positionals = {verbs};
  }
  return tree;
}

int read_command_line(int argc, char** argv, CommandLine& line) {
  CLI::App app("parley: talk to a Parley cluster", "parley");
  Typed typed;
  declare(app, typed, line);
  const TypedWords words = typed_words(tree_of(app), argc, argv);
  // It must hold even for a line that makes no sense.
  typed.output = lower_case(trimmed(words.value_of("-o", "--output").value_or("")));
  if (words.wrong) return usage_error(typed, *words.wrong);
  try {
    parse_words(app, words);
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    return usage_error(typed, e.what());
  }
  typed.output = lower_case(trimmed(typed.output));
  typed.durability = lower_case(trimmed(typed.durability));
  line.verb = chosen_verb(app);
  if (line.verb.empty()) return usage_error(typed, "a verb is wanted: parley --help lists them");
  int done = understand_globals(typed, line);
  if (done >= 0) return done;
  if (is_local_verb(line.verb)) {
    const auto wrong = understand_local(line.verb, line.yes, line.local);
    return wrong ? usage_error(typed, *wrong) : -1;
  }
  if (!line.scan.data_dir.empty() && !typed.level.empty()) {
    return usage_error(typed, "--data-dir reads one node's copies, so it takes no -c");
  }
  done = understand_endpoints(typed, line);
  if (done >= 0) return done;
  if (const auto wrong = understand_expiry(typed.expiry, line)) return usage_error(typed, *wrong);
  if (needs_key(line.verb)) done = understand_keyed(typed, line);
  if (done >= 0) return done;
  if (auto wrong = understand_serial(typed.serial, words, line)) return usage_error(typed, *wrong);
  if (line.verb == "conflicts") {
    done = typed.key.empty() ? -1 : understand_keyed(typed, line);
    if (done >= 0) return done;
    const auto wrong = understand_conflicts(typed.conflicts, line);
    return wrong ? usage_error(typed, *wrong) : -1;
  }
  if (is_scan_verb(line.verb)) {
    const auto wrong = understand_scan(typed.scan, line);
    return wrong ? usage_error(typed, *wrong)
                 : understand_level(typed, "-c", typed.level, line.level);
  }
  if (line.verb == "completion" && line.completion != "bash" && line.completion != "zsh") {
    return usage_error(typed, "completion is for bash or zsh, not '" + line.completion + "'");
  }
  if (line.verb == "shell" || line.verb == "batch")
    return understand_level(typed, "-c", typed.level, line.level);
  if (line.verb == "consistency set") return understand_default_levels(typed, line);
  if (is_tuning_verb(line.verb)) {
    const auto wrong = understand_tuning(typed.tuning, line);
    return wrong ? usage_error(typed, *wrong) : -1;
  }
  if (const auto wrong = understand_fault(typed.fault, line)) return usage_error(typed, *wrong);
  if (const auto wrong = understand_stream(typed.stream, line)) return usage_error(typed, *wrong);
  if (const auto wrong = understand_backup(line)) return usage_error(typed, *wrong);
  if (const auto why = understand_keyspace(typed.keyspace, line)) return usage_error(typed, *why);
  if (const auto wrong = understand_change(line)) return usage_error(typed, *wrong);
  if (line.verb == "hints drop" && !line.yes) {
    return usage_error(typed, "hints drop is destructive: repeat it with --yes");
  }
  return done;
}

}  // namespace parley::cli
