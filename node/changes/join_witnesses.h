// JoinWitnesses: a joining node takes over no keys until the others have called it. Its own calls
// prove nothing, since a firewall may let them out and nothing in.
//
// Every present member of another machine has to confirm. Once one has, those of other centres that
// this node cannot connect to are left out, so a centre that is cut off can still grow.
#pragma once

#include <map>

#include "node/changes/world.h"
#include "runtime/rpc/open_calls.h"

namespace parley::node {

class JoinWitnesses {
 public:
  explicit JoinWitnesses(const ChangeWorld& world) : calls_(world.loop, world.rpc) {}

  // Asks those that have yet to confirm, and returns whether there are none.
  bool have_confirmed(const membership::View& view);
  // For people: who has failed to confirm. Empty if nobody has.
  std::string obstacle(const membership::View& view) const;

 private:
  struct Witness {
    bool is_asked = false, has_confirmed = false, has_failed = false;
  };

  std::map<NodeId, Witness> witnesses_;
  runtime::OpenCalls calls_;
};

}  // namespace parley::node
