// StreamEnd: what ends `watch` and `subscribe` from outside. That is SIGINT, SIGTERM or SIGHUP, or
// that nobody reads standard output any more. A process has one at a time.
#pragma once

#include <array>
#include <csignal>
#include <functional>
#include <future>
#include <string_view>

#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"

namespace parley::cli {

class StreamEnd {
 public:
  // `wake` is called on another thread when the end has come.
  explicit StreamEnd(std::function<void()> wake);
  ~StreamEnd();
  StreamEnd(const StreamEnd&) = delete;
  StreamEnd& operator=(const StreamEnd&) = delete;

  bool has_come() const;
  bool is_urgent() const;  // there was a second signal
  // False: the end came first.
  bool sleep(Duration time) const;
  // The same. It is not buffered. Error: the output failed in another way.
  Result<bool> print(std::string_view text) const;

  // To be called last. After a signal, kOk ends the process as that signal would have.
  ExitCode finish(const CommandLine& line, ExitCode code) const;

 private:
  static constexpr std::array<int, 3> kSignals = {SIGINT, SIGTERM, SIGHUP};
  void restore_handlers() const;

  std::array<struct sigaction, kSignals.size()> earlier_{};
  std::promise<void> destroyed_;
  std::future<void> waker_;
};

}  // namespace parley::cli
