// `parley get`.
#include "tools/cli/line/shared_options.h"
#include "tools/cli/verbs/key_output.h"
#include "tools/cli/verbs/key_write.h"

namespace parley::cli {
namespace {

struct GetArgs : KeyArgs {
  std::string or_level;

  UsageError check(CommandLine& line) {
    if (auto wrong = check_key()) return wrong;
    if (auto wrong = check_level("--or", or_level)) return wrong;
    return check_level(line);
  }
};

ExitCode get_key(client::Client& client, const CommandLine& line, const GetArgs& args) {
  return print_read(line, read_and_keep_context(client, line, args.key, args.or_level));
}

}  // namespace

void declare_get(Verb& verb) {
  auto& args = verb.define("Read a key's value, or all its concurrent values", get_key);
  args.declare_key(verb);
  add_level_and_trace(verb);
  verb.option("--or", "LEVEL", args.or_level,
              "Fall back to this level if that of -c cannot be met");
}

}  // namespace parley::cli
