// `parley counter`, `crdt-set` and `crdt-map`. Each verb below them runs one command.
#include <fmt/format.h>

#include "api/json/value_json.h"
#include "base/collection.h"
#include "tools/cli/serial/command_output.h"
#include "tools/cli/verbs/key_output.h"

namespace parley::cli {
namespace {

struct CrdtArgs : CommandArgs {
  Command command;                   // with the members or fields, if it takes some
  std::optional<std::string> field;  // before an amount
  std::optional<AmountArgument> amount;

  UsageError check(CommandLine& line) {
    if (auto wrong = KeyArgs::check(line)) return wrong;
    if (command.front() == "SETFIELD" && command.size() % 2 == 0) {
      return fmt::format(
          "the field '{}' has no value: give FIELD VALUE [FIELD VALUE ...], and quote a value with "
          "spaces",
          key_text(command.back().substr(0, 64)));
    }
    if (field) command.push_back(*field);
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

struct FieldsArgs : KeyArgs {
  bool shows_siblings = false;
};

// It has the members "type", "value" and "siblings" of a read's JSON.
Json fields_json(const client::FieldsResult& result) {
  std::vector<ByteView> strings;
  for (const auto& [field, shown] : result.fields) {
    for (const Bytes& value : result.values_of(field))
      strings.insert(strings.end(), {field, value});
  }
  Json json = api::apply_json(result);
  json.erase("replies");
  api::put_value(json, {.value = encode_collection(ValueType::CrdtMap, strings),
                        .version = {},
                        .type = ValueType::CrdtMap});
  return json;
}

ExitCode get_fields(client::Client& client, const CommandLine& line, const FieldsArgs& args) {
  const client::FieldsResult result = client.fields(args.key, read_options(line));
  if (result.error) return print_failure(line, result, *result.error, {});
  print_details(line, result);
  print_mark(result.is_degraded, result.is_partial);
  if (line.output == OutputForm::Json) {
    print_json(fields_json(result));
    return kOk;
  }
  for (const auto& [field, shown] : result.fields) {
    for (const Bytes& value :
         args.shows_siblings ? result.values_of(field) : std::span(&shown, 1)) {
      print_line(line.output == OutputForm::Raw ? fmt::format("{}\n{}", field, value)
                                                : key_text(field) + "\t" + key_text(value));
    }
  }
  if (!result.siblings.empty() && !args.shows_siblings) {
    const std::size_t more = result.siblings.size() - 1;
    print_note(
        fmt::format("parley: concurrent values in '{}'{}: --siblings shows them, and setting a "
                    "field replaces them",
                    key_text(result.siblings.begin()->first.substr(0, 64)),
                    more == 0 ? "" : fmt::format(" and {} more", more)));
  }
  return kOk;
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

void declare_crdt_map(Verb& verb) {
  verb.define_family("Use a map that merges field by field after a partition");
}

void declare_crdt_map_set(Verb& verb) {
  auto& args = define_crdt(verb, "SETFIELD", "count", "Set fields, and print how many were new");
  verb.argument("FIELD VALUE", args.command, "The fields, each followed by its value");
}

void declare_crdt_map_add(Verb& verb) {
  auto& args = define_crdt(verb, "ADDTOFIELD", "value",
                           "Add to a field, and print the total that one replica knows");
  verb.argument("FIELD", args.field, "The field, which counts as 0 if it is absent");
  args.amount.emplace(AmountArgument{}).declare(verb);
}

void declare_crdt_map_remove(Verb& verb) {
  auto& args =
      define_crdt(verb, "REMOVEFIELD", "count", "Remove fields, and print how many were there");
  verb.argument("FIELD", args.command, "The fields");
}

void declare_crdt_map_get(Verb& verb) {
  auto& args = verb.define("List the fields with their values", get_fields);
  args.declare_key(verb);
  add_level_and_trace(verb);
  add_at_least(verb);
  verb.flag("--siblings", args.shows_siblings,
            "List a field once for each of its concurrent values");
}

}  // namespace parley::cli
