// The exit codes of parleyd. `./dev reference` copies each line's comment into the manual.
#pragma once

namespace parley::daemon {

inline constexpr int kStopped = 0;        // it was told to stop, or has left the cluster
inline constexpr int kRefused = 1;        // it cannot run, for the reason that it prints
inline constexpr int kMisconfigured = 2;  // a setting, the secret or a certificate is wrong
inline constexpr int kFailStop = 70;      // the disk can no longer be trusted

}  // namespace parley::daemon
