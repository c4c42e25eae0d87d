// BufferMeter: is told what the buffers of a Cap'n Proto stream hold while that is much, and once
// more with 0. It holds the stream back when memory is short.
#pragma once

#include <cstddef>
#include <cstdint>

#include "runtime/loop.h"

namespace parley::runtime {

class BufferMeter {
 public:
  struct Input {
    std::size_t bytes = 0;
    std::size_t missing = 0;    // of a message, if nothing can be carried out without them
    std::uint64_t message = 0;  // its number
  };

  virtual ~BufferMeter() = default;
  // False: nothing more is to be read. If bytes are missing, `resume` comes in a later turn.
  virtual bool hold_input(const Input& input, Task resume) = 0;
  // False: the peer is to read this before it is served again.
  virtual bool hold_output(std::size_t bytes) = 0;
};

}  // namespace parley::runtime
