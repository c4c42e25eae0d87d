#include "node/node.h"

#include "api/admin/fault_desk.h"
#include "api/kv/background_queue.h"
#include "api/pubsub/broker.h"
#include "base/hash.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "node/aborted_joins.h"
#include "node/administration.h"
#include "node/changes/ring_changes.h"
#include "node/clock_trouble.h"
#include "node/link_watch.h"
#include "node/listeners.h"
#include "node/port_offers.h"
#include "node/refusal_watch.h"
#include "node/seed_book.h"
#include "node/self_description.h"
#include "node/start/start_driver.h"
#include "node/store_state_keeper.h"
#include "repair/purge/purge.h"
#include "repair/repair.h"
#include "replication/batch/batch_finisher.h"
#include "replication/feed/feed.h"
#include "replication/replication.h"
#include "runtime/rpc/rpc.h"
#include "storage/store_admin.h"

namespace parley::node {
namespace {

constexpr Duration kGoodbyeTimeout = 500ms;
constexpr Duration kDrainPoll = 20ms;

// Members are destroyed in the reverse of the order in which they are built: from the
// listeners down to the store.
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
                    ? std::make_unique<api::FaultDesk>(loop, network, random_.fork("faults"), log_,
                                                       metrics, events_.stall)
                    : nullptr),
        loop_(faults_ ? faults_->loop() : loop),
        security_({config, loop, faults_ ? faults_->network() : network, network, log_, metrics},
                  random_),
        store_(faults_ ? faults_->wrap(std::move(store)) : std::move(store)),
        seeds_(
            config.seeds,
            {{config.listen, config.peer_port}, config.reached_at(), config.machine_addresses},
            resolver, [this] { return misses_members(view()); }, loop_, log_),
        drain_timer_(loop_) {
    start_.start();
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
  api::FaultDesk* fault_desk() override { return faults_.get(); }
  void heed(const client::RingOrder& order,
            std::function<void(Result<std::string>)> done) override {
    if (!change_) return done(Error{ErrorCode::NotReady, *not_ready(), 500});
    change_->heed(order, std::move(done));
  }

  void view_changed(const membership::ViewPtr& view) override;
  void member_returned(const NodeId&) override {}

 private:
  Result<StartDriver::Parts> build();
  Status build_membership();
  Status build_floors();
  Status build_purge();
  Status build_api();
  api::KvWorld kv_world();
  void announce();
  std::string wait_details() const;
  membership::ViewPtr serving_view() const { return boot_.has_valid_copies() ? view() : nullptr; }
  api::UserService* users() const { return admin_ ? admin_->users() : nullptr; }
  void drain(Instant until, std::function<void()> done);

  const NodeConfig& config_;
  runtime::KjPort& kj_;
  Random random_;
  const Logger log_;
  MetricRegistry& metrics_;
  const NodeEvents events_;
  const std::unique_ptr<api::FaultDesk> faults_;  // null: not allowed
  runtime::Loop& loop_;
  NodeSecurity security_;
  const Instant begun_ = loop_.now();
  bool announced_ = false, drains_redis_ = false;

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
  SeedBook seeds_;
  StartDriver start_{{.config = config_,
                      .events = events_,
                      .loop = loop_,
                      .store = *store_,
                      .seeds = seeds_,
                      .random = random_,
                      .log = log_,
                      .open_ports = [this] { return build(); },
                      .on_has_data = [this] { view_changed(view()); }}};
  StartMachine& boot_ = start_.machine();
  const NodeIdentity& identity_ = boot_.identity();
  std::unique_ptr<runtime::Rpc> rpc_;
  std::optional<RefusalWatch> refusal_watch_;
  std::unique_ptr<membership::Gossiper> gossiper_;
  std::optional<LinkWatch> link_watch_;
  std::unique_ptr<replication::Replication> replication_;
  std::unique_ptr<replication::Feed> feed_;
  std::unique_ptr<repair::Repair> repair_;
  std::unique_ptr<repair::Purge> purge_;
  std::optional<AbortedJoins> aborted_joins_;
  std::unique_ptr<RingChanges> change_;
  std::unique_ptr<Administration> admin_;
  std::unique_ptr<api::pubsub::Broker> broker_;
  std::unique_ptr<api::kv::BackgroundQueue> background_;
  std::unique_ptr<Listeners> listeners_;
  std::unique_ptr<PortOffers> offers_;  // null until the ports are open
  runtime::Timer drain_timer_;
  Lifetime lifetime_;
};

Result<StartDriver::Parts> WiredNode::build() {
  for (const auto step : {&WiredNode::build_membership, &WiredNode::build_floors,
                          &WiredNode::build_purge, &WiredNode::build_api}) {
    if (const Status built = (this->*step)(); !built) return built.error();
  }
  return StartDriver::Parts{*gossiper_, *replication_, *repair_, users() != nullptr};
}

Status WiredNode::build_membership() {
  const Endpoint peer{config_.listen, config_.peer_port};
  auto rpc =
      runtime::make_rpc(config_.rpc, {identity_.node, identity_.generation, {}, config_.cluster},
                        peer, loop_, security_.peers(), log_.on_floor("runtime"), metrics_,
                        config_.reached_at(), api::room_for_strangers(config_.files_most));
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
  start.on_doubt = [this](Generation later) { start_.perform(boot_.on_doubt(later)); };
  start.on_view_hidden = [this] { boot_.on_view(false); };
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
  const auto max_offset = [this] { return config_.membership.max_clock_offset(); };
  const replication::Timekeeper::Clocks clocks{
      .cluster_time = [this] { return gossiper_->cluster_time(); },
      .trouble = [this, max_offset] { return clock_trouble(gossiper_->clock_off(), max_offset()); },
      .compare = [this](auto request) { return gossiper_->compare_clocks(std::move(request)); },
      .refresh = [this](Instant since) { gossiper_->refresh_clocks(since); },
      .offset = [this] { return gossiper_->clock_off(); },
      .dc_skew = [this] { return gossiper_->dc_skew(); },
      .view = [this] { return view(); },
      .max_offset = max_offset};
  auto replication = replication::make_replication(
      {config_.replication, loop_, *rpc_, *store_, [this] { return serving_view(); },
       [this] { return gossiper_->accepts_writes() && (!boot_.is_stopping() || drains_redis_); },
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
      replication_->coordinator(), config_.replication.max_key_bytes(), metrics_);
  repair_ = repair::make_repair(
      {config_.repair, loop_, *rpc_, *store_, replication_->replica(), replication_->hints(),
       [this] { return view(); }, log_.on_floor("repair"), metrics_, replication_->pacer()},
      random_.fork("repair"));
  store_->observe(repair_.get());
  replication_->observe(repair_.get());
  gossiper_->observe(&start_);  // It comes first, since the others ask whether the node serves.
  gossiper_->observe(repair_.get());
  gossiper_->observe(this);
  aborted_joins_.emplace(loop_, *rpc_, *store_, std::bind_front(&WiredNode::view, this), log_);
  // Its process ends as if it had been told to, once the others know.
  const auto leave_for_good = [this] {
    aborted_joins_->has_left();
    if (!boot_.is_stopping() && events_.left) events_.left();
  };
  change_ = std::make_unique<RingChanges>(RingChanges::World{config_.membership, loop_, *rpc_,
                                                             *store_, *gossiper_, *replication_,
                                                             *repair_, log_, leave_for_good});
  return Done{};
}

Status WiredNode::build_purge() {
  const auto stored = repair::PurgeState::of(*store_);
  if (!stored) return stored.error();
  repair::PurgeWorld world{
      .options = config_.purge,
      .loop = loop_,
      .rpc = *rpc_,
      .store = *store_,
      .replication = *replication_,
      .repair = *repair_,
      .view = [this] { return view(); },
      .serves = [this] { return serving_view() != nullptr; },
      .mark_rebuild = [this](auto done) { start_.on_old_disk_judged(std::move(done)); },
      .restart =
          [this](const Error& why) {
            start_.perform(boot_.on_refused({.error = why, .restarts = true}));
          },
      .log = log_.on_floor("repair"),
      .metrics = metrics_,
      .is_in_doubt = [this] { return boot_.may_run_twice(); },
      .on_missed_purge = [this] { boot_.on_missed_purge(); }};
  purge_ = std::make_unique<repair::Purge>(std::move(world), *stored);
  return Done{};
}

Status WiredNode::build_api() {
  const auto users_ready = [this] {
    boot_.on_users_ready();
    announce();
  };
  admin_ = std::make_unique<Administration>(
      Administration::World{config_, identity_, begun_, loop_, *rpc_, *store_, *gossiper_,
                            *replication_, *repair_, *purge_, change_->for_admin(), security_,
                            refusal_watch_->refusals(), faults_.get(),
                            [this] { return serving_view(); }, [this] { return not_ready(); },
                            users_ready, log_, metrics_},
      seeds_, random_);
  if (Status started = admin_->start(); !started) return started;
  broker_ = std::make_unique<api::pubsub::Broker>(
      loop_, *rpc_, [this] { return view(); }, metrics_, config_.serve.max_client_bytes());
  background_ = std::make_unique<api::kv::BackgroundQueue>(loop_, replication_->coordinator(),
                                                           config_.replication.max_in_flight(),
                                                           metrics_, [this] { return view(); });
  listeners_ = std::make_unique<Listeners>(
      Listeners::World{config_, kv_world(), admin_->cluster(), security_, [this] { return view(); },
                       [this] { return not_ready(); }, kj_, log_, metrics_, *store_,
                       events_.socket_wait, *replication_->request_log()});
  admin_->add_conditions([this](auto& to) { listeners_->add_conditions(to); });
  if (events_.opens_ports) events_.opens_ports();
  if (Status opened = listeners_->open(); !opened) return opened;
  offers_ = std::make_unique<PortOffers>(config_, loop_, *gossiper_, *listeners_);
  return Done{};
}

api::KvWorld WiredNode::kv_world() {
  return {config_.serve,
          loop_,
          replication_->coordinator(),
          [this] { return boot_.takes_requests() ? view() : nullptr; },
          [this] { return not_ready().value_or("this node has failed"); },
          security_.authenticator(),
          admin_->editor(),
          *broker_,
          *feed_,
          *background_,
          degraded_reads_,
          replication_->time()};
}

std::string WiredNode::wait_details() const {
  switch (boot_.state()) {
    case StartMachine::State::NoView: return gossiper_->waiting_for();
    case StartMachine::State::OldDisk: return has_old_disk(purge_->awaited_co_owner());
    case StartMachine::State::Joining: return change_->join_state();
    case StartMachine::State::Serving: return {};
    default: return start_.wait_details();
  }
}

// A node that the members refuse, or that looks for them after a move, should get no clients
// either. It still serves those that come, as it would if it were cut off.
std::optional<std::string> WiredNode::not_ready() const {
  if (const auto view = this->view(); view && !boot_.is_stopping()) {
    if (auto refused = refusal_watch_->refusals().not_ready(*view)) return refused;
  }
  if (auto reason = wait_reason(boot_, wait_details())) return reason;
  if (gossiper_->ring_status() == ring::RingStatus::Left) return "this node has left its cluster";
  return awaits_majority(*gossiper_, loop_.now() - begun_, config_.membership.takeover_timeout());
}

void WiredNode::view_changed(const membership::ViewPtr& view) {
  if (faults_ && view && config_.wan_delay > 0ns)
    faults_->simulate_wan(*view, view->find(view->self)->record.dc, config_.wan_delay);
  if (view) feed_->view_changed(*view);
  if (view != nullptr) replication_->batches()->view_changed(*view);
  change_->view_changed();
  boot_.on_ring_status(change_->joins());
  purge_->view_changed();
  if (users() != nullptr) users()->catch_up();
  announce();
}

void WiredNode::announce() {
  const auto view = this->view();
  const bool is_ready = !boot_.is_stopping() && boot_.state() == StartMachine::State::Serving;
  if (offers_ && !boot_.is_over()) offers_->update(is_ready);
  if (!is_ready || std::exchange(announced_, true)) return;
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
  if (boot_.is_stopping() && !boot_.is_over()) return;
  boot_.on_stop();
  // There is nothing to serve, or not any more.
  if (boot_.is_over() || !listeners_) return loop_.post(std::move(done));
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
  start_.perform(boot_.on_drained());
  gossiper_->leave(kGoodbyeTimeout, [this, done = std::move(done)] {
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
  return std::make_unique<WiredNode>(config, std::move(store), loop, network, kj, std::move(random),
                                     log, metrics, std::move(events), resolver);
}

}  // namespace parley::node
