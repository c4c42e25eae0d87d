// What one node tells another of its records in a range of tokens: the question, the answer, and
// how the one becomes the other. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/glob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/scan/scan.h"
#include "storage/store.h"

namespace parley::replication {

// How much of each record is told.
enum class CopyDetail : std::uint8_t {
  Digest = 0,  // for comparing it
  State = 1,   // and whether it has a value
  Whole = 2,   // and its version set, if it has one
};

// What the asker has listed of a range itself.
struct PartSum {
  Bytes through_key;      // as in CopyPart
  std::uint64_t sum = 0;  // of its rows, as in storage::SlotDigest
  bool operator==(const PartSum&) const = default;
};

struct PartQuestion {
  KeyspaceId keyspace;
  std::vector<NodeId> owners;  // of every slot in the range, by the asker's plan; sorted
  Token first = 0, last = 0;
  KeyFilter filter;
  CopyDetail detail = CopyDetail::Digest;
  bool lone = false;  // nobody else is asked, so what is deleted can be left out
  std::size_t rows_most = 1000;
  Duration time_most{};  // stop soon after this, with what was found
  // These are as in ScanBounds, and need a separator.
  Partitioner partitioner = {};
  Bytes after = {};
  std::optional<KeyRange> range = {};
  // A node whose records have this sum need not list them. It needs a range.
  std::optional<PartSum> expected = {};

  bool is_reverse() const { return range && range->is_reverse; }
  bool operator==(const PartQuestion&) const = default;
};
inline constexpr std::size_t kPartRowsMost = 10'000;

enum class RowState : std::uint8_t {
  Unsure = 0,  // not told, damaged, or of a later version: the key has to be read
  Live = 1,
  Deleted = 2,
};

struct CopyRow {
  Bytes key;
  std::uint64_t digest = 0;  // 0: damaged
  RowState state = RowState::Unsure;
  // CopyDetail::Whole, and Live. Else it has no values, and is here only for a serial record.
  Bytes set = {};
  WallTime expires = {};  // Live only: when the last of its values does, perhaps in the past
  Token token = 0;        // It is sent only with a separator.
  bool operator==(const CopyRow&) const = default;
};

struct CopyPart {
  std::vector<CopyRow> rows;  // in the order of the scan
  Token through = 0;          // of the records up to this token none is missing
  Bytes through_key = {};     // unless empty: in that token, only up to and with this key
  bool is_confirmed = false;  // The expected sum is right, and this is all that the part tells.

  std::size_t bytes() const;
  PartSum sum() const;
  bool operator==(const CopyPart&) const = default;
};

// The keys that `expected` speaks of, for Store::sum_page.
storage::KeyInterval interval_to_sum(PartQuestion question, const PartSum& expected,
                                     storage::KeyspaceNumber keyspace);

// Takes a node's records in their order until the part has enough. Without a separator, keys with
// the same token are never parted, since a page can begin only at a token.
class PartBuilder {
 public:
  explicit PartBuilder(PartQuestion question,
                       storage::KeyspaceNumber keyspace = storage::kDefaultKeyspace);

  const PartQuestion& question() const { return question_; }
  // What is left to list, for the store's scan in that direction.
  const storage::KeyInterval& rest() const { return rest_; }
  // False: the part is complete.
  bool take_slice(std::vector<storage::ListedRecord> records);
  // False: this record is not in the part, which is complete.
  bool take(storage::ListedRecord record);
  // The time is over: the part ends as soon as it can.
  void hurry() { hurried_ = true; }
  // How many records to look at next: few at first, since each one is read with its values. Where
  // the part has enough already, the next record only tells where it ends.
  std::size_t records_wanted();

  // How much it needs of each of these records.
  storage::DetailOf detail_wanted() const;

  // After take() was false, or after the last record. TooLarge: too many keys have the same token.
  Result<CopyPart> finish();

 private:
  // About half a millisecond of either thread; with a pattern also where the keys are long.
  static constexpr std::size_t kSliceMost = 256, kMatchedMost = 64;
  static constexpr std::size_t kBytesUsual = 1_MiB, kBytesMost = 16_MiB;

  bool ends_soon() const {
    return hurried_ || part_.rows.size() >= question_.rows_most || bytes_ >= kBytesUsual;
  }
  bool is_wanted(ByteView key) const;
  bool is_stray(const storage::ListedRecord& record) const;
  void add(storage::ListedRecord& record);

  const PartQuestion question_;
  std::optional<Glob> pattern_;
  std::size_t slice_;
  CopyPart part_;
  std::optional<Token> at_;  // of the last record
  Bytes unlisted_;           // its key, unless it is that of the last row
  storage::KeyInterval rest_;
  std::size_t bytes_ = 0;
  bool hurried_ = false, too_much_ = false;
};

}  // namespace parley::replication
