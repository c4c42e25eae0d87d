// The survey: one pass over the key and the digest of every row of the table, after each start. It
// gives the sums of the slots as they were when the store opened, although records change
// meanwhile.
//
// A key is *ahead* until the survey has passed it. While it is ahead, its share of the sum goes
// with the record. The share is added when the record enters memory, and taken away when it leaves.
// A row counts only if memory does not have its record. Records change only in memory, so all but
// the first of these terms cancel out against what observers were told.
//
// A row that is marked as damaged is the one thing that changes outside memory: see marked(). If a
// page overtakes the news of that, the slot's sum matches no replica's until repair recounts it.
//
// A value machine: no I/O, no clock. Loop only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "storage/hints/hint_record.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

// The next rows of the table.
class SurveyPage {
 public:
  void add(const KeyView& key, std::uint64_t digest) {
    keys_.append(key.key);
    rows_.push_back({key.keyspace, static_cast<std::uint32_t>(key.key.size()), key.token, digest});
  }
  std::size_t size() const { return rows_.size(); }
  std::size_t key_bytes() const { return keys_.size(); }
  // Valid until the next add().
  KeyView back() const {
    const Row& row = rows_.back();
    return {row.keyspace, row.token, ByteView(keys_).substr(keys_.size() - row.key_bytes)};
  }
  // Calls `see(key, digest)`.
  template <typename See>
  void for_each(const See& see) const {
    ByteView keys = keys_;
    for (const Row& row : rows_) {
      see(KeyView(row.keyspace, row.token, keys.substr(0, row.key_bytes)), row.digest);
      keys.remove_prefix(row.key_bytes);
    }
  }

  bool is_last = false;         // otherwise the next page begins behind back()
  bool keeps_snapshot = false;  // the next page shows the table as old as this one does

 private:
  struct Row {
    KeyspaceNumber keyspace;
    std::uint32_t key_bytes;
    Token token;
    std::uint64_t digest;
  };
  std::vector<Row> rows_;
  Bytes keys_;  // one after the other
};

class Survey {
 public:
  void begin() { is_over_ = false; }
  bool is_over() const { return is_over_; }
  // Of the keyspace that it is in, from 0 to 1. It is 1 only when all are passed.
  double share_passed() const;

  // --- of memory ---
  void enters(const Version& version) {
    if (is_ahead(version.key())) sum_of(version.key()) += term_of(version);
  }
  void leaves(const Version& version) {
    if (is_ahead(version.key())) sum_of(version.key()) -= term_of(version);
  }

  // --- of the table ---
  // Observers were told that this row has lost its digest. It counts now, with that digest.
  void marked(const RecordKey& key, std::uint64_t digest_before);
  // Counts a row of the page at hand. False: it has been marked since it was read.
  bool count(const KeyView& key, std::uint64_t digest);
  // After its rows were counted.
  void passed(const SurveyPage& page);

  // When it is over, and once. In order, and without the sums that are 0.
  std::vector<SlotDigest> take_sums(KeyspaceNumber keyspace);

 private:
  static std::uint64_t term_of(const Version& version) {
    return slot_term(version.key().token, version.key().key, version.digest());
  }
  bool is_ahead(const KeyView& key) const {
    return !is_over_ && !is_hint_keyspace(key.keyspace) && (!last_ || KeyView(*last_) < key);
  }
  std::uint64_t& sum_of(const KeyView& key);

  bool is_over_ = true;
  std::optional<RecordKey> last_;  // that was passed
  std::set<RecordKey> marked_;     // since the page that is on its way may have been read
  std::map<std::pair<KeyspaceNumber, std::size_t>, std::vector<std::uint64_t>> sums_;  // by block
};

}  // namespace parley::storage
