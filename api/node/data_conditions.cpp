#include "api/node/data_conditions.h"

#include <string>

#include "storage/lost_records.h"

namespace parley::api {
namespace {

std::string keyspaces_of_strays(const storage::StrayFolder& folder, const membership::View& view) {
  std::string names;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    const bool may_have = folder.keyspaces.empty() || folder.keyspaces.contains(keyspace.number);
    if (may_have && !keyspace.is_dropped()) names += keyspace.name + " ";
  }
  return names;
}

}  // namespace

void add_data_conditions(storage::Store& store, const membership::ViewPtr& view,
                         const std::vector<CrashingNode>& crashing,
                         std::vector<client::NodeCondition>& out) {
  const auto lost = storage::LostRecords::of(store);
  if (lost.salvages > 0) out.push_back({"records_lost", "salvage", lost.salvages});
  if (lost.records > 0) out.push_back({"records_lost", "record", lost.records});
  if (lost.hints > 0) out.push_back({"records_lost", "hint", lost.hints});
  for (std::size_t i = 0; view && i < view->keyspaces.size(); ++i) {
    if (lost.without_copy.contains(view->keyspaces[i].number) && !view->keyspaces[i].is_dropped())
      out.push_back({"copies_lost", view->keyspaces[i].name});
  }
  for (const storage::StrayFolder& folder : store.inventory().strays) {
    const std::string names = view ? keyspaces_of_strays(folder, *view) : "";
    out.push_back({"stray_runs", names + "\n" + folder.path, folder.runs});
  }
  for (const auto& [number, crashes, code] : crashing)
    out.push_back({"node_crashing", std::to_string(number) + " " + std::to_string(code), crashes});
}

}  // namespace parley::api
