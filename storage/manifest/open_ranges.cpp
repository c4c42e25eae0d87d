#include "storage/manifest/open_ranges.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

// 0: the file was never completed.
std::uint64_t last_commit_of_orphan(RunFiles& files, const RunName& name) {
  try {
    return Run::open(files, name)->head().label.last_commit;
  } catch (const SqliteError& error) {
    if (!error.corrupt()) throw;
    return 0;
  }
}

}  // namespace

void add_up(std::vector<SlotDigest>& terms) {
  std::ranges::sort(terms, {}, &SlotDigest::slot);
  for (std::size_t i = 1; i < terms.size(); ++i) {
    if (terms[i].slot == terms[i - 1].slot) terms[i].sum += std::exchange(terms[i - 1].sum, 0);
  }
  std::erase_if(terms, [](const SlotDigest& one) { return one.sum == 0; });
  terms.shrink_to_fit();
}

OpenedRanges open_ranges(const Connection& connection, RunFiles& files, OldTable* old_table) {
  OpenedRanges out;
  for (const ManifestRow& row : read_manifest(connection)) {
    RangeState state{row.range, row.flush_mark, {}, {}, row.old_rows, nullptr, row.hints};
    if (row.old_rows == OldRows::Needed) {
      if (old_table == nullptr) throw SqliteError{SQLITE_CORRUPT, "no such table: records"};
      state.old_table = old_table->range(row.range);
    }
    SlotChanges& sums = out.slot_sums.emplace_back();
    for (const auto& [info, due_from] : row.runs) {
      SlotChanges changes;
      state.runs.push_back(Run::open(files, info, &changes));
      state.due_from[info.name.id] = due_from;
      out.next_run_id = std::max(out.next_run_id, info.name.id + 1);
      for (const auto& [keyspace, terms] : changes) {
        std::ranges::copy(terms, std::back_inserter(sums[keyspace]));
      }
    }
    for (auto& [keyspace, terms] : sums) add_up(terms);
    out.next_run_id = std::max(out.next_run_id, row.next_run_id);
    out.snapshots.push_back(std::make_shared<const RangeState>(std::move(state)));
  }
  return out;
}

void delete_orphans(OpenedRanges& ranges, RunFiles& files, std::uint64_t commits,
                    const Logger& log) {
  std::vector<RunName> orphans = files.list_all();
  std::erase_if(orphans, [&ranges](const RunName& name) {
    return std::ranges::any_of(ranges.snapshots[name.range]->runs, [&name](const RunPtr& run) {
      return run->info().name.id == name.id;
    });
  });
  for (const RunName& name : orphans) {
    ranges.next_run_id = std::max(ranges.next_run_id, name.id + 1);
    if (name.is_key_file || last_commit_of_orphan(files, name) <= commits) continue;
    throw SqliteError{SQLITE_CORRUPT, "it is older than the runs beside it"};
  }
  for (const RunName& name : orphans) files.remove(name);
  std::erase_if(orphans, [](const RunName& name) { return name.is_key_file; });
  if (!orphans.empty()) log.info("store.orphans_deleted", {{"runs", orphans.size()}});
}

}  // namespace parley::storage
