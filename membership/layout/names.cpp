#include "membership/layout/names.h"

#include "base/items.h"
#include "base/text.h"

namespace parley::membership {
namespace {

constexpr std::uint8_t kNameItem = 1;

}  // namespace

Status check_node_name(std::string_view text) {
  if (!is_name(text) || text.starts_with('-')) {
    return invalid("must be 1 to " + std::to_string(kNameBytesMost) +
                   " letters, digits, '-', '_' or '.', and not begin with '-'");
  }
  const std::string lower = lower_case(text);
  const bool is_numeric = lower.find_first_not_of("0123456789.") == std::string::npos;
  if (!is_numeric && !parse_uuid(lower) && lower != "localhost" && lower != "all") return Done{};
  return invalid(
      "must not be a number, an address, a node id or 'all', since commands take these "
      "in the place of a name");
}

std::string name_of(const NodeRecord& record) {
  const ByteView name = find_item(record.items, kNameItem);
  return std::string(is_name(name) ? name : "");
}

std::string name_of(const View& view, const NodeId& node) {
  const LayoutMember* member = view.layout != nullptr ? view.layout->find(node) : nullptr;
  return member != nullptr ? name_of(member->record) : "";
}

// Gossip begins with the layout's copy of a record. That has to be older than all records which the
// node writes itself, or the bytes of the name would decide between two of one version.
NodeRecord with_name(NodeRecord record, std::string_view name) {
  if (name_of(record) == name) return record;
  record.items = with_item(record.items, kNameItem, name);
  record.version = record.version >> NodeRecord::kFeaturesAt << NodeRecord::kFeaturesAt;
  return record;
}

const LayoutMember* find_named(const Layout& layout, std::string_view name) {
  if (!is_name(name)) return nullptr;
  const std::string wanted = lower_case(name);
  for (const LayoutMember& member : layout.members) {
    if (!member.record.ring.has_left() && lower_case(name_of(member.record)) == wanted)
      return &member;
  }
  return nullptr;
}

std::optional<NodeId> find_named(const View& view, std::string_view name) {
  const LayoutMember* member = view.layout != nullptr ? find_named(*view.layout, name) : nullptr;
  if (member == nullptr) return std::nullopt;
  return member->record.node;
}

std::string due_name(const Layout& layout, const NodeId& node, const std::string& asked) {
  const LayoutMember* holder = find_named(layout, asked);
  return holder == nullptr || holder->record.node == node ? asked : "";
}

Status claim_name(Layout& layout, const NodeId& node, const std::string& asked) {
  LayoutMember* member = layout.find(node);
  if (member == nullptr || member->record.ring.has_left())
    return Error{ErrorCode::NotFound, "that node is no member"};
  member->record = with_name(member->record, due_name(layout, node, asked));
  return Done{};
}

}  // namespace parley::membership
