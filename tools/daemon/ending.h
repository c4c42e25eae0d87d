// Ending: how one boot of the daemon ends, in whatever order a signal, a failure and the wish for
// a restart come. Pure.
#pragma once

#include <optional>

#include "tools/daemon/exit_code.h"

namespace parley::daemon {

class Ending {
 public:
  void told_to_stop() { stop_ = true; }
  void failed() { failed_ = true; }
  // False: the daemon was told to stop, and goes on with that.
  bool restart() {
    again_ = true;
    return !stop_;
  }
  // nullopt: the next boot is to begin.
  std::optional<int> exit_code() const {
    if (failed_) return kRefused;
    if (again_ && !stop_) return std::nullopt;
    return kStopped;
  }

 private:
  bool stop_ = false, failed_ = false, again_ = false;
};

}  // namespace parley::daemon
