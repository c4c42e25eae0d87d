// Wiring of the floor.
#include "replication/replication.h"

#include <memory>

#include "replication/batch/batch_finisher.h"
#include "replication/expiry/sweeper.h"
#include "replication/hints/store_hint_minter.h"
#include "replication/operation_set.h"
#include "replication/replica/replica_service.h"
#include "replication/serial/leader.h"
#include "replication/version/epoch_lease.h"
#include "replication/version/recent_starts.h"
#include "replication/version/storage_identity.h"
#include "replication/write/relay.h"

namespace parley::replication {
namespace {

// The storage id, the start and the epochs' lease must be durable before the node is ready to mint.
// A full disk is tried again.
constexpr Duration kRetryPause = 1s;
// Of 2^62 draws: room for 2^24 starts, and two of them meet with a chance of about draws / 2^38.
constexpr std::uint64_t kEpochJump = std::uint64_t{1} << 38;

class StoreReplication final : public Replication {
 public:
  StoreReplication(ReplicationWorld world, Random random, StorageIdentity identity,
                   const EpochMark& mark)
      : world_(std::move(world)),
        random_(std::move(random)),
        storage_(identity.id),
        start_{world_.time.unchecked(), identity.id, mark.end, world_.store.commits()},
        epochs_(std::make_shared<EpochLease>(world_.store, mark, world_.options.epoch_lease(),
                                             kCountersOfLife + random_.below(kEpochJump))),
        pacer_(world_.loop, world_.metrics,
               [this] {
                 return runtime::SpareRate::Load{.requests = latencies_.served_count(),
                                                 .is_disk_behind = world_.store.is_behind()};
               }),
        sweeper_(world_, pacer_),
        replica_(make_replica(
            world_.options, world_.store, identity.id, epochs_,
            [this](const storage::RecordKey& key) {
              if (parts_.observer != nullptr) parts_.observer->record_damaged(key);
            },
            world_.log, world_.metrics, &sweeper_, &open_batches_,
            [&loop = world_.loop] { return loop.now(); })),
        hints_(world_),
        minter_(world_, hints_, identity.id, epochs_),
        latencies_(world_.options.latency_half_life()),
        peers_(world_, *replica_, hints_, latencies_, slow_owners_),
        metrics_(world_.metrics),
        parts_{world_,     *replica_,    hints_,  minter_,  peers_,
               latencies_, slow_owners_, random_, metrics_, throttles_},
        relay_(parts_),
        leader_(parts_),
        batches_(parts_, open_batches_),
        coordinator_(parts_),
        service_(
            world_, *replica_, hints_, latencies_, slow_owners_, relay_,
            [this](WriteRequest request, std::function<void(WriteReply)> done) {
              coordinator_.coordinate_here(std::move(request), std::move(done));
            },
            [this](SerialRequest request, std::function<void(SerialReply)> done) {
              coordinator_.lead_here(std::move(request), std::move(done));
            }),
        retry_timer_(world_.loop) {
    parts_.leader = &leader_;
    parts_.relay = &relay_;
    parts_.sweeper = &sweeper_;
    parts_.open_batches = &open_batches_;
    // A new hint copies the other hints of its key.
    minter_.on_mint = [this] { sweeper_.note_unsettled(); };
    save_start(world_.store, start_);
  }

  Replica& replica() override { return *replica_; }
  HintLog& hints() override { return hints_; }
  Timekeeper& time() override { return world_.time; }
  Sweeper& sweeper() override { return sweeper_; }
  Coordinator& coordinator() override { return coordinator_; }
  BatchFinisher* batches() override { return &batches_; }
  std::uint64_t first_number() const override { return start_.first_number; }
  NodeLatencies latencies() const override { return latencies_.latencies(); }
  runtime::Pacer& pacer() override { return pacer_; }
  void observe(DivergenceObserver* observer) override { parts_.observer = observer; }

  void trust_earlier_boots() override { epochs_->trust_earlier_boots(); }
  void forget_earlier_boots() override { epochs_->forget_earlier_boots(); }

  void when_ready(std::function<void()> ready) override {
    ready_ = std::move(ready);
    if (leased_) world_.loop.post(alive_.guard([this] { tell_ready(); }));
  }

  // What to tell once the storage id is durable, or is not.
  std::function<void(const Status&)> when_named() {
    return alive_.guard([this](const Status& named) {
      if (named) return lease_epochs();
      retry_timer_.after(kRetryPause, [this] {
        world_.store.put_named("storage_id", Bytes(storage_.view()), when_named());
      });
    });
  }

 private:
  // Named values keep their order, so the save of the start has ended when that of the lease has.
  void lease_epochs() {
    epochs_->start(alive_.guard([this](const Status& leased) {
      leased_ = leased && has_saved_start(world_.store, start_);
      if (leased_) return tell_ready();
      retry_timer_.after(kRetryPause, [this] {
        save_start(world_.store, start_);
        lease_epochs();
      });
    }));
  }
  void tell_ready() {
    if (const auto ready = std::exchange(ready_, nullptr)) ready();
  }

  ReplicationWorld world_;
  Random random_;
  const StorageId storage_;
  const NodeStart start_;
  const std::shared_ptr<EpochLease> epochs_;
  runtime::Pacer pacer_;
  Sweeper sweeper_;
  OpenBatches open_batches_;
  std::unique_ptr<Replica> replica_;
  StoreHintLog hints_;
  StoreHintMinter minter_;
  LatencyBook latencies_;
  SlowOwners slow_owners_;
  ReplicaClient peers_;
  CoordinationMetrics metrics_;
  Throttles throttles_{world_.loop, world_.options.max_loaded_bytes(), world_.metrics};
  Coordination parts_;
  Relay relay_;
  Leader leader_;
  BatchFinisher batches_;
  OperationSet coordinator_;
  ReplicaService service_;
  runtime::Timer retry_timer_;
  bool leased_ = false;
  std::function<void()> ready_;
  Lifetime alive_;
};

}  // namespace

Result<std::unique_ptr<Replication>> make_replication(ReplicationWorld world, Random random) {
  storage::Store& store = world.store;
  auto mark = stored_epoch_mark(store);
  if (!mark) return mark.error();
  // The id may become durable before or after the object exists that waits for it.
  struct Waiting {
    std::optional<Status> durable;
    std::function<void(const Status&)> tell;
  };
  auto waiting = std::make_shared<Waiting>();
  const auto identity = open_storage_identity(store, random, [waiting](const Status& status) {
    waiting->durable = status;
    if (waiting->tell) waiting->tell(status);
  });
  if (!identity) return identity.error();
  auto made =
      std::make_unique<StoreReplication>(std::move(world), std::move(random), *identity, *mark);
  waiting->tell = made->when_named();
  if (waiting->durable) waiting->tell(*waiting->durable);
  return std::unique_ptr<Replication>(std::move(made));
}

}  // namespace parley::replication
