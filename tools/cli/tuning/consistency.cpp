// `parley consistency`, `consistency show` and `consistency set`: the default levels of a keyspace.
#include "api/json/listed_json.h"
#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/keyspace.h"

namespace parley::cli {
namespace {

ExitCode print_default_levels(const CommandLine& line, const client::KeyspaceInfo& keyspace) {
  Json json = {{"keyspace", keyspace.name},
               {"id", keyspace.id},
               {"replication_factor", keyspace.replication_factor},
               {"conflict_rule", keyspace.conflict_rule},
               {"read", level_json(keyspace.read_level)},
               {"write", level_json(keyspace.write_level)},
               {"version", keyspace.version}};
  const bool has_dcs = !keyspace.factors.empty();
  Rows rows = {{"KEYSPACE", "RF", "RULE", "READ", "WRITE"},
               {keyspace.name,
                has_dcs ? client::factors_text(keyspace.factors)
                        : std::to_string(keyspace.replication_factor),
                keyspace.conflict_rule, keyspace.read_level, keyspace.write_level}};
  if (has_dcs) {
    json["factors"] = api::field_json(keyspace.factors);
    json["homes"] = keyspace.homes;
    rows.front().emplace_back("HOME");
    rows.back().push_back(client::dcs_text(keyspace.homes));
  }
  return print_answer(line, json, rows);
}

ExitCode consistency_show(client::Client& client, const CommandLine& line) {
  const auto keyspace = client.keyspace(line.keyspace);
  return keyspace ? print_default_levels(line, *keyspace) : failed(line, keyspace.error());
}

struct DefaultLevelArgs {
  std::string read, write;  // empty: it stays

  UsageError check(CommandLine&) {
    if (read.empty() && write.empty()) {
      return "consistency set wants --read LEVEL, --write LEVEL or both";
    }
    if (auto wrong = check_level("--read", read)) return wrong;
    return check_level("--write", write);
  }
};

ExitCode consistency_set(client::Client& client, const CommandLine& line,
                         const DefaultLevelArgs& args) {
  const auto keyspace = client.set_consistency(line.keyspace, args.read, args.write);
  if (keyspace) warn_of_placement(client, *keyspace, false);
  return keyspace ? print_default_levels(line, *keyspace) : failed_order(line, keyspace.error());
}

}  // namespace

void declare_consistency(Verb& verb) {
  verb.define("Show, set, explain or measure consistency levels", consistency_show);
  add_keyspace(verb);
}

void declare_consistency_show(Verb& verb) {
  verb.define("Show the default levels", consistency_show);
}

void declare_consistency_set(Verb& verb) {
  auto& args = verb.define("Change the default levels, for every client", consistency_set);
  verb.option("--read", "LEVEL", args.read, "Set the default level of reads");
  verb.option("--write", "LEVEL", args.write, "Set the default level of writes");
}

}  // namespace parley::cli
