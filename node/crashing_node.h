// A node of this machine that its supervisor has to start again and again.
#pragma once

#include <cstdint>

namespace parley::node {

struct CrashingNode {
  std::uint32_t number = 0, crashes = 0;
  std::uint32_t code = 0;  // of its last exit, or 128 plus the signal
  bool operator==(const CrashingNode&) const = default;
};

}  // namespace parley::node
