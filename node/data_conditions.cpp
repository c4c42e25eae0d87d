#include "node/data_conditions.h"

#include <algorithm>
#include <string>

#include "storage/lost_records.h"
#include "storage/store_admin.h"

namespace parley::node {
namespace {

std::string keyspaces_of_strays(const storage::StrayFolder& folder, const membership::View& view) {
  std::string names;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    const bool may_have = folder.keyspaces.empty() || folder.keyspaces.contains(keyspace.number);
    if (may_have && !keyspace.is_dropped()) names += keyspace.name + " ";
  }
  return names;
}

// Folders of stray runs have a finding of their own.
void add_large_folders(storage::Store& store, std::uint64_t large_bytes,
                       std::vector<client::NodeCondition>& out) {
  if (store.admin() == nullptr || store.admin()->folders().empty()) return;
  if (const storage::Room room = store.room(); large_bytes == 0)
    large_bytes = std::max<std::uint64_t>(std::min(room.disk_bytes / 10, room.free_bytes), 4_MiB);
  const storage::SideFolder* largest = nullptr;
  std::uint64_t snapshots = 0, together = 0;
  for (const storage::SideFolder& folder : store.admin()->folders()) {
    if (folder.held_bytes >= large_bytes &&
        std::ranges::count(store.inventory().strays, folder.path, &storage::StrayFolder::path) == 0)
      out.push_back({"folder_large", folder.name + "\n" + folder.path, folder.held_bytes});
    if (folder.name.empty()) continue;
    ++snapshots;
    together += folder.added_bytes;
    if (largest == nullptr || folder.held_bytes > largest->held_bytes) largest = &folder;
  }
  if (snapshots > 1 && together >= large_bytes)
    out.push_back({"snapshots_held", std::to_string(snapshots) + " " + largest->name, together});
}

}  // namespace

void add_data_conditions(storage::Store& store, const membership::ViewPtr& view,
                         const std::vector<CrashingNode>& crashing,
                         std::uint64_t large_folder_bytes,
                         std::vector<client::NodeCondition>& out) {
  const auto lost = storage::LostRecords::of(store);
  if (lost.salvages > 0) out.push_back({"records_lost", "salvage", lost.salvages});
  if (!lost.without_copy.empty()) out.push_back({"disk_replaced", {}});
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
  add_large_folders(store, large_folder_bytes, out);
  for (const auto& [number, crashes, code] : crashing)
    out.push_back({"node_crashing", std::to_string(number) + " " + std::to_string(code), crashes});
}

}  // namespace parley::node
