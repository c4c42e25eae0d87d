// The last part of a run with several centres, on a cluster that is whole again. The WAN gets as
// slow as it may be, then one centre is cut off, and then one restarts. At each of these stages
// every centre has to serve local requests of all kinds, without waiting for another one.
#pragma once

namespace parley::sim {

class Scene;

// Fails as `local`, `waits`, `home`, `wan-bytes` or `healed`.
void must_bear_lasting_cut(Scene& scene);

}  // namespace parley::sim
