// Reads membership's saved state as releases before 0.6 wrote it. Pure.
#pragma once

#include <optional>

#include "membership/records/record_codec.h"

namespace parley::migration {

// It gives nullopt for a state that needs no migration, and for a damaged one, which the node
// refuses. The first two forms have no layout.
std::optional<membership::SavedState> read_old_state(ByteView bytes);

}  // namespace parley::migration
