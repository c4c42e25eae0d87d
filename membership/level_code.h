// How a level that is a number of replicas is stored and sent.
#pragma once

#include "membership/view.h"

namespace parley::membership {

// Its code is this plus the number.
inline constexpr LevelCode kLevelNumberBase = 16;

}  // namespace parley::membership
