#include "tools/cli/shell/shell_options.h"

#include <CLI/CLI.hpp>

namespace parley::cli {

void declare_shell(CLI::App& app, std::string& level, CommandLine& line) {
  CLI::App* shell = app.add_subcommand("shell", "Open a prompt with history and Tab completion");
  shell
      ->add_option("-x,--execute", line.shell.commands,
                   "Run this line and exit; repeat the option to run several lines")
      ->allow_extra_args(false)
      ->type_name("LINE");
  shell->add_option("-k,--keyspace", line.keyspace, "Begin in this keyspace [default]")
      ->type_name("KEYSPACE");
  shell
      ->add_option("-c,--consistency", level,
                   "Begin with this consistency level [the keyspace's defaults]")
      ->type_name("LEVEL");
  shell->add_flag("--trace", line.trace, "Begin with TRACING ON");
  shell->footer(
      "Examples:\n"
      "  parley shell                     Open a prompt, where help lists the commands\n"
      "  parley shell < script            Run all lines of a file\n"
      "  parley shell -x 'get k' -x 'put k v'\n"
      "\nA script ends with the exit code of the first line that failed.");
}

}  // namespace parley::cli
