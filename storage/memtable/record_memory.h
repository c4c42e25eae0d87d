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
// Of a record that is forgotten the digest stays, if there is room. It goes when the record comes
// back, and a record changes only while it is here. So a digest that is known is never out of date.
//
// A value machine: no I/O, no clock. Loop only.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "storage/memtable/bloom_filter.h"
#include "storage/memtable/digest_cache.h"
#include "storage/memtable/record_index.h"
#include "storage/memtable/survey.h"
#include "storage/store.h"

namespace parley::storage {

class RecordMemory {
 public:
  struct Record {
    Token token = 0;
    Version committed;
    Version staged;                       // none: nothing is on its way
    std::uint64_t settled : 50 = 0;       // the last listing that had begun when the table got it
    std::uint64_t keyspace_byte : 8 = 0;  // the lowest one; it serves walks as `is_hint` does
    bool in_table : 1 = true;             // the committed one is
    bool used : 1 = true;      // asked for since its last commit and its last second chance
    bool queued : 1 = false;   // make_room() will meet it
    bool unread : 1 = false;   // the committed one is only a digest: see stand_in()
    bool is_hint : 1 = false;  // so that a walk passes the other kind without a look at its key
    bool fits : 1 = false;     // the committed one is no larger than that in the table
    const Version& latest() const { return staged ? staged : committed; }
  };
  using Records = RecordIndex<Record>;
  // Valid until the next call that may learn or forget a record, as find() does.
  using Place = Record*;

  // `bytes_most`: of all that it keeps, as far as it need not keep more. 0: only what it must.
  explicit RecordMemory(std::uint64_t bytes_most);

  // nullptr: not known here, so the table is to be asked.
  Place find(const RecordKey& key);
  // What reads are shown, valid as long as a Place; nullptr: as above, or unread. It keeps nothing
  // of keys that nobody ever wrote: their Version has no key.
  const Version* committed(const RecordKey& key);
  void expect(Token token) { records_.expect(token); }  // as Store::expect
  // As Store::known_digest.
  std::uint64_t known_digest(const KeyView& key) {
    return digests_.is_empty() || holds(key) ? 0 : digests_.find(key);
  }
  // For the record with that digest, so that another version can be staged at once. Until that is
  // committed, the record is *unread*: reads find nothing here, and listings take it from the
  // table.
  void stand_in(const RecordKey& key, std::uint64_t digest);
  bool is_unread(const KeyView& key);
  // If nothing was staged after all, the record is only in the table again.
  void forget_unread(const KeyView& key);
  // The table's row is damaged: its digest goes, and an unread record becomes a damaged one.
  void learn_of_damage(const RecordKey& key);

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

  void stage(Place place, Version version) { place->staged = std::move(version); }
  // Their records are about to be committed.
  void prefetch(std::span<const Token> tokens) { records_.prefetch(tokens); }
  // In the order in which they were staged. Gives the digest of the one before.
  std::uint64_t commit(const Version& version);
  // It is undone, with every other one of its record that is on the way.
  void undo(const Version& version);

  // --- the survey ---
  // Before anything is here. Until it is over, the table may have any key.
  void begin_survey(bool keeps_digests);
  // Its pages in their order. Each was read after the one before was taken, or from its snapshot.
  void take_page(const SurveyPage& page);
  Survey& survey() { return survey_; }
  Inventory& inventory() { return inventory_; }
  // Whether any record exists, or may exist as far as the survey has come. At the start only.
  bool may_have_records() const;

  void note(Token token);  // that the table may have it from now on
  template <typename See>
  void for_each(const See& see) const {
    Records::Cursor cursor;
    for (; const Record* record = records_.at(cursor); ++cursor.at) see(record->committed);
  }

  // --- folds ---
  struct Slice {
    std::vector<Version> records;
    std::optional<RecordKey> last;  // that was looked at; nullopt: the end was reached
  };
  // The next records that are newer than the table, in the order of their keys. There may be none
  // in a slice that is not the last.
  Slice to_fold(const std::optional<RecordKey>& after, std::size_t records_most,
                std::size_t bytes_most, bool only_if_fits = false) const;
  // The table has them now.
  void folded(const std::vector<Version>& records);

  // --- reclaim passes (record_reclaim.cpp) ---
  bool needs_reclaim() const;
  void begin_reclaim();
  // One short step. True: memory is done, and the table is to be read from now on.
  bool reclaim_some();
  void take_tokens(std::span<const Token> rows);
  // `is_complete`: it was given the token of every row.
  void end_reclaim(bool is_complete);

  // --- listings ---
  // A listing of the table begins; it ends when what memory knows was laid over it.
  std::uint64_t begin_listing();
  void end_listing(std::uint64_t listing);
  // Calls `see(version)` with the committed records of the keyspace behind `after` and up to
  // the token `last`, in order, until it says false. Some are known to be missing.
  // After `max_others` records of other keyspaces it stops before a token, and gives that token.
  template <typename See>
  std::optional<Token> walk(const RecordKey& after, Token last, const See& see,
                            std::size_t max_others = SIZE_MAX) const {
    auto cursor = records_.behind(after);
    std::size_t others = 0;
    Token passed = after.token;
    for (; const Record* record = records_.at(cursor, last); ++cursor.at) {
      if (record->unread || record->is_hint != is_hint_keyspace(after.keyspace)) continue;
      if (others >= max_others && record->token != passed) return record->token;
      passed = record->token;
      if (record->keyspace_byte != (after.keyspace & 0xffU) ||
          record->committed.key().keyspace != after.keyspace) {
        ++others;
      } else if (!see(record->committed)) {
        break;
      }
    }
    return std::nullopt;
  }

  // Once memory is full, each call forgets some records, until memory is down to its low mark.
  void make_room();

  std::uint64_t bytes_most() const { return bytes_most_; }
  std::uint64_t bytes() const { return bytes_ + digests_.bytes(); }
  std::uint64_t digest_bytes() const { return digests_.bytes(); }
  // Of the Bloom filter and the order of the cache, which bytes() leaves out.
  std::uint64_t uncounted_bytes() const { return filter_.bytes() + queue_.size() * sizeof(Token); }
  std::uint64_t unfolded_bytes() const { return unfolded_bytes_; }
  // Of these, the records that may make the table grow.
  std::uint64_t growing_bytes() const { return growing_bytes_; }
  // By how much the values have become smaller since their sum was at its highest.
  std::uint64_t freed_bytes() const { return freed_bytes_; }
  void reset_freed_bytes() { freed_bytes_ = 0; }
  std::size_t size() const { return records_.size(); }
  // Whether memory is asked for this record, not the table.
  bool holds(const KeyView& key) { return records_.find(key) != nullptr; }

 private:
  enum class Source : std::uint8_t { Table, Journal, Digest };
  struct Reclaim {
    void note(Token token) {
      if (is_reserved && !filter.may_hold(token)) filter.add(token);
    }
    BloomFilter filter;
    std::uint64_t keys = 0;  // that the filter is made for
    bool is_reserved = false;
    bool refills_queue = false;
    std::deque<Token> old_queue;     // to free it at once would take long
    std::optional<RecordKey> after;  // in memory
  };

  static std::uint64_t bytes_of(const Record& record);
  Place add(const RecordKey& key, Found found, Source source);
  void set_in_table(Place place, bool in_table);
  bool table_may_have(Token token) const { return !survey_.is_over() || filter_.may_hold(token); }
  void take_stock(const KeyView& key, std::uint64_t digest);
  void take_row(const KeyView& key, std::uint64_t digest);
  // Before and after each change of what is committed, or of where it is.
  void take_out(Place place);
  void put_in(Place place);
  void forget(Place place);
  void keep_only_digest(Place place);
  // A listing that is under way may have seen it older.
  bool is_listed(const Record& record) const;
  std::uint64_t low_mark() const;
  std::uint64_t min_erased() const;

  const std::uint64_t bytes_most_;
  Records records_;
  DigestCache digests_;
  BloomFilter filter_;                // every key that is in the table, or may come there
  std::uint64_t bytes_ = 0;           // of what is committed
  std::uint64_t unfolded_bytes_ = 0;  // of that, what the table has not
  std::uint64_t growing_bytes_ = 0;
  std::uint64_t freed_bytes_ = 0;
  // The token of each record that may be forgotten, the next one first. Some of these records have
  // changed or gone since. Records with one token take each other's places.
  std::deque<Token> queue_;
  bool is_making_room_ = false;
  std::uint64_t listings_ = 0;
  std::set<std::uint64_t> listing_;  // under way

  std::optional<Reclaim> reclaim_;
  std::uint64_t erased_ = 0;  // from the table, since the last reclaim pass began

  Inventory inventory_;
  Survey survey_;
  std::uint64_t survey_listing_ = 0;  // each page is a listing
  bool survey_keeps_digests_ = false;
  bool survey_counted_ = false;  // any row
};

}  // namespace parley::storage
