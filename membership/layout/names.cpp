#include "membership/layout/names.h"

#include "base/items.h"
#include "base/text.h"
#include "membership/layout/distribution.h"

namespace parley::membership {
namespace {

constexpr std::uint8_t kNameItem = 1;

std::vector<const LayoutMember*> all_named(const Layout& layout, std::string_view name) {
  std::vector<const LayoutMember*> all;
  if (!is_name(name)) return all;
  const std::string wanted = lower_case(name);
  for (const LayoutMember& member : layout.members) {
    if (!member.record.ring.has_left() && lower_case(name_of(member.record)) == wanted)
      all.push_back(&member);
  }
  return all;
}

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

bool is_node_name(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) return check_node_name(text).ok();
  return is_name(text.substr(0, slash)) && check_node_name(text.substr(slash + 1)).ok();
}

std::string name_of(const NodeRecord& record) {
  const ByteView name = find_item(record.items, kNameItem);
  return std::string(is_name(name) ? name : "");
}

std::string name_of(const View& view, const NodeId& node) {
  const LayoutMember* member = view.layout->find(node);
  return member != nullptr ? name_of(member->record) : "";
}

std::string qualified_name(const View& view, const NodeId& node) {
  std::string name = name_of(view, node);
  if (name.empty() || !view.has_dcs()) return name;
  return view.layout->find(node)->record.dc + "/" + name;
}

void make_oldest(NodeRecord& record) {
  record.version = record.version >> NodeRecord::kFeaturesAt << NodeRecord::kFeaturesAt;
}

NodeRecord with_name(NodeRecord record, std::string_view name) {
  if (name_of(record) == name) return record;
  record.items = with_item(record.items, kNameItem, name);
  make_oldest(record);
  return record;
}

const LayoutMember* find_named(const Layout& layout, ring::DcId dc, std::string_view name) {
  for (const LayoutMember* member : all_named(layout, name)) {
    if (member->record.ring.dc == dc) return member;
  }
  return nullptr;
}

const LayoutMember* find_named(const Layout& layout, std::string_view text) {
  if (const std::size_t slash = text.find('/'); slash != std::string_view::npos) {
    const auto dc = find_dc(layout, text.substr(0, slash));
    return dc ? find_named(layout, *dc, text.substr(slash + 1)) : nullptr;
  }
  const auto all = all_named(layout, text);
  return all.size() == 1 ? all.front() : nullptr;
}

std::optional<NodeId> find_named(const View& view, std::string_view text) {
  const LayoutMember* member = find_named(*view.layout, text);
  if (member == nullptr) return std::nullopt;
  return member->record.node;
}

Status check_unambiguous(const View& view, std::string_view text) {
  if (!view.has_dcs() || all_named(*view.layout, text).size() < 2) return Done{};
  std::string names;
  for (const DataCentre& dc : view.dcs) {
    if (const LayoutMember* member = find_named(*view.layout, dc.id, text))
      names += (names.empty() ? "" : " or ") + qualified_name(view, member->record.node);
  }
  return invalid("several centres have a node " + std::string(text) + ": say " + names);
}

std::string due_name(const Layout& layout, const NodeId& node, const std::string& asked) {
  const LayoutMember* holder = find_named(layout, layout.find(node)->record.ring.dc, asked);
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
