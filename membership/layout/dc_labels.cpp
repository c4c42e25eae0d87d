#include "membership/layout/dc_labels.h"

#include <algorithm>
#include <map>

#include "base/command_text.h"
#include "base/text.h"
#include "membership/layout/names.h"

namespace parley::membership {
namespace {

// The label of each machine, by its name or address. The layout has only the label and the address
// with which a member joined.
std::multimap<std::string, std::string> machine_dc_labels(const View& view, const Layout& layout) {
  std::multimap<std::string, std::string> labels;
  for (const LayoutMember& member : layout.members) {
    if (member.record.ring.has_left() || member.record.ring.machine != 0) continue;
    const Member* known = view.find(member.record.node);
    const NodeRecord& record = known != nullptr ? known->record : member.record;
    const std::string name = name_of(member.record);
    labels.emplace(name.empty() ? record.address : name, record.dc);
  }
  return labels;
}

}  // namespace

Status check_dc_labels(const View& view, const Layout& layout, const std::string& name,
                       const std::string& first) {
  constexpr std::size_t kMaxNamed = 8;
  if (!layout.dcs.empty() || first.empty()) return Done{};
  auto others = machine_dc_labels(view, layout);
  const std::size_t machines = others.size();
  const bool is_first_a_label = std::erase_if(others, [&first](const auto& one) {
                                  return lower_case(one.second) == lower_case(first);
                                }) > 0;
  std::erase_if(others, [&](const auto& one) {
    return one.second == NodeRecord().dc ||
           (!is_first_a_label && lower_case(one.second) != lower_case(name));
  });
  if (others.empty()) return Done{};
  std::string text = "nothing was changed, as these members would be in " + first + " for good:";
  std::size_t named = 0;
  for (const auto& [machine, label] : others) {
    if (named == kMaxNamed) break;
    text += (named++ == 0 ? " " : ", ") + machine + " (--dc " + label + ")";
  }
  if (named < others.size()) text += " and " + std::to_string(others.size() - named) + " more";
  if (others.size() == machines) {
    text += ". --first names the centre of the present members, so you may mean " +
            command_text("dc add", {first}, {"--first", name});
  } else {
    text += ". Let each of them leave, as with " +
            command_text("decommission", {others.begin()->first}) +
            ", repeat this command, and start them again with empty data directories";
  }
  return Error{ErrorCode::Refused, text + ". If they do belong to " + first +
                                       ", first restart them with --dc " + first};
}

}  // namespace parley::membership
