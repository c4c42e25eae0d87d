// `parley incr`.
#include "api/json/value_json.h"
#include "tools/cli/serial/command_output.h"
#include "tools/cli/verbs/key_output.h"

namespace parley::cli {
namespace {

struct IncrArgs : KeyArgs {
  AmountArgument amount;
  OpIdOption op;
  ExpiryOption expiry;

  UsageError check(CommandLine& line) {
    if (auto wrong = expiry.check()) return wrong;
    if (auto wrong = KeyArgs::check(line)) return wrong;
    if (auto wrong = op.check()) return wrong;
    return amount.check();
  }
};

ExitCode increment(client::Client& client, const CommandLine& line, const IncrArgs& args) {
  const auto result = client.increment(args.key, args.amount.value,
                                       write_options(line, args.expiry.value, args.op));
  if (result.error) {
    return forget_context(line, args.key, print_failure(line, result, *result.error, args.op));
  }
  print_details(line, result);
  print_answer_line(line, json_with_reply(result, "value", api::integer_json(result.number)),
                    std::to_string(result.number));
  return forget_context(line, args.key, kOk);
}

}  // namespace

void declare_incr(Verb& verb) {
  auto& args = verb.define("Add to a counter, and print the sum", increment);
  args.declare_key(verb);
  args.amount.declare(verb);
  add_level_and_trace(verb);
  args.op.declare(verb);
  args.expiry.declare_ttl(verb, "Let a new counter expire after this time [the keyspace's TTL]");
}

}  // namespace parley::cli
