#include "storage/sqlite/sqlite_scan.h"

#include <algorithm>
#include <set>

#include "storage/journal_entry.h"
#include "storage/table/migration.h"

namespace parley::storage {
namespace {

// If it is the key of a damaged entry that has rotted, the record's older value would pass for its
// newest. But the token and the key's length have a check of their own, and tell which record it
// is.
void restore_key(JournalEntry& entry, const Connection& connection, const RecordMemory& memory) {
  RecordKey& key = entry.key;
  std::set<Bytes> known;
  const auto see = [&](ByteView other) {
    if (other.size() == key.key.size()) known.emplace(other);
    return true;
  };
  memory.walk({key.keyspace, key.token, {}}, key.token,
              [&](const Version& version) { return see(version.key().key); });
  TableCursor rows(connection, TableCursor::Columns::Keys);
  for (bool more = rows.seek_after({key.keyspace, key.token, {}});
       more && rows.key().keyspace == key.keyspace && rows.key().token == key.token;
       more = rows.next()) {
    see(rows.key().key);
  }
  if (known.size() != 1) return;
  key.key = *known.begin();
  entry.verify();
}

void scan_journal(const Connection& connection, RecordMemory& memory, StoredState& state) {
  TableLookup table(connection);
  Statement rows(connection, "SELECT number, entries FROM journal ORDER BY number");
  std::map<RecordKey, std::uint64_t> damaged;  // with their digests
  while (rows.step()) {
    state.commits = loaded_number(rows.number(0));
    ByteView entries = rows.blob(1);
    state.journal_bytes += entries.size();
    while (!entries.empty()) {
      auto entry = take_entry(entries);
      if (!entry) {
        state.damaged = "row " + std::to_string(state.commits) + " of the journal";
        return;
      }
      if (state.marks.covers(entry->key.token, state.commits)) continue;
      if (entry->found.condition == Condition::Damaged) restore_key(*entry, connection, memory);
      damaged.erase(entry->key);
      if (entry->found.condition == Condition::Damaged) damaged[entry->key] = entry->digest;
      memory.replay(entry->key, std::move(entry->found));
    }
  }
  // If rows were taken away by hand, new ones must not count as folded.
  state.commits = std::max(state.commits, std::ranges::max(state.marks.commits));
  for (const auto& [key, digest] : damaged) {
    if (table.get(key).found.digest == digest) memory.forget_replayed(key);
  }
}

// Gives the last key that it has read, if that was not the table's last.
std::optional<RecordKey> scan_records(const Connection& connection, RecordMemory& memory,
                                      const TableWalk::Pages& pages, Instant deadline) {
  TableWalk walk(connection, std::nullopt, pages);
  for (;;) {
    const SurveyPage page = walk.next_page();
    memory.take_page(page);
    if (page.is_last) return std::nullopt;
    // No other connection could go on in this one's snapshot.
    if (!page.keeps_snapshot && pages.now() >= deadline) return page.back().copy();
  }
}

void scan_hints(const Connection& connection, RecordMemory& memory, StoredState& state) {
  const auto count = [&](const KeyView& key, const HintShare& share) {
    const auto hint = hint_key_of(key);
    if (!hint) return;
    state.hints.change(hint->target, std::nullopt, share);
    memory.inventory().with_hints.insert(hint->record.keyspace);
  };
  const auto count_row = [&](const KeyView& key, const HintShare& share) {
    memory.note(key.token);
    if (!memory.holds(key)) count(key, share);
  };
  OldHints(connection).for_each(count_row);
  TableCursor rows(connection, TableCursor::Columns::All);
  int others = 0;
  for (bool more = rows.seek_after({kFirstHintKeyspace, 0, {}}); more; more = rows.next()) {
    others = is_hint_keyspace(rows.key().keyspace) ? 0 : others + 1;
    if (others == 2) break;
    if (others == 1) continue;  // its keyspace may have rotted
    const Found head = rows.load(Detail::Summary).found;
    count_row(rows.key(), hint_share_of(head.value, rows.value_bytes(), state.opened));
  }
  memory.for_each([&](const Version& one) {
    if (one.condition() == Condition::Missing) return;
    count(one.key(), hint_share_of(one.value(), one.value().size(), state.opened));
  });
}

void scan_named(const Connection& connection, StoredState& state) {
  Statement rows(connection, "SELECT name, digest, value FROM named");
  while (rows.step()) {
    const Bytes name(rows.blob(0));
    StoredRow row = load_row(rows, 1, 2, name);
    if (name == kMigrationName) {  // if it is damaged, the migration begins again
      state.is_migrating = true;
      continue;
    }
    if (name == FoldMarks::kName) {
      state.marks = FoldMarks::decode(row.found.value);  // none if it is damaged
      state.marks_damaged = row.found.condition != Condition::Sound;
      continue;
    }
    if (row.found.condition != Condition::Sound) state.damaged = "the named value \"" + name + "\"";
    state.named[name] = std::move(row.found.value);
  }
}

}  // namespace

StoredState scan(const Connection& connection, RecordMemory& memory, const TableWalk::Pages& pages,
                 Instant deadline, WallTime opened) {
  StoredState state;
  state.opened = opened;
  // A table that fits into memory is read once, and then stays there: it needs no digests.
  const std::uint64_t bytes = loaded_number(connection.number("PRAGMA page_count")) * kPageBytes;
  memory.begin_survey(bytes > memory.bytes_most());
  scan_named(connection, state);
  scan_journal(connection, memory, state);
  state.surveyed_to = scan_records(connection, memory, pages, deadline);
  scan_hints(connection, memory, state);
  return state;
}

}  // namespace parley::storage
