#include "tools/daemon/machine/shared_files.h"

#include <fcntl.h>

#include "runtime/shared_cache.h"

namespace parley::daemon {

Result<SharedFiles> SharedFiles::create() {
  auto sockets = runtime::SocketPair::create();
  if (!sockets) return sockets.error();
  fcntl(sockets->sender.get(), F_SETFD, 0);
  auto first = runtime::SharedCache::create_file(), second = runtime::SharedCache::create_file();
  if (!first || !second) return (first ? second : first).error();
  return SharedFiles{std::move(*sockets), std::move(*first), std::move(*second)};
}

}  // namespace parley::daemon
