// Replica: what one node does for its own copy of a key: read, merge, mint. A driver over the
// Store; every change is one read-merge-write, which the store lets no other change come between.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/result.h"
#include "replication/options.h"
#include "replication/version/version.h"
#include "runtime/rpc/fence.h"
#include "storage/disk/disk_budget.h"
#include "storage/store.h"

namespace parley::replication {

struct LocalCopy {
  VersionSet set;            // empty when there is no record
  std::uint64_t digest = 0;  // storage::record_digest of its bytes; 0 when there is no record
};

// The same without a look inside.
struct StoredCopy {
  Bytes set;  // encoded; empty when there is no record, or when it is not wanted
  std::uint64_t digest = 0;
};

struct Minted {
  Dot dot;
  Bytes set;            // encoded; what every other replica and hint gets
  bool again = false;   // the write was here already: nothing new was minted
  VersionSet versions;  // `set`, decoded
  // The digest of the record that it was minted onto, if it adds only `dot` to that one's context;
  // otherwise 0.
  std::uint64_t onto = 0;
  // An unmarked write that came late and has lost at once is not in `set`. This is that write by
  // itself, encoded, which the replicas need to recognise a repeat. Otherwise it is empty.
  Bytes lost = {};
};

// Where the last writer wins: the minter's clock, and the latest stamp that the client saw.
struct LastWriter {
  WallTime wall;
  Stamp seen = 0;
};

// Of a write of which another attempt may be carried out too (version/retry_log.h).
struct Retry {
  bool is_confirmed = true;  // false: its origin confirms it once it has reached its level
  WallTime earliest = {};    // as in is_too_early()
};

struct CrdtUpdate;
class RecentWrites;

struct MintRequest {
  storage::RecordKey key;
  std::optional<Bytes> value;  // nullopt: a delete
  VersionVector seen;          // from the client's context; empty: concurrent with everything
  OpId op;
  storage::Durability durability = storage::Durability::Fsync;
  std::optional<LastWriter> last_writer = std::nullopt;  // nullopt: the key keeps siblings
  // Is the request's time over? Asked when the write is decided: a process that was
  // stopped meanwhile must not write what was given up long ago. Empty: never.
  std::function<bool()> given_up = nullptr;
  WallTime expires = {};  // 0: never
  Stamp written = 0;      // of what may be purged, unless it has the stamp of a last writer
  std::optional<Retry> retry = std::nullopt;
  WallTime now = {}, horizon = {};       // for the retry log
  const RecentWrites* recent = nullptr;  // the replica sets it
  runtime::WorkToken work = {};
  ValueType type = ValueType::String;
  std::shared_ptr<CrdtUpdate> update = {};  // it makes the value of what the record holds
  WallTime replaces_until = {};            // as in version/replaces_all.h; 0: only what it has seen
  std::optional<Instant> first_sent = {};  // of any attempt, if there may be several
  std::optional<Instant> backdated_to = {};  // what `last_writer` stands for, unless that is now
  bool may_be_purged = false;                // a purge has passed that time
  Instant deadline = {};                     // for the wait of a hint minter
  std::vector<Dot> own_dots = {};            // from the client's context, beside `seen`
  bool replaces_all = false;                 // as in WriteRequest
  WallTime min_expires = {};                 // of an earlier attempt: see raise_expiry()
  ClearedPtr cleared = {};                   // from the client's context
  WallTime cleared_at = {};                  // the date of its new entries
  bool is_op_drawn = true;                   // as in WriteRequest
};

class Replica {
 public:
  virtual ~Replica() = default;
  virtual StorageId storage_id() const = 0;

  // Errors: Damaged (no answer: there was a record, it is unreadable), Overloaded.
  virtual void read(const storage::RecordKey& key, std::function<void(Result<LocalCopy>)> done) = 0;
  // What read() would answer, if memory has it and it is no larger; nullopt: ask read().
  virtual std::optional<Result<LocalCopy>> known(const storage::RecordKey& /*key*/,
                                                 std::size_t /*max_bytes*/) {
    return std::nullopt;
  }
  // The size of the record, if memory has it.
  virtual std::optional<std::size_t> known_bytes(const storage::RecordKey& /*key*/) {
    return std::nullopt;
  }
  // True if the committed record is known, without a wait, to have this digest. 0 means no record.
  virtual bool holds(const storage::RecordKey& /*key*/, std::uint64_t /*digest*/) { return false; }
  virtual const RecentWrites* recent_writes() { return nullptr; }
  virtual void expect(Token /*token*/) {}  // as Store::expect
  // What the digest of a copy on the disk probably is; 0: unknown.
  virtual std::uint64_t likely_digest(const storage::RecordKey& /*key*/) { return 0; }
  // For those who only pass it on. `done` comes inside the call if memory has it. A set with the
  // digest `unwanted` is left out, and it need not be read unless `verify` is set.
  virtual void read_stored(const storage::RecordKey& key, std::uint64_t unwanted, bool verify,
                           std::function<void(Result<StoredCopy>)> done) = 0;
  // Merges a version set received from elsewhere. `done` has the digest after the merge. Errors:
  // Overloaded, DiskFull, Damaged (the local record is), InvalidArgument (the bytes are no version
  // set: `done` comes inside the call); nothing was done in each case.
  // `still_owned` (empty: always) is asked before a set that could not be stored at once is stored
  // later; WrongRing if it is false. `onto`: as in Minted.
  virtual void merge(const storage::RecordKey& key, Bytes encoded_set,
                     storage::Durability durability,
                     std::function<void(Result<storage::Updated>)> done,
                     std::function<bool()> still_owned = nullptr,
                     std::uint64_t onto = 0) = 0;  // NOLINT: one default for all
  // The same for a copy without which a read or a delete fails. It may use a full disk's reserve.
  virtual void merge_urgent(const storage::RecordKey& key, Bytes encoded_set,
                            storage::Durability durability,
                            std::function<void(Result<storage::Updated>)> done,
                            std::function<bool()> still_owned) {
    merge(key, std::move(encoded_set), durability, std::move(done), std::move(still_owned));
  }
  // `minted` comes first, and inside the call if all else in the set is durable: then others may be
  // told at once. `stored` comes when the write is here as durably as was asked for. Errors of it:
  // DiskFull after `minted`: the write is not here, whoever was told of it. Without `minted`
  // nothing was written: DiskFull, SiblingCap, TooLarge, Overloaded (the store's queue is full),
  // NotReady (no epoch is leased), Damaged, Expired (given up), InvalidArgument (as decide_mint).
  // Neither is called once this replica is gone.
  virtual void mint(MintRequest request, std::function<void(Minted)> minted,
                    std::function<void(Status)> stored) = 0;

  // For a leader: replaces the record by what `edit` makes of it, durably. `edited` gets the new
  // bytes when `minted` would come. Errors of `stored`: DiskFull, Overloaded, Damaged, and those of
  // `edit`, which may be called even after this replica is gone.
  using Edit = std::function<Result<VersionSet>(const VersionSet&)>;
  virtual void rewrite(const storage::RecordKey& key, Edit edit, storage::Purpose purpose,
                       std::function<void(Bytes)> edited, std::function<void(Status)> stored) = 0;
  // Merges what enough other owners hold together (repair/damage/damage_mending.h): a damaged local
  // record is replaced by it. Errors as merge, never Damaged.
  virtual void mend(const storage::RecordKey& key, Bytes encoded_set,
                    std::function<void(Result<storage::Updated>)> done) = 0;
  // No owner holds anything of this damaged record: the next mint or merge takes it for missing.
  // Kept in memory only, and forgotten past a bound: then it is met, and given up, again.
  virtual void write_off(const storage::RecordKey& key) = 0;
  virtual bool is_written_off(const storage::RecordKey& /*key*/) const { return false; }

  // `done` comes once every merge that is under way now has ended, whatever came of it, and
  // reads show what it stored. It may come inside the call. That holds for mints too, since a
  // minter may be the only source of a hand-over.
  virtual void after_merges(std::function<void()> done) = 0;
};

class OpenBatches;
class Sweeper;
class EpochLease;
// All but `options` and `epochs` are borrowed for the Replica's life. Updates that wait in the
// store when it ends hold the lease that they draw from. Mints answer NotReady until the
// lease has started. `met_damage` is told on the loop of every damaged record that is met and not
// written off, before the answer that says so.
std::unique_ptr<Replica> make_replica(
    const ReplicationOptions& options, storage::Store& store, StorageId storage_id,
    std::shared_ptr<EpochLease> epochs, std::function<void(const storage::RecordKey&)> met_damage,
    Logger log, MetricRegistry& metrics, Sweeper* sweeper = nullptr, OpenBatches* batches = nullptr,
    std::function<Instant()> now = [] { return Instant{}; });

}  // namespace parley::replication
