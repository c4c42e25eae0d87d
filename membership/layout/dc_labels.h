// The first `parley dc add` puts all members into one centre for good. This checks it against
// their --dc labels. Pure.
#pragma once

#include <string>

#include "membership/layout/layout.h"

namespace parley::membership {

// Refused, with the members and the way out, if a label says that its member is not in `first`:
// it is `name`, or it differs from `first` while other members have that label. Other labels may
// mean anything, such as the zones of one site. `layout` is the one before the edit.
Status check_dc_labels(const View& view, const Layout& layout, const std::string& name,
                       const std::string& first);

}  // namespace parley::membership
