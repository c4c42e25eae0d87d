// The last part of a run with several centres, on a cluster that is whole again. The WAN gets as
// slow as it may be, then one centre is cut off, and then one restarts. At each of these stages
// every centre has to serve local requests of all kinds, without waiting for another one.
#pragma once

#include <cstdint>
#include <functional>

namespace parley::sim {

class Scene;

// Fails as `local`, `waits`, `home`, `wan-bytes` or `healed`. The tests of this checker break
// something in `on_prepared`, which gets the number of its keyspace.
void must_bear_lasting_cut(Scene& scene,
                           const std::function<void(std::uint32_t)>& on_prepared = {});

}  // namespace parley::sim
