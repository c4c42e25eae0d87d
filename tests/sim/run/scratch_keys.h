// The keys that the loss of many disks strikes or spares: those of the clients, and that of Scratch
// in each keyspace. The run must have a layout.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/run/scene.h"

namespace parley::sim {

inline std::vector<std::string> keys_with_scratch(const Scene& scene) {
  std::vector<std::string> keys = scene.all_keys();
  const membership::LayoutPtr layout = scene.layouts->ledger().newest();
  for (const auto& keyspace : layout->keyspaces)
    keys.push_back(full_key(keyspace.number, kScratchKey));
  return keys;
}

}  // namespace parley::sim
