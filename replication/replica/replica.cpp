#include "replication/replica/replica.h"

#include <set>
#include <utility>

#include "base/lifetime.h"
#include "replication/batch/open_batches.h"
#include "replication/crdt/crdt_update.h"
#include "replication/expiry/sweeper.h"
#include "replication/version/deleted.h"
#include "replication/version/epoch_lease.h"
#include "replication/version/mint.h"
#include "replication/version/recent_writes.h"
#include "storage/holding_decide.h"

namespace parley::replication {
namespace {

// A merge waits for a floor at most this often; each wait raises it above what the bytes name, so
// a second one means that a cloned disk mints at this moment.
constexpr int kFloorRaisesMost = 3;
constexpr std::size_t kWrittenOffMost = 4096;

Error undecided() { return {ErrorCode::Internal, "undecided", 0}; }

// A write on its way into the store: what its Decide needs, and what that leaves to its completion.
struct Mint {
  MintRequest request;
  std::function<void(Minted)> minted;  // empty: it was told
  std::function<void(Status)> stored;
  std::uint64_t before = 0;  // the digest of what it was minted onto
  bool replaced = false;     // a damaged record
  Result<MintDecision> decision{undecided()};
  Bytes set = {};
  storage::DueTimes times = {};

  void tell() {
    if (!minted) return;
    const auto told = std::exchange(minted, nullptr);
    told({decision->dot, std::move(set), decision->again, std::move(decision->set),
          decision->adds_only_dot ? before : 0,
          decision->lost.empty() ? Bytes() : decision->lost.encode()});
  }
};

// The same of a leader's record.
struct Rewrite {
  std::function<void(Bytes)> edited;  // empty: it was told
  Result<Bytes> record{undecided()};
  std::uint64_t before = 0;
  bool replaced = false;
  storage::DueTimes times = {};

  void tell() {
    if (edited) std::exchange(edited, nullptr)(std::move(*record));
  }
};

// The merges and mints that began between two calls of after_merges(). They hold it, and so does
// the batch before it: when it goes, all that began until then have ended.
struct MergeBatch {
  std::function<void()> over;
  std::shared_ptr<MergeBatch> next;
  MergeBatch() = default;
  MergeBatch(const MergeBatch&) = delete;
  MergeBatch& operator=(const MergeBatch&) = delete;
  ~MergeBatch() {
    if (over) over();
  }
};

// The same of a copy from elsewhere.
struct Merge {
  storage::RecordKey key;
  Bytes bytes;  // until the store has them
  VersionSet set;
  storage::Durability durability;
  OnDamage on_damage;
  std::shared_ptr<MergeBatch> batch;
  std::function<bool()> still_owned;
  std::function<void(Result<storage::Updated>)> done;
  storage::Purpose purpose;
  int raises_left = kFloorRaisesMost;
  Result<MergeDecision> decision{undecided()};
  bool replaced = false;  // a damaged record
  storage::DueTimes times = {};
  bool met_promise = false;
  bool brings_tombstone = false;  // that a purge under way is about

  // Frees what only another attempt would need, before the wait for the disk. The next merge then
  // takes this memory while the processor's caches have it.
  void slim_down() {
    if (!decision || decision->forgotten) return;
    set = {};
    still_owned = nullptr;
    if (!replaced) Bytes().swap(key.key);
  }
};

class StoreReplica final : public Replica {
 public:
  StoreReplica(const ReplicationOptions& options, storage::Store& store, StorageId storage_id,
               std::shared_ptr<EpochLease> epochs,
               std::function<void(const storage::RecordKey&)> met_damage, Logger log,
               MetricRegistry& metrics, Sweeper* sweeper, OpenBatches* batches,
               std::function<Instant()> now)
      : store_(store),
        storage_id_(storage_id),
        epochs_(std::move(epochs)),
        limits_{options.max_siblings(), options.max_set_bytes()},
        met_damage_(std::move(met_damage)),
        sweeper_(sweeper),
        batches_(batches),
        now_(std::move(now)),
        log_(log),
        damaged_replaced_(metrics, "replica_damaged_replaced_total",
                          "Damaged records repaired from other owners, or lost and written anew"),
        discarded_(metrics, "replica_discarded_total",
                   "Writes that lost to a later one that had not seen them, when a copy was merged "
                   "(lww)."),
        forgotten_(metrics, "replica_forgotten_total",
                   "Merges that proved that a record had been forgotten here"),
        spared_(metrics, "replica_reads_spared_total",
                "Reads of the table that were not needed, since the record's digest was known.") {}

  StorageId storage_id() const override { return storage_id_; }

  void read(const storage::RecordKey& key, std::function<void(Result<LocalCopy>)> done) override {
    store_.get(key, alive_.guard([this, key = key,
                                  done = std::move(done)](const Result<storage::Found>& found) {
      found ? done(look_inside(key, *found)) : done(found.error());
    }));
  }

  std::optional<Result<LocalCopy>> known(const storage::RecordKey& key,
                                         std::size_t max_bytes) override {
    const storage::Found* found = store_.known(key);
    if (found == nullptr || found->value.size() > max_bytes) return std::nullopt;
    return look_inside(key, *found);
  }

  bool holds(const storage::RecordKey& key, std::uint64_t digest) override {
    if (spares_read(key, digest)) return true;
    const storage::Found* own = store_.known(key);
    return own != nullptr && own->condition != storage::Condition::Damaged && own->digest == digest;
  }

  const RecentWrites* recent_writes() override { return recent().get(); }
  std::optional<std::size_t> known_bytes(const storage::RecordKey& key) override {
    const storage::Found* found = store_.known(key);
    return found == nullptr ? std::nullopt : std::optional(found->value.size());
  }

  void expect(Token token) override { store_.expect(token); }

  std::uint64_t likely_digest(const storage::RecordKey& key) override {
    return store_.known_digest(key);
  }

  void read_stored(const storage::RecordKey& key, std::uint64_t unwanted, bool verify,
                   std::function<void(Result<StoredCopy>)> done) override {
    if (!verify && spares_read(key, unwanted)) return done(StoredCopy{{}, unwanted});
    if (const storage::Found* found = store_.known(key))
      return done(as_stored(key, *found, unwanted));
    store_.get(key, alive_.guard([this, key = key, unwanted,
                                  done = std::move(done)](Result<storage::Found> found) {
      found ? done(as_stored(key, std::move(*found), unwanted)) : done(found.error());
    }));
  }

  void merge(const storage::RecordKey& key, Bytes encoded_set, storage::Durability durability,
             std::function<void(Result<storage::Updated>)> done, std::function<bool()> still_owned,
             std::uint64_t onto) override {
    take_in(key, std::move(encoded_set), durability, on_damage(key), std::move(done),
            std::move(still_owned), onto);
  }

  void merge_urgent(const storage::RecordKey& key, Bytes encoded_set,
                    storage::Durability durability,
                    std::function<void(Result<storage::Updated>)> done,
                    std::function<bool()> still_owned) override {
    take_in(key, std::move(encoded_set), durability, on_damage(key), std::move(done),
            std::move(still_owned), 0, storage::Purpose::Urgent);
  }

  void mend(const storage::RecordKey& key, Bytes encoded_set,
            std::function<void(Result<storage::Updated>)> done) override {
    take_in(key, std::move(encoded_set), storage::Durability::Fsync, OnDamage::Replace,
            std::move(done), nullptr, 0, storage::Purpose::Urgent);
  }

  void write_off(const storage::RecordKey& key) override {
    if (written_off_.size() >= kWrittenOffMost) written_off_.clear();
    written_off_.insert(key);
  }

  bool is_written_off(const storage::RecordKey& key) const override {
    return written_off_.contains(key);
  }

  void after_merges(std::function<void()> done) override {
    const auto batch = std::exchange(merges_, std::make_shared<MergeBatch>());
    batch->next = merges_;
    // A merge with Durability::Memory ends before its commit.
    batch->over =
        alive_.guard([this, done = std::move(done)] { store_.after_commits(alive_.guard(done)); });
  }

  void mint(MintRequest request, std::function<void(Minted)> minted,
            std::function<void(Status)> stored) override {
    epochs_->top_up();
    const auto mint =
        std::make_shared<Mint>(Mint{std::move(request), std::move(minted), std::move(stored)});
    const storage::RecordKey& key = mint->request.key;
    const storage::Found* durable = store_.known(key);
    const bool is_known = durable != nullptr;
    const std::uint64_t durable_digest = is_known ? durable->digest : 0;
    const std::size_t holds = mint->request.value ? mint->request.value->size() : 0;
    auto decide = [own = storage_id_, epochs = epochs_, limits = limits_, mint, writes = recent(),
                   now = mint->request.first_sent ? *mint->request.first_sent : now_(),
                   damage = on_damage(key)](const storage::Found& found) {
      LocalState local = local_state(found, damage);
      const bool replaced = local.condition == storage::Condition::Missing &&
                            found.condition != storage::Condition::Missing;
      mint->before = found.digest;
      mint->request.recent = writes.get();
      mint->decision = (mint->request.update ? decide_crdt_update : decide_mint)(
          std::move(local), mint->request, own, *epochs, limits);
      std::optional<Bytes> out;
      if (!mint->decision) return out;
      mint->replaced = replaced;
      mint->times = due_times(mint->decision->set);
      mint->set = mint->decision->set.encode();
      const MintDecision& made = *mint->decision;
      if (!made.again || made.has_raised || mint->request.retry) out = mint->set;
      for (const Sibling& one : (made.lost.empty() ? made.set : made.lost).siblings()) {
        if (one.dot == made.dot && !made.again) writes->add(one, now);
      }
      mint->request.value.reset();  // it is in the set
      mint->request.seen = {};
      return out;
    };
    // It has the set twice then: encoded and decoded.
    store_.update(
        key, storage::HoldingDecide(std::move(decide), holds, 2).with_reserve(!mint->request.value),
        mint->request.durability,
        alive_.guard([this, mint, batch = merges_](const Result<storage::Updated>& updated) {
          end_mint(*mint, updated);
        }));
    // A disk that is full, and at times seems to have room, would end epochs that others know.
    const bool has_room = store_.undone() == undone_before_;
    if (is_known && has_room && mint->decision && mint->before == durable_digest) mint->tell();
  }

  void rewrite(const storage::RecordKey& key, Edit edit, storage::Purpose purpose,
               std::function<void(Bytes)> edited, std::function<void(Status)> stored) override {
    const auto it = std::make_shared<Rewrite>(Rewrite{std::move(edited)});
    const storage::Found* durable = store_.known(key);
    const bool is_known = durable != nullptr;
    const std::uint64_t durable_digest = is_known ? durable->digest : 0;
    auto decide = [it, edit = std::move(edit),
                   damage = on_damage(key)](const storage::Found& found) -> std::optional<Bytes> {
      const LocalState local = local_state(found, damage);
      const auto set = local.condition == storage::Condition::Damaged
                           ? Result<VersionSet>(Error{ErrorCode::Damaged, {}})
                           : edit(local.set);
      if (!set) {
        it->record = set.error();
        return std::nullopt;
      }
      it->record = set->encode();
      it->before = found.digest;
      it->replaced = local.replaced;
      it->times = due_times(*set);
      return *it->record;
    };
    auto then = [this, it, key, batch = merges_,
                 stored = std::move(stored)](const Result<storage::Updated>& updated) {
      if (!updated) return stored(updated.error());
      if (!it->record) {
        return stored(it->record.error().code == ErrorCode::Damaged ? told_damage(key)
                                                                    : it->record.error());
      }
      if (it->replaced) note_replaced(key);
      note_times(key.keyspace, key.token, it->times);
      it->tell();
      stored(Done{});
    };
    store_.update(key, storage::HoldingDecide(std::move(decide), 0, 1).with_purpose(purpose),
                  storage::Durability::Fsync, alive_.guard(std::move(then)));
    if (is_known && it->record && it->before == durable_digest) it->tell();
  }

 private:
  using MergeDone = std::function<void(Result<storage::Updated>)>;

  // A full disk or damage may take the only copy of a write. Its dot may then come to be covered,
  // although nothing has replaced it, so the list begins anew.
  const std::shared_ptr<RecentWrites>& recent() {
    const std::uint64_t undone = store_.undone();
    if (std::exchange(undone_of_recent_, undone) != undone) *recent_ = RecentWrites(now_());
    return recent_;
  }

  void end_mint(Mint& mint, const Result<storage::Updated>& updated) {
    epochs_->top_up();
    if (!updated) return mint.stored(updated.error());
    const MintRequest& request = mint.request;
    if (request.durability == storage::Durability::Fsync) undone_before_ = store_.undone();
    if (!mint.decision) {
      if (mint.decision.error().code == ErrorCode::Damaged) tell_damage(request.key);
      return mint.stored(mint.decision.error());
    }
    if (mint.replaced) note_replaced(request.key);
    note_times(request.key.keyspace, request.key.token, mint.times);
    mint.tell();
    mint.stored(Done{});
  }

  // True if the store knows this digest for the record, which then need not be read.
  bool spares_read(const storage::RecordKey& key, std::uint64_t digest) {
    if (digest == 0 || store_.known_digest(key) != digest) return false;
    spared_.add();
    return true;
  }

  Error told_damage(const storage::RecordKey& key) {
    tell_damage(key);
    return {ErrorCode::Damaged, "the local record is damaged", 0};
  }
  Result<LocalCopy> look_inside(const storage::RecordKey& key, const storage::Found& found) {
    LocalState local = local_state(found);
    if (local.condition == storage::Condition::Damaged) return told_damage(key);
    return LocalCopy{std::move(local.set), found.digest};
  }
  template <typename Found>
  Result<StoredCopy> as_stored(const storage::RecordKey& key, Found&& found,
                               std::uint64_t unwanted) {
    const bool is_there = found.condition != storage::Condition::Missing;
    const bool sound = found.condition == storage::Condition::Sound;
    if (is_there && !(sound && VersionSet::may_be_set(found.value))) return told_damage(key);
    const std::uint64_t digest = found.digest;
    if (digest == unwanted) return StoredCopy{{}, digest};
    return StoredCopy{std::forward<Found>(found).value, digest};
  }

  OnDamage on_damage(const storage::RecordKey& key) const {
    return written_off_.contains(key) ? OnDamage::Replace : OnDamage::Refuse;
  }
  void tell_damage(const storage::RecordKey& key) {
    *recent_ = RecentWrites(now_());
    if (met_damage_ && !written_off_.contains(key)) met_damage_(key);
  }

  void note_times(storage::KeyspaceNumber keyspace, Token token, const storage::DueTimes& times) {
    if (sweeper_ != nullptr && times != storage::DueTimes{}) sweeper_->stored(times);
    if (batches_ != nullptr) batches_->stored(keyspace, token, times.purge == kNeverPurged.millis);
  }

  void note_replaced(const storage::RecordKey& key) {
    written_off_.erase(key);
    damaged_replaced_.add();
  }

  void take_in(const storage::RecordKey& key, Bytes encoded_set, storage::Durability durability,
               OnDamage damage, MergeDone done, std::function<bool()> still_owned = nullptr,
               std::uint64_t onto = 0, storage::Purpose purpose = storage::Purpose::Copy) {
    store_.expect(key.token);
    Result<VersionSet> set = VersionSet::decode(encoded_set);
    store_.expect(key.token);  // each call prefetches more
    if (!set) return done(set.error());
    if (set->empty()) {
      return done(Error{ErrorCode::InvalidArgument, "an empty version set to merge", 0});
    }
    // The store has to see what a delete frees, so that record is read.
    if (is_deleted(*set) && !set->siblings().empty()) {
      purpose = storage::Purpose::Delete;
    } else if (onto != 0 && may_replace_unread(*set, storage_id_) && spares_read(key, onto)) {
      recent()->add(*set, {}, now_());
      return store_.replace(
          key, onto, std::move(encoded_set), durability,
          alive_.guard([this, batch = merges_, keyspace = key.keyspace, token = key.token,
                        times = due_times(*set),
                        done = std::move(done)](const Result<storage::Updated>& updated) {
            note_times(keyspace, token, times);
            done(updated);
          }));
    }
    submit(std::make_shared<Merge>(Merge{key, std::move(encoded_set), std::move(*set), durability,
                                         damage, merges_, std::move(still_owned), std::move(done),
                                         purpose}));
  }

  void submit(const std::shared_ptr<Merge>& merge) {
    const auto purge = sweeper_ != nullptr ? sweeper_->purge_numbers() : runtime::PurgeNumbers{};
    auto decide = [own = storage_id_, epochs = epochs_, merge, horizon = purge.horizon,
                   mark = purge.mark, writes = recent(),
                   now = now_()](const storage::Found& found) {
      const LocalState local = local_state(found, merge->on_damage);
      merge->met_promise = local.set.serial() != nullptr && merge->set.serial() == nullptr;
      merge->decision =
          decide_merge_after_purge(local, merge->set, own, *epochs, horizon, writes.get());
      std::optional<Bytes> out;
      if (!merge->decision || merge->decision->forgotten) return out;
      writes->add(merge->set, local.set, now);
      if (!merge->decision->changed) return out;
      merge->replaced = local.condition != storage::Condition::Sound &&
                        found.condition != storage::Condition::Missing;
      const VersionSet& result = merge->decision->as_it_came ? merge->set : merge->decision->set;
      merge->times = due_times(result);
      merge->brings_tombstone = has_new_tombstone(result, local.set, horizon, mark);
      // The bytes that came are canonical, so this equals encoding them.
      out = merge->decision->as_it_came ? std::move(merge->bytes) : merge->decision->set.encode();
      merge->decision->set = {};  // the store has it now
      return out;
    };
    const std::size_t holds = merge->bytes.size() + merge->set.value_bytes();
    store_.update(
        merge->key, storage::HoldingDecide(std::move(decide), holds).with_purpose(merge->purpose),
        merge->durability, alive_.guard([this, merge](const Result<storage::Updated>& updated) {
          end_merge(merge, updated);
        }));
    merge->slim_down();
  }

  void end_merge(const std::shared_ptr<Merge>& merge, const Result<storage::Updated>& updated) {
    if (!updated) return merge->done(updated.error());
    if (!merge->decision) {
      tell_damage(merge->key);
      return merge->done(merge->decision.error());
    }
    if (merge->decision->forgotten) return raise(*merge->decision->forgotten, merge);
    if (merge->replaced) note_replaced(merge->key);
    if (merge->decision->discarded) discarded_.add();
    if (merge->decision->changed) note_times(merge->key.keyspace, merge->key.token, merge->times);
    if (merge->brings_tombstone) sweeper_->note_unsettled();
    merge->done(
        storage::Updated{updated->before, updated->changed, updated->digest, merge->met_promise});
  }

  // Nothing is stored before the floor is durable: otherwise a crash between the two could leave
  // the older record here, looking as if it had never been forgotten.
  void raise(std::uint64_t draw, const std::shared_ptr<Merge>& merge) {
    forgotten_.add();
    if (merge->raises_left-- == 0) {
      return merge->done(
          Error{ErrorCode::Overloaded, "dots of this storage id keep appearing", 1000});
    }
    log_.warn("replica.record_forgotten", {{"epoch", draw}});
    epochs_->raise_floor(draw, alive_.guard([this, merge](const Status& raised) {
      if (!raised) return merge->done(raised.error());
      if (merge->still_owned && !merge->still_owned()) {
        return merge->done(Error{ErrorCode::WrongRing, "the owners of the key changed meanwhile"});
      }
      submit(merge);
    }));
  }

  storage::Store& store_;
  const StorageId storage_id_;
  const std::shared_ptr<EpochLease> epochs_;
  const MintLimits limits_;
  const std::function<void(const storage::RecordKey&)> met_damage_;
  Sweeper* const sweeper_;  // null: nothing expires or is purged
  OpenBatches* const batches_;
  const std::function<Instant()> now_;
  const std::shared_ptr<RecentWrites> recent_ = std::make_shared<RecentWrites>(now_());
  std::uint64_t undone_of_recent_ = 0;
  std::set<storage::RecordKey> written_off_;
  std::shared_ptr<MergeBatch> merges_ = std::make_shared<MergeBatch>();  // that begin now
  std::uint64_t undone_before_ = 0;  // Store::undone() when a commit had room last
  Logger log_;
  Counter damaged_replaced_;
  Counter discarded_;
  Counter forgotten_;
  Counter spared_;
  Lifetime alive_;
};

}  // namespace

std::unique_ptr<Replica> make_replica(const ReplicationOptions& options, storage::Store& store,
                                      StorageId storage_id, std::shared_ptr<EpochLease> epochs,
                                      std::function<void(const storage::RecordKey&)> met_damage,
                                      Logger log, MetricRegistry& metrics, Sweeper* sweeper,
                                      OpenBatches* batches, std::function<Instant()> now) {
  return std::make_unique<StoreReplica>(options, store, storage_id, std::move(epochs),
                                        std::move(met_damage), log, metrics, sweeper, batches,
                                        std::move(now));
}

}  // namespace parley::replication
