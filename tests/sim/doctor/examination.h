// Asks the doctors of a scene's nodes, and has their answers checked.
#pragma once

#include "tests/sim/doctor/diagnosis_check.h"

namespace parley::sim {

class Scene;

// The scene's nodes, and the findings that its configuration and history justify.
Situation situation_of(Scene& scene);

// Asks all members that run at the same moment.
Judgements examine(Scene& scene, const Situation& truth,
                   decltype(check_diagnosis)& check = check_diagnosis);

// Counts them, and fails the run by the first complaint. False: the run has failed.
bool record(Scene& scene, const Judgements& judgements);

// After healing, no doctor keeps a warning without a reason, or a loss that was cleared.
void must_be_healthy(Scene& scene);

}  // namespace parley::sim
