// Changes while a member or a rack is away, and nothing else is broken: several nodes join at
// once, one leaves or shifts, or a factor changes. Each has to end if most voters are there, and
// every range that moves keeps both majorities. Fails as `absent`.
#pragma once

namespace parley::sim {

class Scene;

// Before the other faults begin. Those that are away last come back amid them.
void change_amid_absences(Scene& scene);

}  // namespace parley::sim
