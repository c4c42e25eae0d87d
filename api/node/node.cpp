#include "api/node/node.h"

#include "api/kv/background_queue.h"
#include "api/node/aborted_joins.h"
#include "api/node/administration.h"
#include "api/node/changes/ring_changes.h"
#include "api/node/clock_trouble.h"
#include "api/node/earlier_place.h"
#include "api/node/erasing_node.h"
#include "api/node/link_watch.h"
#include "api/node/listeners.h"
#include "api/node/next_life.h"
#include "api/node/node_identity.h"
#include "api/node/port_offers.h"
#include "api/node/readiness.h"
#include "api/node/rebuild_mark.h"
#include "api/node/refusal_watch.h"
#include "api/node/ring_entry.h"
#include "api/node/seed_book.h"
#include "api/node/self_description.h"
#include "api/node/store_state_keeper.h"
#include "api/pubsub/broker.h"
#include "api/server/admin/fault_desk.h"
#include "base/hash.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "repair/purge/purge.h"
#include "repair/repair.h"
#include "replication/batch/batch_finisher.h"
#include "replication/feed/feed.h"
#include "replication/replication.h"
#include "runtime/rpc/rpc.h"
#include "storage/store_admin.h"

namespace parley::api {
namespace {

constexpr Duration kGoodbyePatience = 500ms;
constexpr Duration kDrainPoll = 20ms;

// Members are destroyed in the reverse of the order in which they are built: from the clients'
// face down to the store.
class WiredNode final : public Node, public membership::MembershipObserver {
 public:
  WiredNode(const NodeConfig& config, std::unique_ptr<storage::Store> store, runtime::Loop& loop,
            runtime::Network& network, runtime::KjPort& kj, Random random, Logger log,
            MetricRegistry& metrics, NodeEvents events, runtime::Resolver* resolver)
      : config_(config),
        kj_(kj),
        random_(std::move(random)),
        log_(log.on_floor("api")),
        metrics_(metrics),
        events_(std::move(events)),
        faults_(config.allow_faults
                    ? std::make_unique<FaultDesk>(loop, network, random_.fork("faults"), log_,
                                                  metrics, events_.stall)
                    : nullptr),
        loop_(faults_ ? faults_->loop() : loop),
        security_({config, loop, faults_ ? faults_->network() : network, network, log_, metrics},
                  random_),
        store_(faults_ ? faults_->wrap(std::move(store)) : std::move(store)),
        rebuild_mark_(*store_, loop_, log_),
        seeds_(
            config.seeds,
            {{config.listen, config.peer_port}, config.reached_at(), config.machine_addresses},
            resolver, [this] { return misses_members(view()); }, loop_, log_),
        drain_timer_(loop_) {
    keep_secured_mark(config_, *store_, lifetime_.guard([this](const Status& kept) {
      kept ? begin() : loop_.post(lifetime_.guard([this, kept] { fail(kept.error()); }));
    }));
  }
  // What waits in the store refers to the parts that are destroyed before it.
  ~WiredNode() override { store_->finish(); }

  void stop(std::function<void()> done) override;
  std::optional<std::string> not_ready() const override;
  std::string metrics_text() const override { return listeners_ ? listeners_->metrics_text() : ""; }
  void keys_changed() override {
    security_.keys_changed();
    if (rpc_) rpc_->reconnect();
    if (refusal_watch_) refusal_watch_->set_secrets(config_.keys.secrets);
    if (users() != nullptr) users()->set_secrets(config_.keys.secrets);
  }
  membership::ViewPtr view() const override { return gossiper_ ? gossiper_->view() : nullptr; }
  membership::LayoutProposer* layouts() override {
    return gossiper_ ? &gossiper_->layouts() : nullptr;
  }
  FaultDesk* fault_desk() override { return faults_.get(); }
  void heed(const RingOrder& order, std::function<void(Result<std::string>)> done) override {
    if (!change_) return done(Error{ErrorCode::NotReady, "this node is starting", 500});
    change_->heed(order, std::move(done));
  }

  void view_changed(const membership::ViewPtr& view) override;
  void member_returned(const NodeId&) override {}

 private:
  void begin();
  Status build();
  Status build_floors();
  Status build_membership();
  Status build_purge();
  Status build_face();
  void announce();
  KvWorld kv_world();
  void fail(const Error& error);
  void refused(const membership::Refusal& refusal);
  void begin_entry();
  void end_rebuild();
  void begin_serving();
  Readiness readiness(const membership::ViewPtr& view) const;
  // The view, or nullptr while this node is not ready for that kind of work.
  membership::ViewPtr view_if(bool (*is_enough)(Readiness)) const {
    auto current = view();
    if (!is_enough(readiness(current))) current = nullptr;
    return current;
  }
  membership::ViewPtr serving_view() const { return view_if(has_valid_copies); }
  UserService* users() const { return admin_ ? admin_->users() : nullptr; }
  void drain(Instant until, std::function<void()> done);

  const NodeConfig& config_;
  runtime::KjPort& kj_;
  Random random_;
  const Logger log_;
  MetricRegistry& metrics_;
  const NodeEvents events_;
  const std::unique_ptr<FaultDesk> faults_;  // null: not allowed
  runtime::Loop& loop_;
  NodeSecurity security_;
  const Instant begun_ = loop_.now();
  NodeIdentity identity_;
  bool announced_ = false, stopping_ = false, failed_ = false;
  bool drains_redis_ = false;

  const Gauge build_info_{metrics_,
                          "build_info",
                          "Always 1; the labels say what runs.",
                          [] { return 1.0; },
                          {{"version", PARLEY_VERSION}}};
  const Gauge ready_{metrics_, "ready",
                     "1 while this node should get clients; /readyz says why not.",
                     [this] { return not_ready() ? 0.0 : 1.0; }};
  Counter degraded_reads_{metrics_, "degraded_reads_total",
                          "Gets and pages of keys that fell back to a lower level."};

  std::unique_ptr<storage::Store> store_;
  StoreStateKeeper keeper_{*store_, loop_, log_};
  StoreStateKeeper exclusion_{*store_, loop_, log_, membership::kExclusionName};
  RebuildMark rebuild_mark_;
  NextLife next_life_{{loop_, *store_, rebuild_mark_, identity_, log_, events_.begin_again,
                       [this](const Error& error) { fail(error); }}};
  SeedBook seeds_;
  std::unique_ptr<runtime::Rpc> rpc_;
  std::optional<RefusalWatch> refusal_watch_;
  std::unique_ptr<membership::Gossiper> gossiper_;
  std::optional<LinkWatch> link_watch_;
  std::unique_ptr<replication::Replication> replication_;
  std::unique_ptr<replication::Feed> feed_;
  std::unique_ptr<repair::Repair> repair_;
  std::unique_ptr<repair::Purge> purge_;
  std::unique_ptr<RingEntry> entry_;       // null: nothing was missing when this life began
  std::unique_ptr<EarlierPlace> earlier_;  // null: no other process can have this disk
  std::optional<AbortedJoins> aborted_joins_;
  std::unique_ptr<RingChanges> change_;
  std::unique_ptr<Administration> admin_;
  std::unique_ptr<pubsub::Broker> broker_;
  std::unique_ptr<kv::BackgroundQueue> background_;
  std::unique_ptr<Listeners> listeners_;
  std::unique_ptr<PortOffers> offers_;  // null until the ports are open
  runtime::Timer drain_timer_;
  Lifetime lifetime_;
};

void WiredNode::fail(const Error& error) {
  stopping_ = failed_ = true;
  if (entry_) entry_->stop();
  if (events_.failed) events_.failed(error);
}

void WiredNode::refused(const membership::Refusal& refusal) {
  stopping_ = failed_ = true;
  if (entry_) entry_->stop();
  next_life_.prepare(refusal);
}

void WiredNode::end_rebuild() {
  identity_.rebuilding = false;
  const auto compared = repair_->comparisons();
  log_.info("node.rebuilt", {{"node", identity_.node},
                             {"co_owners", compared.co_owners},
                             {"damaged_there", compared.damaged_there},
                             {"storage_id", to_text(replication_->replica().storage_id())}});
  begin_serving();
}

void WiredNode::begin_serving() {
  gossiper_->begin_serving();
  view_changed(view());
}

void WiredNode::begin() {
  begin_life(*store_, random_, lifetime_.guard([this](Result<NodeIdentity> identity) {
    if (!identity.ok()) return fail(identity.error());
    identity_ = *identity;
    if (const Status begun = build(); !begun.ok()) fail(begun.error());
  }));
}

Status WiredNode::build() {
  if (Status built = build_floors(); !built) return built;
  if (Status built = build_face(); !built) return built;
  // A member that cannot mint yet would refuse its first writes: join the others only after.
  replication_->when_ready([this] {
    // To the others a process that was paused or cut off looks like one that crashed.
    if (gossiper_->may_run_twice()) replication_->forget_earlier_lives();
    const auto join = [this] {
      if (stopping_) return;
      gossiper_->start(
          lifetime_.guard([this](const membership::Refusal& refusal) { refused(refusal); }));
    };
    seeds_.when_heard([this, join] { when_fit_to_return(*store_, lifetime_.guard(join)); });
    repair_->start();
    begin_entry();
  });
  return Done{};
}

void WiredNode::begin_entry() {
  if (!identity_.rebuilding && gossiper_->may_run_twice()) {
    earlier_ = std::make_unique<EarlierPlace>(
        EarlierPlaceWorld{loop_, *gossiper_, *repair_, *store_, config_.membership.copy_patience(),
                          log_, [this] { begin_serving(); }});
    return earlier_->start();
  }
  if (!identity_.rebuilding) {
    return repair_->when_compared(lifetime_.guard([this] {
      if (trusts_earlier_lives(repair_->comparisons(), log_)) replication_->trust_earlier_lives();
    }));
  }
  entry_ = std::make_unique<RingEntry>(RingEntryWorld{loop_, *gossiper_, *repair_, *replication_,
                                                      rebuild_mark_, identity_.node, log_,
                                                      [this] { end_rebuild(); }});
  entry_->start();
}

Status WiredNode::build_membership() {
  const Endpoint peer{config_.listen, config_.peer_port};
  auto rpc =
      runtime::make_rpc(config_.rpc, {identity_.node, identity_.generation, {}, config_.cluster},
                        peer, loop_, security_.peers(), log_.on_floor("runtime"), metrics_,
                        config_.reached_at(), room_for_strangers(config_.files_most));
  if (!rpc.ok()) return rpc.error();
  rpc_ = std::move(*rpc);
  refusal_watch_.emplace(loop_, *rpc_, config_.keys.secrets, [this] { return view(); });
  membership::GossiperStart start = own_start(config_, identity_);
  start.state = keeper_.stored();
  if (Status read = keep_exclusion(start, exclusion_); !read) return read;
  start.gathers = events_.gathers;
  start.replaces_machine = events_.replaces_machine;
  start.seeds_now = [this] { return seeds_.now(); };
  start.has_records = [this] {
    return store_->holds_data() || rpc_->fence().numbers().mark.millis > 0;
  };
  start.has_new_rights = [this] { return users() != nullptr && users()->table().has_new_rights(); };
  start.in_doubt = lifetime_.guard([this](Generation later) { next_life_.doubt(later); });
  start.writes_under_way = [this] {
    return replication_ && replication_->coordinator().writes_in_flight() > 0;
  };
  start.disk_use = [this] {
    return membership::DiskUse{store_->room().free_bytes, store_->admin()->keyspace_bytes()};
  };
  auto gossiper = membership::make_gossiper(
      config_.membership, std::move(start), loop_, security_.peers(), *rpc_, keeper_,
      random_.fork("membership"), log_.on_floor("membership"), metrics_);
  if (!gossiper.ok()) return gossiper.error();
  gossiper_ = std::move(*gossiper);
  link_watch_.emplace(loop_, *rpc_, *gossiper_, log_, metrics_);
  return Done{};
}

Status WiredNode::build_floors() {
  if (Status built = build_membership(); !built) return built;
  const replication::Timekeeper::Clocks clocks{
      [this] { return gossiper_->cluster_time(); },
      [this] { return clock_trouble(gossiper_->clock_off(), config_.membership.clock_off_most()); },
      [this](auto request) { return gossiper_->compare_clocks(std::move(request)); },
      [this](Instant since) { gossiper_->refresh_clocks(since); },
      [this] { return gossiper_->clock_off(); },
      [this] { return gossiper_->dc_skew(); },
      [this] { return view(); },
      [this] { return config_.membership.clock_off_most(); }};
  auto replication = replication::make_replication(
      {config_.replication, loop_, *rpc_, *store_, [this] { return serving_view(); },
       [this] { return gossiper_->accepts_writes() && (!stopping_ || drains_redis_); },
       [this](const NodeId& node) { gossiper_->suspect_evidence(node); },
       log_.on_floor("replication"), metrics_,
       replication::Timekeeper(loop_, config_.replication, rpc_->fence().numbers(), clocks),
       [this] { return !change_ || change_->keeps_hints(); }},
      random_.fork("replication"));
  if (!replication.ok()) return replication.error();
  replication_ = std::move(*replication);
  feed_ = std::make_unique<replication::Feed>(
      replication::LogService::World{
          loop_, *rpc_, store_->change_logs(), [this] { return serving_view(); },
          hash64(random_.secret("feed"), identity_.generation), identity_.rebuilding},
      replication_->coordinator(), config_.replication.key_bytes_most(), metrics_);
  repair_ = repair::make_repair(
      {config_.repair, loop_, *rpc_, *store_, replication_->replica(), replication_->hints(),
       [this] { return view(); }, log_.on_floor("repair"), metrics_, replication_->pacer()},
      random_.fork("repair"));
  store_->observe(repair_.get());
  replication_->observe(repair_.get());
  gossiper_->observe(repair_.get());
  gossiper_->observe(this);
  aborted_joins_.emplace(loop_, *rpc_, *store_, std::bind_front(&WiredNode::view, this), log_);
  // Its process ends as if it had been told to, once the others know.
  const auto leave_for_good = [this] {
    aborted_joins_->has_left();
    if (!stopping_ && events_.left) events_.left();
  };
  change_ = std::make_unique<RingChanges>(RingChanges::World{
      config_.membership, loop_, *rpc_, *store_, *gossiper_, *replication_, *repair_, log_,
      leave_for_good, [this] { return replication_->coordinator().writes_here() > 0; }});
  return build_purge();
}

Status WiredNode::build_purge() {
  const auto stored = repair::PurgeState::of(*store_);
  if (!stored) return stored.error();
  repair::PurgeWorld world{
      config_.purge,
      loop_,
      *rpc_,
      *store_,
      *replication_,
      *repair_,
      [this] { return view(); },
      [this] { return serving_view() != nullptr; },
      [this](auto done) {
        if (!failed_) rebuild_mark_.begin(identity_.generation, std::move(done));
      },
      [this](const Error& why) { refused({.error = why, .begins_again = true}); },
      log_.on_floor("repair"),
      metrics_,
      [this] { return !identity_.rebuilding && gossiper_->may_run_twice(); }};
  purge_ = std::make_unique<repair::Purge>(std::move(world), *stored);
  return Done{};
}

Status WiredNode::build_face() {
  admin_ = std::make_unique<Administration>(
      Administration::World{config_, identity_, begun_, loop_, *rpc_, *store_, *gossiper_,
                            *replication_, *repair_, *purge_, change_->for_admin(), security_,
                            refusal_watch_->refusals(), faults_.get(),
                            [this] { return serving_view(); }, [this] { return not_ready(); },
                            [this] { announce(); }, log_, metrics_},
      seeds_, random_);
  if (Status started = admin_->start(); !started) return started;
  broker_ = std::make_unique<pubsub::Broker>(
      loop_, *rpc_, [this] { return view(); }, metrics_, config_.serve.max_client_bytes());
  background_ = std::make_unique<kv::BackgroundQueue>(loop_, replication_->coordinator(),
                                                      config_.replication.in_flight_most(),
                                                      metrics_, [this] { return view(); });
  listeners_ = std::make_unique<Listeners>(Listeners::World{
      config_, kv_world(), admin_->cluster(), security_, [this] { return view(); },
      [this] { return not_ready(); }, kj_, log_, metrics_, *store_, events_.socket_wait});
  admin_->add_conditions([this](auto& to) { listeners_->add_conditions(to); });
  if (events_.opens_ports) events_.opens_ports();
  if (Status opened = listeners_->open(); !opened) return opened;
  offers_ = std::make_unique<PortOffers>(config_, loop_, *gossiper_, *listeners_);
  return Done{};
}

KvWorld WiredNode::kv_world() {
  return {config_.serve,
          loop_,
          replication_->coordinator(),
          [this] { return view_if(takes_requests); },
          [this] { return not_ready().value_or("this node has failed"); },
          security_.authenticator(),
          admin_->editor(),
          *broker_,
          *feed_,
          *background_,
          degraded_reads_,
          replication_->time()};
}

Readiness WiredNode::readiness(const membership::ViewPtr& view) const {
  if (failed_) return Readiness::Failed;
  if (view == nullptr || !purge_ || !change_) return Readiness::NoView;
  if (purge_->has_old_disk()) return Readiness::OldDisk;
  if (identity_.rebuilding) return Readiness::Rebuilds;
  if (gossiper_->may_run_twice()) return Readiness::MayRunTwice;
  if (change_->joins()) return Readiness::Joins;
  return users() != nullptr && !users()->is_ready() ? Readiness::AwaitsUsers : Readiness::Ready;
}

std::optional<std::string> WiredNode::not_ready() const {
  constexpr const char* kStarting = "this node is starting";
  const auto view = this->view();
  if (auto refused =
          view && !stopping_ ? refusal_watch_->refusals().not_ready(*view) : std::nullopt)
    return refused;
  switch (stopping_ ? Readiness::Failed : readiness(view)) {
    case Readiness::Failed: return "this node is stopping";
    case Readiness::NoView: {
      const std::string awaited = gossiper_ ? gossiper_->waiting_for() : "";
      return awaited.empty() ? kStarting : "it waits for " + awaited;
    }
    case Readiness::OldDisk: return purge_->old_disk_state();
    case Readiness::Rebuilds: return entry_ ? entry_->state() : kStarting;
    case Readiness::MayRunTwice: return earlier_ ? earlier_->state() : kStarting;
    case Readiness::Joins: return change_->join_state();
    case Readiness::AwaitsUsers: return "it asks the other members for their users";
    case Readiness::Ready: break;
  }
  if (gossiper_->ring_status() == ring::RingStatus::Left) return "this node has left its cluster";
  return awaits_majority(*gossiper_, loop_.now() - begun_, config_.membership.copy_patience());
}

void WiredNode::view_changed(const membership::ViewPtr& view) {
  if (faults_ && view && config_.wan_delay > 0ns)
    faults_->simulate_wan(*view, view->find(view->self)->record.dc, config_.wan_delay);
  if (view) next_life_.note_losses(*view);
  if (view) feed_->view_changed(*view);
  if (view != nullptr) replication_->batches()->view_changed(*view);
  change_->view_changed();
  purge_->view_changed();
  if (users() != nullptr) users()->catch_up();
  announce();
}

void WiredNode::announce() {
  const auto view = this->view();
  if (offers_ && !failed_) offers_->update(!stopping_ && readiness(view) == Readiness::Ready);
  if (announced_ || stopping_ || readiness(view) != Readiness::Ready) return;
  announced_ = true;
  listeners_->open_usual(*view, [this] { announce(); });
  log_.info(
      "node.ready",
      {{"node", identity_.node}, {"generation", identity_.generation}, {"cluster", view->cluster}});
  if (events_.ready) {
    events_.ready(
        "parleyd ready: node " + to_text(identity_.node) + " of cluster " + config_.cluster +
        ", clients at " +
        to_text(Endpoint{config_.reached_at().address, config_.configured_client_port()}));
  }
}

void WiredNode::stop(std::function<void()> done) {
  if (stopping_ && !failed_) return;
  stopping_ = true;
  // There is nothing to serve, or not any more.
  if (failed_ || !listeners_) return loop_.post(std::move(done));
  if (entry_) entry_->stop();
  drains_redis_ = listeners_->redis() != nullptr;
  listeners_->drain();
  if (offers_) offers_->update(false);
  drain(loop_.now() + config_.serve.drain(), std::move(done));
}

// The goodbye comes after the last answer: peers that hear it stop asking this node.
void WiredNode::drain(Instant until, std::function<void()> done) {
  drains_redis_ = offers_ && offers_->is_redis_busy() && loop_.now() < until;
  const std::size_t calls = listeners_->calls_under_way();
  const auto& work = replication_->coordinator();  // an answered write may still owe a hint
  if (calls + work.in_flight() + work.writes_here() > 0 && loop_.now() < until) {
    drain_timer_.after(kDrainPoll, [this, until, done = std::move(done)]() mutable {
      drain(until, std::move(done));
    });
    return;
  }
  // The next life has to doubt as this one does.
  if (!gossiper_->may_run_twice()) end_life(*store_, identity_);
  gossiper_->leave(kGoodbyePatience, [this, done = std::move(done)] {
    // The store writes all that it was given before it closes.
    keeper_.flush();
    if (users() != nullptr) users()->flush();
    done();
  });
}

}  // namespace

std::unique_ptr<Node> make_node(const NodeConfig& config, std::unique_ptr<storage::Store> store,
                                runtime::Loop& loop, runtime::Network& network, runtime::KjPort& kj,
                                Random random, Logger log, MetricRegistry& metrics,
                                NodeEvents events, runtime::Resolver* resolver) {
  if (ErasingNode::is_needed(*store)) {
    return std::make_unique<ErasingNode>(std::move(store), config.purge.erase_old_disk(), loop, log,
                                         events);
  }
  return std::make_unique<WiredNode>(config, std::move(store), loop, network, kj, std::move(random),
                                     log, metrics, std::move(events), resolver);
}

}  // namespace parley::api
