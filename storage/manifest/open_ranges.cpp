#include "storage/manifest/open_ranges.h"

#include <algorithm>
#include <utility>
#include "storage/journal_entry.h"
#include "storage/run/run_remains.h"

namespace parley::storage {
namespace {

// 0: the file was never completed.
std::uint64_t last_commit_in(RunFiles& files, const RunName& name) {
  std::uint64_t commit = 0;
  reads_without_damage([&] { commit = Run::open(files, name)->head().label.last_commit; });
  return commit;
}

std::vector<RangeContents> contents_of_ranges(const Connection& connection,
                                              const OpenedRanges& ranges) {
  std::vector<RangeContents> out;
  out.reserve(kRanges);
  for (const RangeSnapshot& range : ranges.snapshots) out.push_back({range->runs});
  Statement rows(connection, "SELECT entries FROM journal");
  while (rows.step()) {
    ByteView entries = rows.blob(0);
    while (const auto entry = take_entry(entries))
      out[range_of(entry->key.token)].journal.push_back(entry->digest);
  }
  return out;
}

// Gives the other files, by range.
std::map<RangeNumber, std::vector<RunName>> claim_entered(const OpenedRanges& ranges,
                                                          RunFiles& files) {
  std::map<RangeNumber, std::vector<RunName>> others;
  for (const RunName& name : files.list_all()) {
    const std::vector<RunPtr>& runs = ranges.snapshots[name.range]->runs;
    const auto run =
        std::ranges::find(runs, name.id, [](const RunPtr& one) { return one->info().name.id; });
    if (run == runs.end()) {
      others[name.range].push_back(name);
    } else if (!name.is_key_file) {
      const RunInfo& info = (*run)->info();
      files.claim(name, info.checksum);
      if (info.key_file_checksum != 0) files.claim(name.key_file(), info.key_file_checksum);
    }
  }
  return others;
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

OpenedRanges open_ranges(const Connection& connection, RunFiles& files) {
  OpenedRanges out;
  for (const ManifestRow& row : read_manifest(connection)) {
    RangeState state{row.range, row.flush_mark, {}, {}, row.hints};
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
    if (row.old_rows == OldRows::Needed || !are_in_order(state.runs, row.flush_mark))
      throw SqliteError{SQLITE_CORRUPT, "row " + std::to_string(row.range) +
                                            " of the manifest contradicts its runs"};
    for (auto& [keyspace, terms] : sums) add_up(terms);
    out.next_run_id = std::max(out.next_run_id, row.next_run_id);
    out.snapshots.push_back(std::make_shared<const RangeState>(std::move(state)));
  }
  return out;
}

void sort_out_runs(const Connection& connection, OpenedRanges& ranges, RunFiles& files,
                   std::uint64_t commits, const Logger& log) {
  const auto others = claim_entered(ranges, files);
  std::vector<RunName> orphans;
  std::vector<RangeContents> contents;
  if (!others.empty()) contents = contents_of_ranges(connection, ranges);
  for (const auto& [range, names] : others) {
    for (const RunName& name : names) {
      ranges.next_run_id = std::max(ranges.next_run_id, name.id + 1);
      if (name.is_key_file || last_commit_in(files, name) <= commits) continue;
      throw SqliteError{SQLITE_CORRUPT, "it is older than the runs beside it"};
    }
    std::ranges::copy(find_orphans(files, names, ranges.replaced, std::move(contents[range])),
                      std::back_inserter(orphans));
  }
  for (const RunName& name : orphans) files.claim(name);
  files.set_strays_aside();
  for (const RunName& name : orphans) files.remove(name);
  std::erase_if(orphans, [](const RunName& name) { return name.is_key_file; });
  if (!orphans.empty()) log.info("store.orphans_deleted", {{"runs", orphans.size()}});
}

}  // namespace parley::storage
