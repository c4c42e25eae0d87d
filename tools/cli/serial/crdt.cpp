// `parley counter` and `crdt-set`. Each verb below them is short for `apply` with one command.
#include "tools/cli/serial/command_output.h"

namespace parley::cli {
namespace {

struct CrdtArgs : CommandArgs {
  Command command;  // with the members, if it takes some
  std::optional<AmountArgument> amount;

  UsageError check(CommandLine& line) {
    if (auto wrong = KeyArgs::check(line)) return wrong;
    if (amount) {
      if (auto wrong = amount->check()) return wrong;
      command.push_back(std::to_string(amount->value));
    }
    set_commands({command}, line);
    return std::nullopt;
  }
};

ExitCode run_crdt_command(client::Client& client, const CommandLine& line, const CrdtArgs& args) {
  return run_commands(client, line, args);
}

CrdtArgs& define_crdt(Verb& verb, const char* command, const char* reply_name,
                      const char* summary) {
  CrdtArgs& args = verb.define(summary, run_crdt_command);
  args.command = {command};
  args.reply_name = reply_name;
  args.declare_key(verb);
  add_level_and_trace(verb);
  add_at_least(verb);
  return args;
}

}  // namespace

void declare_counter(Verb& verb) {
  verb.define_family("Use a counter that merges after a partition");
}

void declare_counter_add(Verb& verb) {
  auto& args = define_crdt(verb, "ADD", "value",
                           "Add to the counter, and print the total that one replica knows");
  args.amount.emplace(AmountArgument{}).declare(verb);
}

void declare_counter_get(Verb& verb) { define_crdt(verb, "TOTAL", "value", "Print the total"); }

void declare_crdt_set(Verb& verb) { verb.define_family("Use a set that merges after a partition"); }

void declare_crdt_set_add(Verb& verb) {
  auto& args = define_crdt(verb, "ADDMEMBER", "count", "Add members, and print how many were new");
  verb.argument("MEMBER", args.command, "The members");
}

void declare_crdt_set_remove(Verb& verb) {
  auto& args =
      define_crdt(verb, "REMOVEMEMBER", "count", "Remove members, and print how many were there");
  verb.argument("MEMBER", args.command, "The members");
}

void declare_crdt_set_get(Verb& verb) { define_crdt(verb, "MEMBERS", "value", "List the members"); }

}  // namespace parley::cli
