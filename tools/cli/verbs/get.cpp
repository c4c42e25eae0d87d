// `parley get`.
#include "tools/cli/line/shared_options.h"
#include "tools/cli/verbs/key_output.h"
#include "tools/cli/verbs/key_write.h"

namespace parley::cli {
namespace {

struct GetArgs : KeyArgs {
  UsageError check(CommandLine& line) {
    line.can_fall_back = true;
    return KeyArgs::check(line);
  }
};

ExitCode get_key(client::Client& client, const CommandLine& line, const GetArgs& args) {
  return print_read(line, read_and_keep_context(client, line, args.key));
}

}  // namespace

void declare_get(Verb& verb) {
  auto& args = verb.define("Read a key's value, or all its concurrent values", get_key);
  args.declare_key(verb);
  add_level_and_trace(verb);
  add_at_least(verb,
               "Fall back to this level if that of -c cannot be met, and answer with a warning if "
               "--at-least cannot");
}

}  // namespace parley::cli
