// What the store knows of its records without asking the disk: every record that changed since the
// table got it last, and those that were read or written lately.
//
// A record is in up to three states at once. The newest *staged* one was decided upon and is on its
// way to the journal: the next decision builds on it, and nobody else sees it. The *committed* one
// is durable, and is what reads show. The one in the *table* may be older, until a fold has written
// the committed one there. A record that is not here is in the table as it is, or nowhere.
//
// So nothing may be forgotten that is staged, or newer than the table; nor what a listing of the
// table that is under way may have seen older than it is now. All else is a cache.
//
// A value machine: no I/O, no clock. Loop only.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "storage/bloom_filter.h"
#include "storage/record_index.h"
#include "storage/store.h"

namespace parley::storage {

using Version = std::shared_ptr<const Found>;

// One record for the table, as a fold writes it.
struct FoldedRecord {
  RecordKey key;
  Version version;
};

class RecordMemory {
 public:
  struct State {
    Version committed;
    Version staged;                // nullptr: none
    std::uint32_t on_the_way = 0;  // versions that are staged, neither committed nor undone
    bool in_table = true;          // the committed one is
    bool used = true;              // since make_room() met it
    std::uint64_t settled = 0;     // the last listing that had begun when the table got it
    std::list<const RecordKey*>::iterator cached;  // if it is in the table
    const Version& latest() const { return staged ? staged : committed; }
  };
  using Records = RecordIndex<State>;
  // Stays valid until the record is forgotten, which it is not while something is on the way.
  using Place = Records::Record*;

  // `bytes_most`: of all that it keeps, as far as it need not keep more. 0: only what it must.
  explicit RecordMemory(std::uint64_t bytes_most);

  // nullptr: not known here, so the table is to be asked.
  Place find(const RecordKey& key);
  // What reads are shown; nullptr as above. It keeps nothing of keys that nobody ever wrote.
  Version committed(const RecordKey& key);
  // The table has this key. Told of all that the journal does not have when the store opens.
  void note_in_table(const RecordKey& key) { filter_.add(key.token); }
  // As the table has it. What is known already stays.
  Place learn(const RecordKey& key, Found found);
  // As the journal has it when the store opens.
  void replay(const RecordKey& key, Found found);
  // What the journal had of it is of no use, and the table has the same.
  void forget_replayed(const RecordKey& key);
  // The table's row was wrong, and is mended by now: what was learnt of it is worth nothing.
  void forget_damage(const RecordKey& key);
  // The table's row is damaged, and the record here is what was in it.
  void table_lost(Place place) { set_in_table(place, false); }

  void stage(Place place, Version version);
  // In the order in which they were staged.
  void commit(Place place, const Version& version);
  // Every version on the way is undone.
  void undo(Place place);

  // --- folds ---
  struct Slice {
    std::vector<FoldedRecord> records;
    std::optional<RecordKey> last;  // that was looked at; nullopt: the end was reached
  };
  // The next records that are newer than the table, in the order of their keys. There may be none
  // in a slice that is not the last.
  Slice to_fold(const std::optional<RecordKey>& after, std::size_t records_most,
                std::size_t bytes_most) const;
  // The table has them now.
  void folded(const std::vector<FoldedRecord>& records);

  // --- listings ---
  // A listing of the table begins; it ends when what memory knows was laid over it.
  std::uint64_t begin_listing();
  void end_listing(std::uint64_t listing);
  // Calls `see(key, found)` with the committed records of the keyspace behind `after` and up to
  // the token `last`, in order, until it says false. Some are known to be missing.
  template <typename See>
  void walk(const RecordKey& after, Token last, const See& see) const {
    auto cursor = records_.behind(after);
    for (; const Place place = records_.at(cursor, last); ++cursor.at) {
      if (place->key.keyspace != after.keyspace) continue;
      if (!see(place->key, *place->state.committed)) return;
    }
  }

  template <typename See>
  void walk_all(const See& see) const {
    Records::Cursor cursor;
    for (; const Place place = records_.at(cursor); ++cursor.at) {
      see(place->key, *place->state.committed);
    }
  }

  // Forgets some of what it need not keep if there is too much of it.
  void make_room();

  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t unfolded_bytes() const { return unfolded_bytes_; }
  std::size_t size() const { return records_.size(); }
  // Whether memory is asked for this record, not the table.
  bool holds(const RecordKey& key) const { return records_.find(key) != nullptr; }

 private:
  static std::uint64_t bytes_of(const Records::Record& record);
  Place add(const RecordKey& key, Found found, bool in_table);
  void set_in_table(Place place, bool in_table);
  void note(const RecordKey& key);  // that the table may have it from now on
  // Before and after each change of what is committed, or of where it is.
  void take_out(Place place);
  void put_in(Place place);
  void forget(Place place);
  // A listing that is under way may have seen it older.
  bool is_listed(const State& state) const;

  const std::uint64_t bytes_most_;
  Records records_;
  BloomFilter filter_;                  // every key that is or was in the table, or may come there
  std::uint64_t bytes_ = 0;             // of what is committed
  std::uint64_t unfolded_bytes_ = 0;    // of that, what the table has not
  std::list<const RecordKey*> cached_;  // what it has, too; the first is the next to be forgotten
  std::uint64_t listings_ = 0;
  std::set<std::uint64_t> listing_;  // under way
};

}  // namespace parley::storage
