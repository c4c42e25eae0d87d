// Which messages of a stranger Cap'n Proto's RPC library may see. Pure.
#pragma once

#include "base/bytes.h"

namespace parley::api {

// Only those that a client needs in order to log in and call, and only if reading them costs no
// more than their size. The library copies other kinds into its answer, and by overlapping pointers
// a few bytes can stand for megabytes. `message` is whole and aligned.
bool is_safe_before_login(ByteView message);

}  // namespace parley::api
