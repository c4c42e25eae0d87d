// Wiring of the floor, and the coordinator as the owner of its operations.
#include "replication/replication.h"

#include <memory>
#include <type_traits>
#include <unordered_map>

#include "base/final_error.h"
#include "replication/epoch_lease.h"
#include "replication/inspect_coordinator.h"
#include "replication/own_reads.h"
#include "replication/pace.h"
#include "replication/read_coordinator.h"
#include "replication/replica_service.h"
#include "replication/scan_coordinator.h"
#include "replication/storage_identity.h"
#include "replication/store_hint_minter.h"
#include "replication/write_coordinator.h"

namespace parley::replication {
namespace {

// The storage id and the epochs' lease must be durable before the first mint; mints are refused
// until then, and a full disk is tried again.
constexpr Duration kRetryPause = 1s;
// Of 2^62 draws: room for 2^24 starts, and two of them meet with a chance of about draws / 2^38.
constexpr std::uint64_t kEpochJump = std::uint64_t{1} << 38;

// What is answered to a question that was not begun.
template <typename Reply>
std::function<Reply(const Error&)> refused_at(const Level& level) {
  return [level](const Error& error) {
    Reply reply;
    reply.error = error;
    reply.level = level;
    return reply;
  };
}

class OperationSet final : public Coordinator {
 public:
  OperationSet(Coordination& parts)
      : parts_(parts),
        lister_(parts.world),
        own_reads_(parts,
                   [this](ReadRequest request, std::function<void(ReadReply)> done, bool late) {
                     run_read(std::move(request), late, std::move(done));
                   }),
        in_flight_gauge_(parts.world.metrics, "in_flight", "Client requests under way.",
                         [this] { return static_cast<double>(in_flight()); }) {}

  void write(WriteRequest request, std::function<void(WriteReply)> done) override {
    auto note = counted(RequestCounts::Op::Write, request, std::move(done));
    run_write(std::move(request), PassOn::Yes, std::move(note));
  }
  void coordinate_here(WriteRequest request, std::function<void(WriteReply)> done) {
    run_write(std::move(request), PassOn::No, std::move(done));
  }
  void read(ReadRequest request, std::function<void(ReadReply)> done) override {
    auto note = counted(RequestCounts::Op::Read, request, std::move(done));
    if (request.at_once && !full() && own_reads_.begin(request, note)) return;
    run_read(std::move(request), false, std::move(note));
  }
  void scan(ScanRequest request, std::function<void(ScanReply)> done) override {
    if (request.level.kind == Level::Kind::Any) request.level = {Level::Kind::One, 0};
    auto read = [this](ReadRequest one, std::function<void(ReadReply)> then) {
      run_read(std::move(one), false, std::move(then));
    };
    run<ScanOperation, ScanReply>(counted(RequestCounts::Op::Scan, request, std::move(done)),
                                  refused_at<ScanReply>(request.level), lister_, std::move(read),
                                  std::move(request));
  }
  void inspect(KeyspaceId keyspace, Bytes key, Instant deadline,
               std::function<void(InspectReply)> done) override {
    run<InspectOperation, InspectReply>(
        std::move(done),
        [](const Error& error) {
          InspectReply reply;
          reply.error = error;
          return reply;
        },
        keyspace, std::move(key), deadline);
  }
  std::size_t in_flight() const override { return unanswered_ + own_reads_.under_way(); }
  std::size_t writes_in_flight() const override { return writes_; }
  std::size_t writes_here() const override { return parts_.writes_here; }

 private:
  void run_read(ReadRequest request, bool late, std::function<void(ReadReply)> done) {
    run<ReadOperation, ReadReply>(std::move(done), refused_at<ReadReply>(request.level),
                                  std::move(request), late);
  }

  void run_write(WriteRequest request, PassOn pass_on, std::function<void(WriteReply)> done) {
    run<WriteOperation, WriteReply>(std::move(done), refused_at<WriteReply>(request.level),
                                    std::move(request), pass_on);
  }

  // A client that is refused here and asks elsewhere has one request, which another node counts.
  template <typename Reply>
  static bool goes_on(const Reply& reply, bool others_left) {
    return others_left && reply.outcome == Outcome::NotWritten &&
           !(reply.error && is_final(reply.error->code));
  }

  template <typename Request, typename Reply>
  std::function<void(Reply)> counted(RequestCounts::Op op, const Request& request,
                                     std::function<void(Reply)> done) {
    const Instant begun = parts_.world.loop.now();
    return [this, op, level = request.level, others_left = request.others_left, begun,
            done = std::move(done)](Reply reply) {
      parts_.metrics.requests.ended(op, level, reply.outcome, goes_on(reply, others_left),
                                    parts_.world.loop.now() - begun);
      done(std::move(reply));
    };
  }

  // Operations that only finish their hints after the reply count too, at half weight: they hold
  // memory, and end within the patience.
  bool full() const {
    const std::size_t most = parts_.world.options.in_flight_most();
    return in_flight() >= most || operations_.size() >= 2 * most || !pace_.allows(in_flight());
  }

  template <typename Kind, typename Reply, typename Refuse, typename... Arguments>
  void run(std::function<void(Reply)> done, Refuse refuse, Arguments&&... arguments) {
    auto& loop = parts_.world.loop;
    if (full()) {
      Reply reply = refuse(Error{ErrorCode::Overloaded, "too many requests are under way",
                                 to_millis(pace_.wait(in_flight()))});
      return loop.post(alive_.guard([done = std::move(done), reply = std::move(reply)]() mutable {
        done(std::move(reply));
      }));
    }
    ++unanswered_;
    if constexpr (std::is_same_v<Reply, WriteReply>) ++writes_;
    const std::uint64_t id = ++operations_begun_;
    auto reply = [this, done = std::move(done)](Reply answer) {
      if (!starting_) return end_with(done, std::move(answer));
      parts_.world.loop.post(alive_.guard([this, done, answer = std::move(answer)]() mutable {
        end_with(done, std::move(answer));
      }));
    };
    auto ended = [this, id] { bury(id); };
    auto operation = std::make_unique<Kind>(parts_, std::forward<Arguments>(arguments)...,
                                            std::move(reply), std::move(ended));
    Operation& started = *operation;
    operations_.emplace(id, std::move(operation));
    const bool outer = std::exchange(starting_, true);
    started.start();
    starting_ = outer;
  }

  template <typename Reply>
  void end_with(const std::function<void(Reply)>& done, Reply answer) {
    --unanswered_;
    if constexpr (std::is_same_v<Reply, WriteReply>) {
      --writes_;
      for (const auto& replica : answer.replicas) parts_.metrics.requests.replica(replica.state);
    }
    pace_.answered(parts_.world.loop.now(), in_flight());
    done(std::move(answer));
  }

  // It may be at work still.
  void bury(std::uint64_t id) {
    ended_.push_back(id);
    if (ended_.size() > 1) return;
    parts_.world.loop.post(alive_.guard([this] {
      for (const std::uint64_t one : std::exchange(ended_, {})) operations_.erase(one);
    }));
  }

  Coordination& parts_;
  CopyLister lister_;
  std::size_t unanswered_ = 0, writes_ = 0;  // the second are some of the first
  std::uint64_t operations_begun_ = 0;
  Pace pace_;
  std::unordered_map<std::uint64_t, std::unique_ptr<Operation>> operations_;
  std::vector<std::uint64_t> ended_;
  bool starting_ = false;  // replies wait: none comes inside the call that asks for it
  OwnReads own_reads_;
  Gauge in_flight_gauge_;
  Lifetime alive_;
};

class StoreReplication final : public Replication {
 public:
  StoreReplication(ReplicationWorld world, Random random, StorageIdentity identity,
                   const EpochMark& mark)
      : world_(std::move(world)),
        random_(std::move(random)),
        storage_(identity.id),
        epochs_(std::make_shared<EpochLease>(world_.store, mark, world_.options.epoch_lease(),
                                             kCountersOfLife + random_.below(kEpochJump))),
        replica_(make_replica(
            world_.options, world_.store, identity.id, epochs_,
            [this](const storage::RecordKey& key) {
              if (parts_.observer != nullptr) parts_.observer->record_damaged(key);
            },
            world_.log, world_.metrics)),
        hints_(world_),
        minter_(world_, hints_, identity.id, epochs_),
        latencies_(world_.options.latency_half_life()),
        peers_(world_, *replica_, hints_, latencies_, slow_owners_),
        metrics_(world_.metrics),
        parts_{world_,     *replica_,    hints_,  minter_, peers_,
               latencies_, slow_owners_, random_, metrics_},
        coordinator_(parts_),
        service_(world_, *replica_, hints_, latencies_, slow_owners_,
                 [this](WriteRequest request, std::function<void(WriteReply)> done) {
                   coordinator_.coordinate_here(std::move(request), std::move(done));
                 }),
        retry_timer_(world_.loop) {}

  Replica& replica() override { return *replica_; }
  HintLog& hints() override { return hints_; }
  Coordinator& coordinator() override { return coordinator_; }
  NodeLatencies latencies() const override { return latencies_.latencies(); }
  std::uint64_t served() const override { return latencies_.served_count(); }
  void observe(DivergenceObserver* observer) override { parts_.observer = observer; }

  void trust_earlier_lives() override { epochs_->trust_earlier_lives(); }
  void forget_earlier_lives() override { epochs_->forget_earlier_lives(); }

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
  void lease_epochs() {
    epochs_->start(alive_.guard([this](const Status& leased) {
      if (!leased) return retry_timer_.after(kRetryPause, [this] { lease_epochs(); });
      leased_ = true;
      tell_ready();
    }));
  }
  void tell_ready() {
    if (const auto ready = std::exchange(ready_, nullptr)) ready();
  }

  const ReplicationWorld world_;
  Random random_;
  const StorageId storage_;
  const std::shared_ptr<EpochLease> epochs_;
  std::unique_ptr<Replica> replica_;
  StoreHintLog hints_;
  StoreHintMinter minter_;
  LatencyBook latencies_;
  SlowOwners slow_owners_;
  ReplicaClient peers_;
  CoordinationMetrics metrics_;
  Coordination parts_;
  OperationSet coordinator_;
  ReplicaService service_;
  runtime::Timer retry_timer_;
  bool leased_ = false;
  std::function<void()> ready_;
  Lifetime alive_;
};

}  // namespace

Result<std::unique_ptr<Replication>> make_replication(ReplicationWorld world, Random random) {
  auto mark = stored_epoch_mark(world.store);
  if (!mark) return mark.error();
  // The id may become durable before or after the object exists that waits for it.
  struct Waiting {
    std::optional<Status> durable;
    std::function<void(const Status&)> tell;
  };
  auto waiting = std::make_shared<Waiting>();
  const auto identity = open_storage_identity(world.store, random, [waiting](const Status& status) {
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
