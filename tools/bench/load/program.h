// What the commands of parley-bench that start nodes have in common.
#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "tools/help/help_format.h"

namespace parley::bench {

inline constexpr int kWrong = 1, kUsage = 2, kUnavailable = 4, kInterrupted = 130;
inline std::atomic<bool> stopped_by_hand{false};

// Catches the signals, and reads the command line. `flags` gets the words after "--". Returns the
// exit code if the program has to end now.
inline std::optional<int> begin_program(CLI::App& app, int argc, char** argv,
                                        std::vector<std::string>& flags) {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    std::signal(signal, [](int) { stopped_by_hand = true; });
  }
  app.formatter(help::help_format());
  char** const end = argv + argc;
  char** const dashes = std::find(argv, end, std::string_view("--"));
  if (dashes != end) flags.assign(dashes + 1, end);
  try {
    app.parse(static_cast<int>(dashes - argv), argv);
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    fmt::print(stderr, "parley-bench: {}\n", e.what());
    return kUsage;
  }
  return std::nullopt;
}

inline int fail(const Error& error) {
  if (stopped_by_hand) return kInterrupted;
  // The first moves away what a terminal shows of the progress.
  fmt::print(stderr, "{}parley-bench: {}\n", isatty(STDERR_FILENO) != 0 ? "\r\033[K" : "",
             error.message);
  return error.code == ErrorCode::InvalidArgument ? kUsage : kUnavailable;
}

}  // namespace parley::bench
