// How reports and messages name a member by address.
#pragma once

#include <string>

#include "membership/view.h"

namespace parley::membership {

// A further node shares its machine's address, so its peer port is added. Commands take that form.
inline std::string node_address(const NodeRecord& record) {
  return record.ring.machine != 0 ? to_text(record.peer()) : record.address;
}

}  // namespace parley::membership
