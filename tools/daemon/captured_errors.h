// What somebody else's code prints on standard error, as text: printing it is then our choice, and
// our wait.
#pragma once

#include <functional>
#include <mutex>
#include <string>

namespace parley::daemon {

// Runs `run`. While it runs nothing else of this process should write to descriptor 2 (the log has
// a copy of its own). Without the newline at the end.
std::string captured_errors(const std::function<void()>& run);
// Descriptor 2 is the real one while this is held, so that a child process inherits that.
std::unique_lock<std::mutex> hold_stderr();

}  // namespace parley::daemon
