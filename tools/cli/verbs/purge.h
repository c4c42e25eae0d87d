// What `parley status` says about the purge of tombstones.
#pragma once

#include "api/client.h"

namespace parley::cli {

// Tells on standard error who holds a purge up, and where deleted keys may return.
void warn_of_purge(const client::PurgeStatus& status);

}  // namespace parley::cli
