// Threads have names, so that `top -H`, `perf` and debuggers tell them apart. The loop keeps that
// of the program, which is also the name of the process.
#pragma once

#include <pthread.h>

#include <string>
#include <string_view>

namespace parley {

// The calling thread becomes "parley-NAME". Linux keeps 15 characters.
inline void name_thread(std::string_view name) {
  pthread_setname_np(pthread_self(), ("parley-" + std::string(name)).substr(0, 15).c_str());
}

}  // namespace parley
