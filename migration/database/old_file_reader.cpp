#include "migration/database/old_file_reader.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "migration/database/fold_marks.h"
#include "migration/database/old_journal.h"
#include "storage/hints/hint_record.h"
#include "storage/run/run_remains.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {
namespace {

bool may_be_of_any_journal(const storage::BtreePage& page) {
  return std::ranges::any_of(page.cells, [](const storage::Cell& cell) {
    const storage::RawRow row(cell.local);
    if (row.types != "nb") return false;
    const ByteView bytes = row.columns[1].bytes;
    return bytes.empty() || storage::starts_with_entry(bytes) || starts_with_old_entry(bytes);
  });
}

}  // namespace

OldFileReader::OldFileReader(const storage::DataFiles& files, storage::PageFile& pages)
    : FileReader(pages, Unread{}), pages_(pages) {
  const Bytes first = pages.read(1);
  const std::int64_t format = storage::format_in(first);
  map_tables(format);
  read_manifest_rows();
  // The schema alone cannot tell whether the old table was dropped or is lost.
  const bool knows_of_table =
      storage::RawSchema(first).root_of("records") != 0 || old_pages_->has_lost_records();
  if (needs_old_rows() && !knows_of_table) map_tables(0);
  if (!is_journal_in_order_) ++bad_rows_;
  read_marks(format);
  read_both_journals(files);
  has_old_contents_ |= storage::is_old_file(first);
  for (storage::RangeNumber range = 0; range < storage::kRanges; ++range)
    has_old_contents_ |= has_base(range);
}

void OldFileReader::map_tables(std::int64_t format) {
  std::vector<storage::TableShape> shapes = present_tables();
  const auto is_required_since = [format](std::int64_t since) {
    return format == 0 || format >= since;
  };
  shapes[kManifest].is_required = is_required_since(4);
  shapes[kJournal].is_required = is_required_since(2);
  shapes[kJournal].may_own = may_be_of_any_journal;
  // A number that has rotted could make its commit pass for one that is flushed.
  shapes[kJournal].see = [this](const storage::TablePage& page, auto cells) {
    if (page.is_orphan) return;
    for (const storage::Cell& cell : cells)
      is_journal_in_order_ &= std::exchange(last_number_, cell.rowid) < cell.rowid;
  };
  last_number_ = INT64_MIN;
  const bool may_be_dropped = format >= 4 && storage::RawSchema(pages_.read(1)).is_whole();
  old_pages_.emplace(shapes, format, may_be_dropped);
  old_pages_->attach(map_.emplace(pages_, std::move(shapes), format > 0));
}

// A file without a manifest gets the rows that say the same.
void OldFileReader::read_marks(std::int64_t format) {
  constexpr std::array<ByteView, 2> kOldNames = {FoldMarks::kName, kMigrationName};
  read_named(kOldNames);
  flush_marks_ = FoldMarks::decode(named_[FoldMarks::kName]).commits;
  for (const ByteView name : kOldNames) named_.erase(Bytes(name));
  for (storage::RangeNumber range = 0; range < storage::kRanges; ++range) {
    if (rows_[range] || format == 0) continue;
    if (format >= 4) {
      ++bad_rows_;
    } else {
      rows_[range] = {range, flush_marks_[range], 1, storage::OldRows::Needed};
    }
  }
}

// Only a first reading tells which keys there are, so it takes a second one to restore any.
void OldFileReader::read_both_journals(const storage::DataFiles& files) {
  bool has_doubtful_keys = false;
  std::unique_ptr<Commits> known;
  const auto take = [&](ByteView& in) {
    auto entry = storage::take_entry(in);
    const bool is_old = !entry;
    if (is_old) entry = take_old_entry(in);
    if (!entry) return entry;
    has_old_contents_ |= is_old;
    const bool is_doubtful = entry->found.condition == storage::Condition::Damaged &&
                             (is_old || !entry->may_have_key(entry->key.key));
    has_doubtful_keys |= is_doubtful;
    if (is_doubtful && known) restore_key(files, *known, is_old, *entry);
    return entry;
  };
  read_journal(take);
  if (!has_doubtful_keys) return;
  known = std::make_unique<Commits>(std::exchange(commits_, {}));
  read_journal(take);
}

void OldFileReader::find_keys(const storage::DataFiles& files, const Commits& known,
                              const storage::KeyView& like,
                              const std::function<void(ByteView)>& see) {
  const storage::RangeNumber range = storage::range_of(like.token);
  const auto interval = storage::KeyInterval::of_tokens(like.keyspace, like.token, like.token);
  const storage::KeyView first = interval.after, end = storage::end_of(interval);
  const Journal& entries = known.entries[range];
  for (auto at = entries.upper_bound(interval.after); at != entries.end(); ++at) {
    if (storage::KeyView(at->first) >= end) break;
    see(at->first.key);
  }
  const auto search = [&](const storage::SourcePtr& source) {
    for (const auto* one = source->next(); one != nullptr && one->key < end; one = source->next()) {
      if (one->key > first) see(one->key.key);
    }
  };
  if (has_base(range)) search(old_pages_->cursor(range, storage::is_hint_keyspace(like.keyspace)));
  if (!row(range)) return;
  storage::RunFiles runs(files.settings(), files.directory(), 1_MiB);
  for (const auto& entered : row(range)->runs) {
    storage::reads_without_damage(
        [&] { search(storage::run_cursor(storage::Run::open(runs, entered.info), interval)); });
  }
}

// If a key has rotted, the record's older value would pass for its newest. But the head of the
// entry tells which of the keys with its token it is. The digest proves that. A check of 32 bits
// counts only if the entry has replaced something, so that the right key is sure to be among them.
void OldFileReader::restore_key(const storage::DataFiles& files, const Commits& known, bool is_old,
                                storage::JournalEntry& entry) {
  std::set<Bytes> proven, fitting;
  find_keys(files, known, entry.key, [&](ByteView key) {
    if (key.size() != entry.key.key.size()) return;
    if (storage::record_digest(key, entry.value) == entry.digest) proven.emplace(key);
    if (is_old || (entry.replaced.digest != 0 && entry.may_have_key(key))) fitting.emplace(key);
  });
  const std::set<Bytes>& best = proven.empty() ? fitting : proven;
  if (best.size() != 1) return;
  entry.key.key = *best.begin();
  entry.key_check = storage::journal_check(entry.key.key);
  entry.verify();
}

bool OldFileReader::has_base(storage::RangeNumber range) const {
  const auto& its = row(range);
  return its ? its->old_rows == storage::OldRows::Needed : old_pages_->has_rows(range);
}

storage::SourcePtr OldFileReader::base(storage::RangeNumber range, bool hints, bool records) {
  std::vector<storage::SourcePtr> sources;
  if (records) sources.push_back(old_pages_->cursor(range, false));
  if (hints) sources.push_back(old_pages_->cursor(range, true));
  return storage::merge_sources(std::move(sources));
}

// Free pages still hold the rows that they had.
bool OldFileReader::may_uncover_any_record() const {
  return FileReader::may_uncover_any_record() ||
         (map_->has_lost_free_list() && old_pages_->has_lost_records());
}

}  // namespace parley::migration
