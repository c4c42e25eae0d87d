// What membership has to know of the codes by which levels are stored and sent.
#pragma once

#include "membership/view.h"

namespace parley::membership {

// The code of a number of replicas is this plus the number.
inline constexpr LevelCode kLevelNumberBase = 16;

// `local_quorum` and `each_quorum`.
constexpr bool is_dc_level(LevelCode code) { return code == 5 || code == 6; }

}  // namespace parley::membership
