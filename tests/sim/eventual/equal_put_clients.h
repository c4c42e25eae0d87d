// Clients that put one value plainly, many of them at once, as those that fill a cache do. Some
// keys are also deleted by many at once. No key ever shows two values, so none may be refused for
// its siblings.
#pragma once

#include "tests/sim/eventual/client_host.h"

namespace parley::sim {

class EqualPutClients {
 public:
  explicit EqualPutClients(Scene& scene);
  ~EqualPutClients() { host_.alive.reset(); }
  EqualPutClients(const EqualPutClients&) = delete;
  EqualPutClients& operator=(const EqualPutClients&) = delete;

  void stop() { host_.is_stopped = true; }

 private:
  struct Key {
    std::string name;
    bool is_deleted = false;
    bool is_stored = false;  // a put was acknowledged at `quorum`
  };
  void burst();
  void write(Key& key, bool is_delete, const Bytes& context);
  void read(Key& key, bool then_deletes);

  ClientHost host_;
  std::vector<Key> keys_;
};

}  // namespace parley::sim
