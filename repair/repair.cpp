#include "repair/repair.h"

#include <utility>

#include "repair/anti_entropy/anti_entropy.h"
#include "repair/anti_entropy/sync_service.h"
#include "repair/cleanup/keyspace_eraser.h"
#include "repair/cleanup/surplus.h"
#include "repair/damage/damage_mender.h"
#include "repair/damage/damage_watch.h"
#include "repair/hints/hint_delivery.h"
#include "repair/read_repair.h"

namespace parley::repair {
namespace {

// Owns the ways of mending and passes the news to them.
class RepairFloor final : public Repair {
 public:
  RepairFloor(RepairWorld world, Random random)
      : world_(std::move(world)),
        wan_throttle_(world_),
        sender_(world_, wan_throttle_),
        hint_relay_(world_, sender_,
                    [this](const NodeId& node) { anti_entropy_.compare_soon(node); }),
        anti_entropy_(world_, index_, cache_, std::move(random)),
        service_(
            world_, index_, cache_, wan_throttle_, hint_relay_,
            [this](const NodeId& peer, bool equal) { anti_entropy_.compared_by(peer, equal); }),
        hint_delivery_(world_, sender_,
                       [this](const NodeId& node) { anti_entropy_.compare_soon(node); }),
        read_repair_(world_, sender_,
                     [this](const NodeId& node) { anti_entropy_.compare_soon(node); }),
        damage_mender_(world_),
        damage_watch_(world_, [this](const storage::RecordKey& key) { damage_mender_.add(key); }),
        eraser_(world_, index_),
        surplus_(world_, index_, sender_) {
    for (const auto keyspace : world_.store.inventory().with_records)
      index_.load(keyspace, world_.store.take_slot_digests(keyspace));
  }

  void start() override {
    service_.has_damage = [this] { return has_damage(); };
    service_.start();
    anti_entropy_.start();
    hint_delivery_.start();
    surplus_.start();
    damage_watch_.look_soon();
    eraser_.view_changed();
  }

  void run_round(Duration timeout, std::function<void(Result<std::uint64_t>)> done) override {
    anti_entropy_.run_round(timeout, std::move(done));
  }
  std::vector<SyncRow> status() const override { return anti_entropy_.status(); }
  Comparisons comparisons() const override { return anti_entropy_.comparisons(); }
  std::map<NodeId, membership::Source> sources(bool hurry) override {
    return anti_entropy_.sources(hurry);
  }
  bool has_all() const override { return anti_entropy_.has_all(); }
  const SlotIndex* slot_index() const override { return &index_; }
  Copied copied() const override {
    const auto view = world_.view();
    return view == nullptr ? Copied{} : repair::copied(*view, index_);
  }
  void when_compared(std::function<void()> done) override {
    anti_entropy_.when_compared(std::move(done));
  }
  void when_compared_anew(std::function<void()> done) override {
    anti_entropy_.when_compared_anew(std::move(done));
  }

  bool has_damage() const override { return damage_watch_.has_damage(); }

  void take_deletes(WallTime mark) override { anti_entropy_.take_deletes(mark); }
  std::optional<NodeId> owes_deletes() override { return anti_entropy_.owes_deletes(); }
  bool hurry_cleanup() override { return surplus_.hurry(); }
  std::optional<CleanupFailure> cleanup_failure() const override { return surplus_.failure(); }

  void record_changed(storage::KeyspaceNumber keyspace, Token token, ByteView key,
                      std::uint64_t digest_before, std::uint64_t digest_after) override {
    anti_entropy_.record_changed(keyspace, token, digest_before, digest_after);
    index_.change(keyspace, token, key, digest_before, digest_after);
    if (digest_after != 0) damage_watch_.replaced(keyspace, token, key);
  }
  void damage_met(const storage::RecordKey& key) override { damage_watch_.add(key); }
  void view_changed(const membership::ViewPtr&) override {
    anti_entropy_.view_changed();
    surplus_.view_changed();
    damage_watch_.look_soon();
    eraser_.view_changed();
    hint_delivery_.look_soon();
  }
  void member_returned(const NodeId& node) override {
    anti_entropy_.compare_soon(node);
    hint_delivery_.look_soon();
    damage_mender_.look_soon();
  }
  void record_damaged(const storage::RecordKey& key) override {
    damage_watch_.add(key);
    damage_mender_.add(key);
  }
  void replicas_stale(const storage::RecordKey& key, const Bytes& merged_set,
                      const std::vector<NodeId>& stale) override {
    read_repair_.add(key, merged_set, stale);
  }
  void hint_dropped(const NodeId& target, const storage::RecordKey&) override {
    anti_entropy_.compare_soon(target);
  }

 private:
  const RepairWorld world_;
  SlotIndex index_;
  SharedCache cache_;
  WanThrottle wan_throttle_;
  CopySender sender_;
  HintRelay hint_relay_;
  AntiEntropy anti_entropy_;
  SyncService service_;
  HintDelivery hint_delivery_;
  ReadRepair read_repair_;
  DamageMender damage_mender_;
  DamageWatch damage_watch_;
  KeyspaceEraser eraser_;
  Surplus surplus_;
};

}  // namespace

std::unique_ptr<Repair> make_repair(RepairWorld world, Random random) {
  return std::make_unique<RepairFloor>(std::move(world), std::move(random));
}

}  // namespace parley::repair
