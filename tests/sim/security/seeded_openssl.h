// While this exists, OpenSSL draws all its random bytes from a seed, so that keys, handshakes and
// the lengths of signatures are the same in every run. One at a time in a process.
#pragma once

#include "base/random.h"

namespace parley::sim {

class SeededOpenssl {
 public:
  explicit SeededOpenssl(Random random);
  ~SeededOpenssl();
  SeededOpenssl(const SeededOpenssl&) = delete;
  SeededOpenssl& operator=(const SeededOpenssl&) = delete;

 private:
  Random random_;
};

}  // namespace parley::sim
