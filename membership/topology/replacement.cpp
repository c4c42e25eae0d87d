#include "membership/topology/replacement.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/text.h"
#include "membership/layout/names.h"

namespace parley::membership {
namespace {

using Members = std::map<NodeId, NodeRecord>;

bool on_ring(const NodeRecord& record) { return record.ring.has_place(); }

std::string listed_down(const Members& members, const std::function<bool(const NodeId&)>& is_up) {
  std::string out;
  for (const auto& [node, record] : members) {
    if (on_ring(record) && !is_up(node)) out += (out.empty() ? "" : ", ") + to_text(record.peer());
  }
  return out.empty() ? "no member is down" : "down: " + out;
}

// Several members may have had one address; the one that is down is meant.
template <typename Is>
const NodeRecord* find(const Members& members, const std::function<bool(const NodeId&)>& is_up,
                       const Is& is) {
  const NodeRecord* found = nullptr;
  for (const auto& [node, record] : members) {
    if (on_ring(record) && is(record) && (found == nullptr || !is_up(node))) found = &record;
  }
  return found;
}

// Null: `replaces` names nobody. Of several members with one address, it means the one that is
// down, and of those the one that had the port of the empty node too.
Result<const NodeRecord*> find_replaced(const Members& members, const Endpoint& at,
                                        std::string_view replaces,
                                        const std::function<bool(const NodeId&)>& is_up) {
  const auto is_named = [replaces](const NodeRecord& one) { return refers_to(replaces, one); };
  std::vector<const NodeRecord*> down, here;
  std::string list;
  for (const auto& [node, record] : members) {
    if (!on_ring(record) || !is_named(record) || is_up(node)) continue;
    down.push_back(&record);
    if (record.peer() == at) here.push_back(&record);
    list += (list.empty() ? "" : ", ") + to_text(node) + " at " + to_text(record.peer());
  }
  if (down.size() < 2) return find(members, is_up, is_named);
  if (here.size() == 1) return here.front();
  return Error{ErrorCode::Refused,
               "several members that are down have the address " + std::string(replaces) +
                   ", so none was replaced: give --replace the id of one (" + list + ")"};
}

}  // namespace

Status check_member_name(std::string_view text) {
  if (is_node_name(text)) return Done{};
  const auto place = parse_place(text, 1);
  if (parse_uuid(text) || (place.ok() && canonical_address(place->address))) return Done{};
  return Error{
      ErrorCode::InvalidArgument,
      "must be the member's name, address or node id, as `parley status` shows them, not '" +
          std::string(text) + "'"};
}

bool refers_to(std::string_view text, const NodeRecord& record) {
  if (text.empty()) return false;
  if (const auto id = parse_uuid(text)) return record.node.view() == *id;
  if (const auto place = parse_place(text, 0)) return record.peer() == *place;
  const auto host = parse_host(text);
  return host.ok() && record.peer().address == *host && record.ring.machine == 0;
}

const NodeRecord* absent_co_owner(const Members& members, const NodeId& member,
                                  const std::function<bool(const NodeId&)>& is_up,
                                  const ShareKeys& share_keys) {
  const std::uint64_t machine = members.at(member).ring.machine_id();
  return find(members, is_up, [&](const NodeRecord& record) {
    // Nodes of one machine share keys while these move between them, but they share the disk too.
    if (record.ring.machine_id() == machine) return false;
    const bool had_data = record.ring.owns() && !record.ring.comes();
    return record.node != member && had_data && (!record.serves || !is_up(record.node)) &&
           (!share_keys || share_keys(member, record.node));
  });
}

Result<PlaceFound> find_place(const Members& members, const Endpoint& at, std::string_view replaces,
                              const std::function<bool(const NodeId&)>& is_up,
                              const ShareKeys& share_keys) {
  const auto named = find_replaced(members, at, replaces, is_up);
  if (!named) return named.error();
  const NodeRecord* member = *named;
  // Whoever took a place long ago is started with the same words when its own disk is lost.
  const bool is_named = member != nullptr;
  if (!is_named) {
    member = find(members, is_up, [&at](const auto& record) { return record.peer() == at; });
  }
  if (member == nullptr && replaces.empty()) return PlaceFound{};
  if (member == nullptr) {
    return Error{ErrorCode::Refused, "no member is '" + std::string(replaces) + "' (" +
                                         listed_down(members, is_up) + ")"};
  }
  if (is_up(member->node)) return PlaceFound{PlaceVerdict::IsUp, member};
  if (is_named) return PlaceFound{PlaceVerdict::Free, member};
  const NodeRecord* other = absent_co_owner(members, member->node, is_up, share_keys);
  // The address does not tell which of two members that had it has lost its disk.
  if (other == nullptr) {
    other = find(members, is_up, [&](const NodeRecord& record) {
      return &record != member && record.peer() == at && !is_up(record.node);
    });
  }
  if (other != nullptr) return PlaceFound{PlaceVerdict::Another, other};
  return PlaceFound{PlaceVerdict::Free, member};
}

}  // namespace parley::membership
