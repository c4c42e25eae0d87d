#include "storage/sqlite_scan.h"

#include <algorithm>
#include <vector>

#include "storage/journal_entry.h"
#include "storage/sqlite_rows.h"
#include "storage/sqlite_table_walk.h"

namespace parley::storage {
namespace {

void scan_journal(const Connection& connection, RecordMemory& memory, StoredState& state) {
  Statement get(connection, kGetRecord);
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
      damaged.erase(entry->key);
      if (entry->found.condition == Condition::Damaged) damaged[entry->key] = entry->digest;
      memory.replay(entry->key, std::move(entry->found));
    }
  }
  // If rows were taken away by hand, new ones must not count as folded.
  state.commits = std::max(state.commits, std::ranges::max(state.marks.commits));
  for (const auto& [key, digest] : damaged) {
    if (get_record(get, key).found.digest == digest) memory.forget_replayed(key);
  }
}

// Tells whether a token is among some, and is quick for one that lies close to the last.
class SortedTokens {
 public:
  void add(Token token) { tokens_.push_back(token); }  // in order
  bool has(Token token) {
    if ((at_ > 0 && tokens_[at_ - 1] >= token) || (at_ < tokens_.size() && tokens_[at_] < token)) {
      at_ = static_cast<std::size_t>(std::ranges::lower_bound(tokens_, token) - tokens_.begin());
    }
    return at_ < tokens_.size() && tokens_[at_] == token;
  }

 private:
  std::vector<Token> tokens_;
  std::size_t at_ = 0;  // the first that is not less than the last one asked for
};

// The journal is newer than the table.
void scan_records(const Connection& connection, const Connection* second, RecordMemory& memory,
                  StoredState& state) {
  std::pair<KeyspaceNumber, Slot> summed;  // last, as most likely the next is
  std::uint64_t* sum = nullptr;
  const auto count = [&](const KeyView& key, std::uint64_t digest) {
    const std::pair slot(key.keyspace, slot_of(key.token));
    if (sum == nullptr || slot != summed) sum = &state.slot_sums[slot.first][slot.second];
    summed = slot;
    *sum += slot_term(key.token, key.key, digest);
    ++state.records;
  };
  SortedTokens in_journal;
  memory.walk_all([&](const Version& version) {
    in_journal.add(version.key().token);
    if (version.condition() != Condition::Missing) count(version.key(), version.digest());
  });
  // A table that fits into memory is read once, and then stays there.
  const bool is_large =
      loaded_number(connection.number("PRAGMA page_count")) * kPageBytes > memory.bytes_most();
  walk_table(connection, second, [&](const KeyView& key, std::uint64_t digest) {
    if (in_journal.has(key.token) && memory.holds(key)) return;
    count(key, digest);
    if (is_large) memory.note_digest(key, digest);
    memory.note_in_table(key.token);
  });
}

void scan_hints(const Connection& connection, StoredState& state) {
  Statement rows(connection, "SELECT target, created, sole, length(value) FROM hints");
  while (rows.step()) {
    const NodeId target = NodeId::from_bytes(rows.blob(0)).value_or(NodeId{});
    state.hints.change(
        target, std::nullopt,
        HintShare{loaded_number(rows.number(3)), {rows.number(1)}, rows.number(2) != 0});
  }
}

void scan_named(const Connection& connection, StoredState& state) {
  Statement rows(connection, "SELECT name, digest, value FROM named");
  while (rows.step()) {
    const Bytes name(rows.blob(0));
    StoredRow row = load_row(rows, 1, 2, name);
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

StoredState scan(const Connection& connection, const Connection* second, RecordMemory& memory) {
  StoredState state;
  scan_named(connection, state);
  scan_journal(connection, memory, state);
  scan_records(connection, second, memory, state);
  scan_hints(connection, state);
  return state;
}

}  // namespace parley::storage
