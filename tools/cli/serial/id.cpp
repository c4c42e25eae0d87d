// `parley id`.
#include "tools/cli/serial/command_output.h"
#include "tools/cli/verbs/key_output.h"
#include "values/key_state.h"
#include "values/limits.h"

namespace parley::cli {
namespace {

struct IdArgs {
  std::uint32_t count = 1;
  std::string name = "default";
  OpIdOption op;

  UsageError check(CommandLine&) {
    if (auto wrong = op.check()) return wrong;
    if (name.empty()) return "NAME must not be empty";
    if (count >= 1 && count <= values::kMaxIdsAtOnce) return std::nullopt;
    return "-n must be between 1 and " + std::to_string(values::kMaxIdsAtOnce);
  }
};

ExitCode print_ids(client::Client& client, const CommandLine& line, const IdArgs& args) {
  const auto result = client.ids(args.count, args.name, write_options(line, {}, args.op));
  if (result.error) {
    return print_failure(line, result, *result.error, args.op,
                         "ask again: the ids of this attempt are only skipped");
  }
  print_details(line, result);
  std::vector<std::string> ids;
  ids.reserve(args.count);
  for (std::uint32_t i = 0; i < args.count; ++i) {
    ids.push_back(std::to_string(result.number + i));
  }
  if (line.output != OutputForm::Json) {
    for (const std::string& id : ids) print_line(id);
    return kOk;
  }
  print_json(json_with_reply(result, "ids", ids));
  return kOk;
}

}  // namespace

void declare_id(Verb& verb) {
  auto& args = verb.define("Print unique ids that rise with time", print_ids);
  verb.option("-n,--count", "N", args.count, "Print this many consecutive ids [1]");
  verb.option("--name", "NAME", args.name, "Take them from this sequence [default]");
  args.op.declare(verb);
  add_keyspace(verb);
}

}  // namespace parley::cli
