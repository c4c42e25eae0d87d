// ScriptCache: the scripts that EVALSHA can name on one node. When it is full, those go that were
// used least recently, and their clients send them again.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "base/units.h"
#include "runtime/shared_cache.h"

namespace parley::api {

class ScriptCache {
 public:
  static constexpr std::size_t kMaxScripts = 4096, kMaxBytes = 8_MiB;

  // The other nodes of the machine find new scripts there, and clear() holds for them too.
  void share(runtime::SharedCache* shared) { shared_ = shared; }

  // Returns its SHA-1. The errors are those of values::check_script().
  Result<std::string> add(const Bytes& source);
  // As add(), and shares it again if the shared cache has dropped it.
  Result<std::string> load(const Bytes& source);
  // By its SHA-1 in any case; null if it is not here. Valid until the next call.
  const Bytes* find(ByteView sha1);
  void clear();

 private:
  struct Script {
    std::string sha1;
    Bytes source;
  };
  const Bytes& keep(const std::string& sha1, Bytes source);
  void forget_all();

  runtime::SharedCache* shared_ = nullptr;
  std::uint64_t generation_ = 0;  // of the shared cache, when these scripts were added
  std::list<Script> scripts_;     // the last one was used last
  std::map<std::string, std::list<Script>::iterator> by_sha1_;
  std::size_t bytes_ = 0;
};

}  // namespace parley::api
