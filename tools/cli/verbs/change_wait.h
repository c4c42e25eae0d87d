// What the verbs share that begin a change and wait for its end.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "tools/cli/line/command_line.h"

namespace parley::cli {

// As fail(), but if the cluster says no, that is an answer, and no question of rights.
ExitCode fail_change(const CommandLine& line, const Error& error);

// Asks any member, since the one that was named may leave or fail. Null if none could be made.
// With `except_dc` it asks only the members of other data centres that are up.
std::unique_ptr<client::Client> client_of_all(client::Client& client, const CommandLine& line,
                                              const std::string& except_dc = "");

// The state of the change under way, in steps of 10 %, so that a long change prints few lines.
std::string change_progress(client::Client& client);

class ChangeWait {
 public:
  // From here on Ctrl-C ends only the wait. `goes_on` says what becomes of the change then.
  ChangeWait(const CommandLine& line, std::string subject, const std::string& goes_on);

  static bool is_interrupted();
  // Prints the state if it is new, and sleeps. An exit code if the wait is given up.
  std::optional<ExitCode> pause(const Result<std::string>& state);

 private:
  using Clock = std::chrono::steady_clock;

  const CommandLine& line_;
  const std::string subject_, goes_on_;
  const Clock::time_point began_ = Clock::now();
  Clock::time_point heard_ = began_;
  std::string printed_;
};

}  // namespace parley::cli
