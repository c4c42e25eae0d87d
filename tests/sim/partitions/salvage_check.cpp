#include "tests/sim/partitions/salvage_check.h"

#include "replication/expiry/due_times.h"
#include "replication/version/summary.h"
#include "tests/sim/history/range_pages.h"
#include "tests/sim/world/sim_pages.h"

namespace parley::sim {

std::optional<Violation> judge_salvage(const DiskContents::Records& before,
                                       const DiskContents::Records& after) {
  using enum storage::Condition;
  const auto first_lacking = [](const auto& all, const auto& in) {
    return std::ranges::find_if(all, [&in](const auto& one) {
      const auto other = in.find(one.first);
      return one.second.condition == Sound &&
             (other == in.end() || other->second.condition != Sound ||
              other->second.value != one.second.value);
    });
  };
  if (const auto lost = first_lacking(before, after); lost != before.end())
    return Violation{"salvage", "", "a salvage loses the record of " + short_key(lost->first.key)};
  if (const auto added = first_lacking(after, before); added != after.end())
    return Violation{"salvage", "", "a salvage brings back " + short_key(added->first.key)};
  return std::nullopt;
}

void must_salvage_copy(Scene& scene) {
  const std::string path = "/salvaged";
  Random random = scene.draw("salvage");
  std::vector<SimProcess*> sound;
  for (const auto& node : scene.nodes) {
    if (node->ready() && !node->failed() && !scene.history.losses().has(node->name()))
      sound.push_back(node.get());
  }
  if (sound.empty()) return;
  SimDisk disk(random.fork("disk"));
  disk.restore(sound[random.below(sound.size())]->disk().durable_image());
  scene.vfs.mount(path, disk);
  try {
    const DiskContents before = DiskReader(path + "/parley.db", disk).read();
    zero_pages(disk, path, PageLoss::Header, random);
    for (const std::string& run : before.runs) ++disk.open(run, false)->written.back();
    storage::ClosedDirectory directory{path, scene.vfs.settings(path)};
    directory.settings.summarize = replication::summary_of;
    directory.settings.due_times = replication::due_times_of;
    const auto report = storage::salvage_directory(directory, {ErrorCode::Damaged, "parley.db"}, 0,
                                                   [](auto&, const auto&) {});
    if (!report) throw storage::SqliteError{SQLITE_CORRUPT, report.error().message};
    const DiskContents after = DiskReader(path + "/parley.db", disk).read();
    if (const auto violation = judge_salvage(before.records, after.records))
      scene.fail(violation->rule, violation->key, violation->what);
    scene.report.counts.count("ranges", "records salvaged", report->records);
  } catch (const storage::SqliteError& error) {
    scene.fail("salvage", "", "the salvage of a copy fails: " + error.text);
  }
  scene.vfs.unmount(path);
}

}  // namespace parley::sim
