// What operators do to data centres, as edits of a layout (layout.h). Pure. After an error the
// layout is to be thrown away.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "membership/layout/layout.h"

namespace parley::membership {

// Adds a centre without nodes or replicas. The first call needs `first`, the name of the centre
// that all present members form. It is ok, and changes nothing, if it was done before.
// Errors: InvalidArgument, NotReady (the first call, while a change is under way).
Status add_dc(Layout& layout, const std::string& name, const std::string& first);

struct DcRemoval {
  std::string name;
  // These take the centre's place wherever it is a home, and get its factor if they have none.
  std::vector<std::string> homes = {};
  std::vector<NodeId> lost = {};  // from lost_members(); the centre's other members leave in order
  bool accepts_loss = false;      // of keyspaces that only the lost members have
};

// The members of a centre that are down. Errors: NotFound, Refused (the others are no majority, so
// `parley recover` comes first).
Result<std::vector<NodeId>> lost_members(const View& view, std::string_view dc);

// Begins one change that takes the centre's members and replicas away. The centre is in
// Layout::leaving_dcs until that ends, and aborting the change of any of its members aborts it all.
// A centre without members is gone at once. A repeated order adds members that were lost since.
// Errors: InvalidArgument, NotFound, NotReady, Refused.
Status remove_dc(Layout& layout, const DcRemoval& order);

}  // namespace parley::membership
