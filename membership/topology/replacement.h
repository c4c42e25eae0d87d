// Whose place does a node with an empty disk take? A decider, on the side of a member that is
// asked.
//
// A member that is down stays on the ring, and whoever shares keys with it keeps them. So a lost
// disk needs no other ring: the node that comes instead becomes that member. It takes the member's
// id above all its generations, and rebuilds itself from its co-owners before it counts for
// anything, as an old copy of the disk would (docs/internals/identity.md).
//
// - At the address of a member that is down nobody else can listen: its process is gone, and its
//   disk too, as far as that machine is concerned. It is replaced without a word.
// - Elsewhere the operator says whose machine is lost. A name that no member has any more says
//   nothing: the words that once started a node are used again when its own disk is lost.
// - Writes may be on two lost disks alone. So while a co-owner is down or rebuilds itself, a
//   lost disk is replaced only if the operator says so: the rebuild would need that member anyway.
//   (One that joins for the first time has lost nothing.)
// - A node with a name gets no place by its address. It finds the member itself, and asks about it
//   by its id (place_poll.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "membership/view.h"

namespace parley::membership {

enum class PlaceVerdict : std::uint16_t {
  None = 0,     // it is nobody's: join as a new node
  Free = 1,     // take it
  IsUp = 2,     // the member answers, or did a moment ago
  Another = 3,  // the member named is down too, or rebuilds itself
};

struct PlaceFound {
  PlaceVerdict verdict = PlaceVerdict::None;
  const NodeRecord* member = nullptr;  // whose place it is; with Another, the other one
};

// A name, a node id, an address, or an address with its peer port. InvalidArgument: none of these.
Status check_member_name(std::string_view text);
// Is `text` the id or the address of this member?
bool refers_to(std::string_view text, const NodeRecord& record);

// Do two members own some key together? Empty: all do.
using ShareKeys = std::function<bool(const NodeId&, const NodeId&)>;

// Another member that shares keys with this one, and is down or rebuilds itself. Null: none does.
const NodeRecord* absent_co_owner(const std::map<NodeId, NodeRecord>& members, const NodeId& member,
                                  const std::function<bool(const NodeId&)>& is_up,
                                  const ShareKeys& share_keys);

// `at`: where the empty node is; `replaces`: as its operator named the member, or empty.
// Errors: Refused (no member has that name, or several that are down).
Result<PlaceFound> find_place(const std::map<NodeId, NodeRecord>& members, const Endpoint& at,
                              std::string_view replaces,
                              const std::function<bool(const NodeId&)>& is_up,
                              const ShareKeys& share_keys = nullptr);

}  // namespace parley::membership
