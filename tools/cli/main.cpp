// parley: the command line. Reads the line, asks the cluster, prints, exits with the right code.
#include <unistd.h>

#include <csignal>

#include "tools/cli/line/command_line.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/transfer/whole_file.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

ExitCode run(const CommandLine& line) {
  if (line.needs != Needs::Cluster) return line.run(nullptr, line);
  client::ClientOptions options = client_options(line);
  // A person who names a node wants that node to coordinate. What takes long goes on without it.
  options.learn_ring = line.verb.has(kLearnsRing | kStreams);
  const auto client = client::Client::make(std::move(options));
  return client ? line.run(client->get(), line) : fail(line, client.error());
}

}  // namespace
}  // namespace parley::cli

int main(int argc, char** argv) {
  std::signal(SIGINT, [](int) {
    parley::cli::remove_unfinished_file();
    _exit(parley::cli::kInterrupted);
  });
  std::signal(SIGPIPE, SIG_IGN);  // output that nobody reads is told by the exit code
  parley::cli::hold_closed_streams();
  parley::cli::CommandLine line;
  const auto ended = parley::cli::read_command_line({argv + 1, argv + argc}, line);
  return parley::cli::exit_code_when_printed(line, ended ? *ended : parley::cli::run(line));
}
