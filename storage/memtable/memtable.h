// The memtable: what the store knows of its records without asking the disk. That is every record
// that has changed since the last flush of its range, and a cache of those that were used lately.
//
// A record is in up to three states at once. The newest *staged* one was decided upon and is on its
// way to the journal: the next decision builds on it, and nobody else sees it. The *committed* one
// is durable, and is what reads show. The one in the *runs* may be older, until a flush has written
// the committed one there. A record that is not here is in the runs as it is, or nowhere.
//
// A flush ends here in the same call as the manifest gets its run. So the unflushed records and the
// snapshot of their range fit together whenever both are taken at once.
//
// An evicted record leaves its digest behind, if there is room. That goes when the record comes
// back, and a record changes only while it is here. So a digest that is known is never out of date.
//
// A value machine: no I/O, no clock. Loop only.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "storage/hints/hint_record.h"
#include "storage/memtable/digest_cache.h"
#include "storage/memtable/record_index.h"
#include "storage/memtable/sum_cache.h"
#include "storage/memtable/unflushed_range.h"
#include "storage/run/range.h"
#include "storage/store.h"

namespace parley::storage {

class Memtable {
 public:
  struct Record {
    Token token = 0;
    Version committed;
    Version staged;                       // none: nothing is on its way
    std::uint64_t position : 52 = 0;      // in its UnflushedRange; 0: it came from the runs
    std::uint64_t keyspace_byte : 8 = 0;  // the lowest one; it serves walks as `is_hint` does
    bool used : 1 = true;      // asked for since its last commit and its last second chance
    bool unread : 1 = false;   // the committed one is only a digest: see stand_in()
    bool is_hint : 1 = false;  // so that a walk passes the other kind without a look at its key
    bool is_only_copy : 1 = false;  // that in the runs has rotted, so it is not evicted
    const Version& latest() const { return staged ? staged : committed; }
  };
  // Valid until the next call that may add or evict a record.
  using Place = Record*;

  // `max_bytes`: of all that it keeps, as far as it need not keep more. 0: only what it must.
  explicit Memtable(std::uint64_t max_bytes);

  // nullptr: the runs are to be asked. It counts as a use, which peek() does not.
  Place find(const KeyView& key);
  Place peek(const KeyView& key) { return records_.find(key); }
  void expect(Token token) { records_.expect(token); }  // as Store::expect
  // Adds a record as the runs have it. What is known already stays.
  Place learn(Version version);
  // Adds a record as the journal has it when the store opens, in the order of the commits.
  void replay(const Version& version, Stored replaced, std::uint64_t commit);

  // --- digests ---
  // As Store::known_digest.
  std::uint64_t known_digest(const KeyView& key);
  // Of a record that is not here, as the runs have it now.
  void learn_digest(const KeyView& key, Stored stored);
  // Adds a record by its known digest alone, so that a value of `value_bytes` can be staged at
  // once. Until that is committed, the record is *unread*, and reads have to ask the runs.
  void stand_in(const KeyView& key, std::uint64_t digest, std::size_t value_bytes);
  // If nothing was staged after all, the record is only in the runs again.
  void evict_unread(const KeyView& key);

  // --- changes ---
  void stage(Place place, Version version) { place->staged = std::move(version); }
  // Their records are about to be committed.
  void prefetch(std::span<const Token> tokens) { records_.prefetch(tokens); }
  // In the order in which they were staged. `commit` is the number of its row in the journal.
  void commit(const Version& version, std::uint64_t commit);
  // It is undone, with every other one of its record that is on the way.
  void undo(const Version& version);
  // One listener is told of each commit, with the record's position before and after it.
  using Listener = std::function<void(const Version&, std::uint64_t before, std::uint64_t after)>;
  void on_change(Listener listener) { listener_ = std::move(listener); }

  // --- flushes, as in UnflushedRange ---
  const UnflushedRange& range(RangeNumber range) const { return ranges_[range]; }
  bool is_unflushed(const Record& record) const {
    return ranges_[range_of(record.token)].holds(record.position);
  }
  std::shared_ptr<const UnflushedRecords> begin_flush(RangeNumber range);
  void abort_flush(RangeNumber range);
  void end_flush(RangeNumber range);
  // Lets go of some records that were flushed, and evicts the erased ones. True: there are more.
  bool release_flushed();

  // --- walks ---
  // Calls `see(version, in_runs)` with the committed records of the keyspace behind `after` and up
  // to the token `last`, in order, until it says false. Some are known to be missing. `in_runs` is
  // what the range's snapshot holds instead of an unflushed record, and nullopt for a cached one.
  // After `max_others` records of other keyspaces it stops before a token, and gives that token.
  template <typename See>
  std::optional<Token> walk(const KeyView& after, Token last, const See& see,
                            std::size_t max_others = SIZE_MAX) const {
    auto cursor = records_.behind(after);
    std::size_t others = 0;
    Token passed = after.token;
    while (const Record* record = records_.at(cursor, last)) {
      const bool is_same_token = std::exchange(passed, record->token) == record->token;
      if (others >= max_others && !is_same_token) return record->token;
      ++cursor.at;
      if (is_in(*record, after.keyspace)) {
        if (record->unread) continue;
        const UnflushedRange& range = ranges_[range_of(record->token)];
        if (!see(record->committed, range.in_runs(record->position))) break;
        continue;
      }
      ++others;
      if (!is_same_token) continue;
      // Another keyspace may have very many keys with this token.
      const KeyspaceNumber other = record->committed.key().keyspace;
      cursor = records_.behind({std::max(after.keyspace, other + 1), record->token, {}});
    }
    return std::nullopt;
  }

  // Calls `see(version)` in the same way for an interval in one token, in descending order and
  // without its `last`.
  template <typename See>
  void walk_backward(const KeyInterval& interval, const See& see) const {
    const KeyView after = interval.after;
    const KeyView end = interval.last && interval.last->token == after.token
                            ? KeyView(*interval.last)
                            : KeyView(after.keyspace + 1, after.token, {});
    for (auto cursor = records_.behind(end); const Record* record = records_.step_back(cursor);) {
      const KeyView key = record->committed.key();
      if (record->token != after.token || key <= after) return;
      if (!record->unread && key != end && !see(record->committed)) return;
    }
  }
  // Walks fill it, and the memtable keeps it up to date.
  SumCache& sum_cache() const { return sums_; }

  // Once memory is full, each call evicts some records, until memory is down to its low mark.
  void make_room();

  std::uint64_t max_bytes() const { return max_bytes_; }
  std::uint64_t bytes() const { return cached_bytes_ + unflushed_bytes_ + digests_.bytes(); }
  std::uint64_t digest_bytes() const { return digests_.bytes(); }
  std::uint64_t unflushed_bytes() const { return unflushed_bytes_; }
  std::size_t size() const { return records_.size(); }

 private:
  using Records = RecordIndex<Record>;

  static bool is_in(const Record& record, KeyspaceNumber keyspace) {
    return record.is_hint == is_hint_keyspace(keyspace) &&
           record.keyspace_byte == (keyspace & 0xffU) &&
           record.committed.key().keyspace == keyspace;
  }
  void change(Place place, const Version& version, Stored replaced, std::uint64_t commit);
  void evict(Place place);
  std::uint64_t low_mark() const;

  const std::uint64_t max_bytes_;
  Records records_;
  DigestCache digests_;
  mutable SumCache sums_;
  Listener listener_;
  std::array<UnflushedRange, kRanges> ranges_;
  std::vector<std::shared_ptr<UnflushedRecords>> flushed_;  // that are yet to be released
  std::uint64_t cached_bytes_ = 0, unflushed_bytes_ = 0;
  Records::Cursor hand_;  // of the eviction
  bool is_making_room_ = false;
};

}  // namespace parley::storage
