#include "storage/flush/journal_replay.h"

#include <set>
#include <tuple>
#include <utility>

#include "storage/journal_entry.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

class JournalReplay {
 public:
  JournalReplay(Memtable& memtable, RottenEntries& rotten) : memtable_(memtable), rotten_(rotten) {}

  void take(JournalEntry entry, const RangeState& range, std::uint64_t commit) {
    if (entry.found.condition == Condition::Damaged) {
      mend(entry, range);
      // The rotten bytes may be the key of another row of the partition.
      if (!entry.may_have_key(entry.key.key)) {
        lost_.insert(fingerprint_of(entry));
        return;
      }
    }
    if (with_lost_keys_.contains(entry.key.token)) {
      lost_.erase(fingerprint_of(entry));
      const RunLookup stored = get_newest(range.runs, entry.key);
      entry.replaced = {stored.digest, stored.value_bytes};
    }
    if (entry.found.condition == Condition::Damaged && !entry.is_damage_mark) {
      rotten_[entry.key] = commit;
    } else {
      rotten_.erase(entry.key);
    }
    memtable_.replay(Version(entry.key, std::move(entry.found)), entry.replaced, commit);
  }
  // An entry's key could not be restored, and no later entry has replaced it.
  bool has_lost_a_write() const { return !lost_.empty(); }

 private:
  using Fingerprint = std::tuple<KeyspaceNumber, Token, std::size_t, std::uint32_t>;
  static Fingerprint fingerprint_of(const JournalEntry& entry) {
    return {entry.key.keyspace, entry.key.token, entry.key.key.size(), entry.key_check};
  }

  // Among a million rows, 32 bits of a check may fit the wrong one. So a digest has to fit too,
  // unless the row has none.
  static bool is_of_row(const JournalEntry& entry, ByteView key, std::uint64_t digest) {
    return entry.may_have_key(key) && (digest == 0 || digest == entry.replaced.digest ||
                                       record_digest(key, entry.value) == entry.digest);
  }

  void mend(JournalEntry& entry, const RangeState& range) {
    if (!entry.may_have_key(entry.key.key)) restore_key(entry, range);
    if (entry.found.condition != Condition::Damaged || entry.digest == 0) return;
    RunLookup stored = get_newest(range.runs, entry.key);
    if (stored.found.digest == entry.digest) entry.found = std::move(stored.found);
  }

  // If the key has rotted, the record's older value would pass for its newest. But the head of the
  // entry tells which of the keys with its token it is.
  void restore_key(JournalEntry& entry, const RangeState& range) {
    const Token token = entry.key.token;
    const auto interval = KeyInterval::of_tokens(entry.key.keyspace, token, token);
    std::set<Bytes> fitting;
    const auto see = [&](ByteView key, std::uint64_t digest) {
      if (is_of_row(entry, key, digest)) fitting.emplace(key);
      return fitting.size() < 2;
    };
    memtable_.walk(interval.after, token, [&](const Version& version, const auto&) {
      return see(version.key().key, version.digest());
    });
    const SourcePtr stored = merge_runs(range.runs, interval);
    for (const RunEntry* one = stored->next(); one && see(one->key.key, one->digest);)
      one = stored->next();
    if (fitting.size() != 1) {
      with_lost_keys_.insert(token);
      return;
    }
    entry.key.key = *fitting.begin();
    entry.verify();
  }

  Memtable& memtable_;
  RottenEntries& rotten_;
  std::set<Token> with_lost_keys_;  // there an entry may name a replaced version that is lost
  std::set<Fingerprint> lost_;
};

}  // namespace

JournalLength replay_journal(const Connection& connection, std::span<const RangeSnapshot> ranges,
                             Memtable& memtable, RottenEntries& rotten) {
  JournalLength length;
  JournalReplay replay(memtable, rotten);
  Statement rows(connection, "SELECT number, entries FROM journal ORDER BY number");
  while (rows.step()) {
    const std::uint64_t commit = loaded_number(rows.number(0));
    const auto fail = [commit](const char* what) {
      return SqliteError{SQLITE_CORRUPT,
                         "row " + std::to_string(commit) + " of the journal " + what};
    };
    if (commit <= length.last_commit() || commit > kMaxSequenceNumber)
      throw fail("is out of order");
    ByteView entries = rows.blob(1);
    length.add(commit, entries.size());
    while (!entries.empty()) {
      auto entry = take_entry(entries);
      if (!entry) throw fail("fails its checksum");
      const RangeState& range = *ranges[range_of(entry->key.token)];
      if (commit > range.flush_mark) replay.take(std::move(*entry), range, commit);
    }
  }
  if (replay.has_lost_a_write())
    throw SqliteError{SQLITE_CORRUPT, "a key in the journal fails its checksum"};
  // If rows were taken away by hand, new ones must not count as flushed.
  for (const RangeSnapshot& range : ranges) {
    if (range->flush_mark > length.last_commit()) length.add(range->flush_mark, 0);
  }
  return length;
}

}  // namespace parley::storage
