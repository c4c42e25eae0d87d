// Processor time, which does not pass while a thread waits for a core.
#pragma once

#include "base/units.h"

namespace parley {

// What the calling thread has used so far. It takes a system call.
Duration thread_cpu_time();

}  // namespace parley
