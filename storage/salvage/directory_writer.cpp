#include "storage/salvage/directory_writer.h"

#include "storage/hints/hint_record.h"
#include "storage/run/run_writer.h"
#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

// For SQLite's own pages and the head.
constexpr std::uint64_t kSalvagedRunBytes = 4 * kRunPageBytes;
constexpr std::uint64_t kSalvagedKeyFileBytes = 2 * kRunPageBytes;

// With what may stay empty in its pages, and without compression.
std::uint64_t room_for_salvaged(const SalvagedEntry& one) {
  const std::uint64_t bytes = one.entry.key.key.size() + one.value.size() + 48;
  return bytes + std::min<std::uint64_t>(bytes / 2, kRunPageBytes) + bytes / 64;
}

}  // namespace

void DirectoryWriter::read(RangeReader reader,
                           const std::function<void(const SalvagedEntry&)>& see) const {
  reader.read(choice_.keyspaces, [&](const SalvagedEntry& one) {
    if (!choice_.takes || choice_.takes(one)) see(one);
  });
}

void DirectoryWriter::plan_rewrite(RangeNumber range) {
  const std::uint64_t losses_before = report_.damaged + report_.bad_rows;
  std::uint64_t from_runs = 0, other = 0, file_bytes = 0;
  read({all_, range, report_, uncovered_}, [&](const SalvagedEntry& one) {
    (one.is_from_run ? from_runs : other) += room_for_salvaged(one);
  });
  // What comes from runs compresses about as well as it did there.
  for (const FoundRun& run : all_.runs.parts(range).runs) {
    if (run.folder == nullptr) continue;
    reads_without_damage([&] { file_bytes += run.folder->open(run.name)->size(); });
  }
  needed_bytes_ += std::min(from_runs, file_bytes + file_bytes / 4) + other;
  if (from_runs + other > 0) needed_bytes_ += kSalvagedRunBytes;
  plans_.push_back({range, std::nullopt, report_.damaged + report_.bad_rows - losses_before});
}

void DirectoryWriter::plan_flush(RangeNumber range) {
  auto entries = RangeReader(all_, range, report_, uncovered_).read_journal(choice_.keyspaces);
  if (!entries) return plan_rewrite(range);
  for (const SalvagedEntry& one : *entries) needed_bytes_ += room_for_salvaged(one);
  if (!entries->empty()) needed_bytes_ += kSalvagedRunBytes + kSalvagedKeyFileBytes;
  plans_.push_back({range, std::move(entries)});
}

// The runs that the range has afterwards.
std::vector<RunPtr> DirectoryWriter::write_range(const Plan& plan) {
  const RangeParts& parts = all_.runs.parts(plan.range);
  const bool is_oldest = !plan.flush || parts.runs.empty();
  RunWriter writer(all_.runs.staged(), all_.runs.new_name(plan.range),
                   {is_oldest ? 0 : parts.last_commit + 1, all_.runs.commits(), is_oldest});
  const auto add = [&writer](const SalvagedEntry& one) { writer.add(one.entry, one.value); };
  const auto known_bad = std::ranges::count_if(parts.runs, &FoundRun::is_bad);
  const std::uint64_t bad_pages = all_.file.bad_pages();
  FileReport counted_before;
  if (plan.flush) std::ranges::for_each(*plan.flush, add);
  if (!plan.flush) read({all_, plan.range, counted_before, uncovered_}, add);
  if (std::ranges::count_if(parts.runs, &FoundRun::is_bad) != known_bad ||
      all_.file.bad_pages() != bad_pages ||
      (known_bad == 0 && counted_before.damaged + counted_before.bad_rows > plan.losses)) {
    throw SqliteError{SQLITE_IOERR, "a page went bad while it was copied"};
  }
  std::vector<RunPtr> out;
  if (RunPtr run = writer.finish()) out.push_back(std::move(run));
  if (!plan.flush) return out;
  for (const FoundRun& kept : parts.runs) {
    out.push_back(kept.run);
    if (kept.is_entered) continue;
    // Its writer may have been killed before the fsync.
    kept.folder->open(kept.name)->sync();
    kept.folder->sync_folder();
  }
  for (const RunPtr& run : out) {
    for (const auto& [keyspace, counts] : run->head().keyspaces) {
      (is_hint_keyspace(keyspace) ? report_.hints : report_.records) +=
          loaded_number(counts.records);
    }
  }
  return out;
}

// All due times count again, since the journal may have lost what the sweeper did.
std::vector<ManifestRow> DirectoryWriter::write_runs() {
  all_.files.make_folder(DataFiles::staged(kRunFolder));
  std::vector<ManifestRow> rows;
  for (const Plan& plan : plans_) {
    ManifestRow row{plan.range, all_.runs.commits()};
    for (const RunPtr& run : write_range(plan)) {
      row.runs.push_back({run->info()});
      report_.bytes_after += run->info().file_bytes;
    }
    row.next_run_id = all_.runs.next_id();
    rows.push_back(std::move(row));
  }
  return rows;
}

std::vector<RunName> DirectoryWriter::bad_runs() const {
  std::vector<RunName> out;
  for (const Plan& plan : plans_) {
    for (const FoundRun& run : all_.runs.parts(plan.range).runs) {
      if (!plan.flush && run.is_bad()) out.push_back(run.name);
    }
  }
  return out;
}

// Labels alone do not prove that runs are of one store, so one may have hidden unrelated records of
// another. Those stay, and the next start sets them aside. A bad run is not deleted either, but its
// key file is needed only until the commit.
ReplacedRuns DirectoryWriter::replaced_runs() const {
  ReplacedRuns out{all_.runs.next_id()};
  for (const Plan& plan : plans_) {
    const RangeParts& parts = all_.runs.parts(plan.range);
    if (plan.flush || !parts.is_as_entered) continue;
    for (const FoundRun& run : parts.runs) {
      out.by_id[run.name.id] = {run.is_bad() ? 0 : run.run->info().checksum,
                                run.key_file_checksum.value_or(0)};
    }
  }
  return out;
}

void DirectoryWriter::remove_replaced() const {
  const ReplacedRuns replaced = replaced_runs();
  std::vector<RunName> names = all_.runs.live().list_all();
  std::erase_if(names, [&](const RunName& name) { return !replaced.by_id.contains(name.id); });
  for (const RunName& name : find_orphans(all_.runs.live(), names, replaced, {}))
    all_.files.remove(name.path());
}

// Bad runs leave before the commit, after which a start would call them stray. If the power fails
// in between, the next start misses them, and its salvage finds them where they are.
void DirectoryWriter::commit_in_place() {
  const DataFiles& files = all_.files;
  const std::vector<ManifestRow> rows = write_runs();
  for (const RunName& name : bad_runs()) {
    const std::string aside = files.set_run_aside(name.path());
    if (files.exists(aside)) report_.set_aside = files.path(aside);
  }
  files.move_staged_runs();
  const auto database = open_writing(files.system(), files.path(DataFiles::kDatabase),
                                     files.settings().vfs, Synchronous::Full);
  if (!database) {
    const ErrorCode code = database.error().code;
    throw SqliteError{code == ErrorCode::Damaged    ? SQLITE_CORRUPT
                      : code == ErrorCode::DiskFull ? SQLITE_FULL
                                                    : SQLITE_IOERR,
                      database.error().message};
  }
  // The change logs no longer tell all that has become of the records.
  database->exec("BEGIN IMMEDIATE; DROP TABLE IF EXISTS changes");
  for (const ManifestRow& row : rows) put_manifest_row(*database, row);
  WriterRows named(*database);
  for (const auto& [name, value] : all_.named) named.put_named(name, value);
  replaced_runs().save(*database);
  database->exec("COMMIT");
  remove_replaced();
}

void DirectoryWriter::write_database(const std::string& name, const AddTables& add) {
  const DataFiles& files = all_.files;
  std::vector<ManifestRow> rows;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    rows.push_back({range, all_.runs.commits(), all_.runs.next_id()});
  }
  for (const ManifestRow& row : write_runs()) rows[row.range] = row;
  files.create(name);
  const Connection copy = create_without_log(files.path(name), files.settings().vfs);
  WriterRows writer(copy);
  copy.exec("BEGIN");
  for (const ManifestRow& row : rows) put_manifest_row(copy, row);
  for (const auto& [key, value] : all_.named) writer.put_named(key, value);
  if (all_.runs.commits() > 0) writer.append_journal(all_.runs.commits(), {});
  replaced_runs().save(copy);
  if (add) add(copy);
  copy.exec("COMMIT");
  report_.bytes_after += loaded_number(copy.number("PRAGMA page_count")) * kPageBytes;
  // So that a start has nothing to write to the file itself.
  copy.exec("PRAGMA journal_mode=WAL");
}

void DirectoryWriter::replace_database(const char* ready, const AddTables& add) {
  const DataFiles& files = all_.files;
  write_database(DataFiles::kNew, add);
  for (const RunName& name : bad_runs()) files.stage_setting_aside(name.path());
  files.rename(DataFiles::kNew, ready);
  files.finish_replacement();
  remove_replaced();
}

void DirectoryWriter::write_folder(const std::string& folder) {
  write_database(DataFiles::staged(DataFiles::kDatabase), {});
  all_.files.sync_folder(DataFiles::kStaged);
  all_.files.rename(DataFiles::kStaged, folder);
}

}  // namespace parley::storage
