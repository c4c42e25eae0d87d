// GossiperDriver: connects the parts of membership, and takes them through the stages of a boot.
//
// A boot begins with what the last one saved. It becomes a member by founding (Founder), by joining
// (Joiner) or, after a restart, once it has asked whether it is a copy (CopyGuard). A member finds
// failures (SwimDriver), exchanges records (RecordSync, SeedSearch), follows the layout
// (LayoutFollower), answers joiners (JoinService) and publishes views (ViewPublisher). The boot
// ends with a goodbye or a refusal. Each part uses only those that are declared before it, and
// reaches later ones through the callbacks that it is given here.
#include "membership/driver/gossiper.h"

#include <algorithm>
#include <utility>

#include "membership/driver/dismissal.h"
#include "membership/driver/format_switch.h"
#include "membership/driver/join_service.h"
#include "membership/driver/joiner.h"
#include "membership/driver/name_claim.h"
#include "membership/driver/seed_search.h"
#include "membership/driver/swim_driver.h"
#include "membership/layout/outdated.h"

namespace parley::membership {
namespace {

// Logs that this node is a member, and each flag that the cluster's own settings overrule.
void log_membership(const GossiperStart& start, const LocalMember& local, const Logger& log) {
  const NodeRecord& self = local.self;
  if (self.rack != start.self.rack) {
    log.warn("membership.rack_stays", {{"is", self.rack}, {"asked", start.self.rack}});
  }
  const std::size_t vnodes = self.ring.slots.size();
  const bool is_asked = start.vnodes != 0 && start.vnodes != ring::kVnodesUsual;
  if (is_asked && vnodes != start.vnodes && self.ring.status == ring::RingStatus::Normal) {
    log.warn("membership.weight_stays", {{"is", vnodes}, {"asked", start.vnodes}});
  }
  log.info("membership.member", {{"cluster", local.cluster.id},
                                 {"members", local.records.member_count()},
                                 {"generation", self.generation}});
  for (const auto& [id, held] : local.records.keyspaces()) {
    const KeyspaceRecord& keyspace = held.record;
    if (start.conflict_rule.value_or(keyspace.conflict_rule) == keyspace.conflict_rule) continue;
    log.warn("membership.conflict_rule_stays", {{"keyspace", keyspace.name},
                                                {"is", to_text(keyspace.conflict_rule)},
                                                {"asked", to_text(*start.conflict_rule)}});
  }
  if (start.redis_compat && !local.records.layout()->redis_compat) {
    log.warn("membership.redis_compat_stays", {{"is", "off"}});
  }
}

class GossiperDriver final : public Gossiper {
 public:
  GossiperDriver(const MembershipOptions& options, GossiperStart start,
                 std::optional<SavedState> saved, const BootHistory& history, runtime::Loop& loop,
                 runtime::Network& network, runtime::Rpc& rpc, StateKeeper& keeper, Random random,
                 Logger log, MetricRegistry& metrics);
  Status bind() { return swim_driver_.bind(); }

  void start(std::function<void(const Refusal&)> refused) override;
  void begin_serving() override;
  void set_items(const Bytes& items) override;
  void leave(Duration timeout, std::function<void()> done) override;
  std::string waiting_for() const override;

  ViewPtr view() const override { return views_.shown(); }
  void observe(MembershipObserver* observer) override { views_.observe(observer); }
  std::vector<GossipRow> gossip() const override { return views_.gossip(); }
  bool views_agree() const override { return views_.views_agree(); }
  bool accepts_writes() const override { return founder_.accepts_writes(); }
  std::vector<WaitingJoiner> waiting_joiners() const override { return joins_.waiting_joiners(); }
  std::optional<Endpoint> previous_address() const override { return guard_.previous_address(); }
  bool may_run_twice() const override { return local_.may_run_twice(); }
  ring::RingStatus ring_status() const override { return local_.self.ring.status; }
  std::optional<Duration> clock_off() const override { return clocks_.clock_off(); }
  ClusterTime cluster_time() override { return clocks_.cluster_time(); }
  bool compare_clocks(ClockComparison request) override {
    return clocks_.compare(std::move(request));
  }
  void refresh_clocks(Instant since) override { clocks_.refresh(since); }
  std::optional<DcSkew> dc_skew() const override { return clocks_.dc_skew(); }
  void set_broken_links(const BrokenLinks& links) override { views_.set_broken_links(links); }
  void suspect_evidence(const NodeId& node) override { swim_driver_.suspect_evidence(node); }
  LayoutProposer& layouts() override { return layouts_; }
  std::optional<NodeId> forked_with() const override { return layouts_.forked_with(); }
  void change_keyspace(const KeyspaceId& id, const KeyspaceChange& change, Duration timeout,
                       std::function<void(Result<KeyspaceRecord>)> done) override {
    layouts_.change_keyspace(id, change, timeout, std::move(done));
  }

 private:
  void restore(SavedState saved);
  SavedState snapshot() const;
  void become_member();
  void on_accepted();
  void carry_out(SwimOutbox out);
  void arm();
  void stop();
  void refuse(const Refusal& refusal);
  void save_and_refuse(const Refusal& refusal);

  const GossiperStart start_;
  runtime::Rpc& rpc_;
  Random random_;

  LocalMember local_;
  Swim swim_;
  RecordExchange exchange_;
  StateSaver saver_;
  MemberRpc member_rpc_;
  const GossipWorld world_;

  CopyGuard guard_;
  FormerClusterCheck former_;
  ViewPublisher views_;
  ClockCheck clocks_;
  LayoutFollower layouts_;
  NameClaim name_claim_{world_, views_, layouts_};
  FormatSwitch format_switch_{world_, views_, layouts_};
  SwimDriver swim_driver_;
  JoinService joins_;
  RecordSync sync_;
  Founder founder_;
  SeedSearch seed_search_;
  Joiner joiner_;

  std::function<void(const Refusal&)> refused_;
  runtime::Timer timer_;  // of Join and Swim
  Instant armed_for_{};   // what timer_ waits for, while it does
  Lifetime lifetime_;
};

GossiperDriver::GossiperDriver(const MembershipOptions& options, GossiperStart start,
                               std::optional<SavedState> saved, const BootHistory& history,
                               runtime::Loop& loop, runtime::Network& network, runtime::Rpc& rpc,
                               StateKeeper& keeper, Random random, Logger log,
                               MetricRegistry& metrics)
    : start_(std::move(start)),
      rpc_(rpc),
      random_(std::move(random)),
      local_(start_, history.nonce, saved),
      swim_(swim_options(options), start_.self.node, history, random_.fork("swim")),
      exchange_(local_.self, local_.records, swim_, [this] { return saver_.commits(); }),
      saver_(loop, keeper, local_, exchange_, [this] { return snapshot(); }),
      member_rpc_(loop, rpc, local_, start_.cluster_name, [this] { return guard_.is_in_doubt(); }),
      world_{options,
             start_,
             loop,
             random_,
             log,
             local_,
             member_rpc_,
             saver_,
             [this](SwimOutbox out) { carry_out(std::move(out)); },
             [this] { become_member(); },
             [this](const Refusal& refusal) { refuse(refusal); },
             [this](const Refusal& refusal) { save_and_refuse(refusal); }},
      guard_(world_, history, swim_, exchange_,
             {[this](const MemberSync& message) { return layouts_.hear_of_self(message.layout); },
              [this](const NodeId& node, const Endpoint& at) { sync_.sync_with(node, at); },
              [this] { on_accepted(); }}),
      former_(world_),
      views_(world_, rpc, swim_, guard_, former_, metrics),
      clocks_(
          world_, views_, [this](const NodeId& node) { suspect_evidence(node); }, metrics),
      layouts_(world_, rpc, swim_, exchange_, guard_, views_, clocks_.samples()),
      swim_driver_(world_, network, swim_, exchange_, guard_, former_, clocks_, metrics),
      joins_(world_, swim_, views_, [this] { return joiner_.join(); }),
      sync_(world_, swim_, exchange_, guard_, views_, layouts_, metrics),
      founder_(world_, exchange_, guard_, views_, layouts_, [this] { joiner_.start(true); }),
      seed_search_(world_, swim_, exchange_, guard_, sync_, founder_),
      joiner_(world_, guard_, founder_, layouts_.admissions(), layouts_.room(), [this] { arm(); }),
      timer_(loop) {
  if (saved) restore(std::move(*saved));
}

void GossiperDriver::restore(SavedState saved) {
  guard_.restore(saved);
  const KnownBoots boots{saved.marks, saved.later_boots};
  saver_.set_saved_boots(boots);
  exchange_.remember(boots);
  for (const NodeRecord& record : saved.nodes) {
    if (record.node != local_.self.node) local_.records.merge(record);
  }
  for (const HeldKeyspace& keyspace : saved.keyspaces) local_.records.merge(keyspace);
  if (local_.was_member) local_.records.merge(local_.self);
  local_.records.merge(saved.layout);
  SwimOutbox unused;
  layouts_.follow(unused);
}

SavedState GossiperDriver::snapshot() const {
  SavedState state;
  state.cluster = local_.cluster.id;
  state.cluster_name = start_.cluster_name;
  state.cluster_key = local_.cluster_key;
  state.joined = local_.is_member;
  state.nodes = local_.records.all_nodes();
  state.keyspaces = local_.records.all_keyspaces();
  state.layout = local_.records.layout();
  state.voter = local_.voter;
  KnownBoots boots = exchange_.known_boots();
  state.marks = std::move(boots.marks);
  state.later_boots = std::move(boots.later);
  guard_.save_into(state);
  return state;
}

void GossiperDriver::start(std::function<void(const Refusal&)> refused) {
  refused_ = std::move(refused);
  joins_.serve();
  former_.serve();
  sync_.serve();
  swim_driver_.serve();
  clocks_.serve(rpc_);
  rpc_.on_peer_broken(
      lifetime_.guard([this](const NodeId& node, const Endpoint&) { suspect_evidence(node); }));
  rpc_.exchange_commits([this] { return saver_.commits(); },
                        [this](const runtime::PeerBoot& peer, std::uint64_t commits) {
                          Claim boot = boot_of(peer);
                          boot.commits = commits;
                          swim_.heard_commits(boot);
                        });
  rpc_.admit_members([this](const auto& caller, bool asks) { return views_.admits(caller, asks); });
  if (!local_.was_member) return joiner_.start(false);
  member_rpc_.update_identity();
  if (local_.records.member_count() < 2) return founder_.restart_alone();
  guard_.rejoin();
}

void GossiperDriver::become_member() {
  former_.on_member();
  log_membership(start_, local_, world_.log);
  const Records& records = local_.records;
  const Instant now = world_.loop.now();
  SwimOutbox out;
  swim_.set_digests(now, records.view_digest(), records.ring()->digest());
  for (const auto& [node, record] : records.nodes()) {
    if (node == local_.self.node || record.ring.has_left()) continue;
    swim_.learn(now, record.peer(), exchange_.claim_of(record), out);
  }
  layouts_.follow(out);
  views_.publish();
  sync_.announce();
  carry_out(std::move(out));
  seed_search_.search();
  saver_.keep_saving_marks();
}

// The others hear of this boot's record at once, even where datagrams do not pass.
void GossiperDriver::on_accepted() {
  views_.publish_first();
  sync_.announce_anew();
  arm();
}

void GossiperDriver::begin_serving() {
  if (local_.self.serves) return;
  guard_.on_rebuilt();
  local_.self.serves = true;
  ++local_.self.version;
  if (local_.is_member || local_.was_member) local_.records.merge(local_.self);
  if (!local_.is_member) return;  // become_member() tells the others
  saver_.save();
  views_.publish();
  // Now that this node is ready, another one may be stopped. Quorums then need this one at once.
  sync_.announce_ring();
}

void GossiperDriver::set_items(const Bytes& items) {
  if (local_.self.items == items || !local_.is_member) return;
  local_.self.items = items;
  ++local_.self.version;
  local_.records.merge(local_.self);
  views_.publish();
  sync_.announce_ring();
}

void GossiperDriver::carry_out(SwimOutbox out) {
  swim_driver_.send(out);
  for (const auto& sync : out.syncs) sync_.sync_with(sync.node, sync.at);
  sync_.take_waiting(out);
  if (out.copy_at) guard_.on_copy_at(*out.copy_at);
  if (!out.covered_boots.empty()) guard_.on_covered_boots(out.covered_boots);
  if (out.nonce_learned) saver_.save();
  if (out.boot_may_be_over) saver_.save_marks();
  if (out.changed || !out.returned.empty()) views_.publish(out.returned);
  for (const OtherBoot& other : out.other_boots) guard_.on_other_boot(other);
  arm();
}

void GossiperDriver::arm() {
  if (local_.is_stopping) return;
  Instant wake = Instant::max();
  if (const Join* join = joiner_.join()) wake = join->next_wake();
  if (local_.is_member) wake = std::min(wake, swim_.next_wake());
  // Most datagrams change nothing about the next wake-up.
  if (timer_.pending() && wake == armed_for_) return;
  armed_for_ = wake;
  if (wake == Instant::max()) return timer_.cancel();
  timer_.at(std::max(wake, world_.loop.now()), [this] {
    joiner_.tick();
    swim_driver_.tick();
    arm();
  });
}

std::string GossiperDriver::waiting_for() const {
  if (former_.found()) return "its operator: " + way_back(*former_.found());
  if (!guard_.is_accepted()) return guard_.acceptance().waiting_for();
  if (local_.is_member) return local_.lacks_data ? guard_.acceptance().waiting_for() : "";
  if (const Join* join = joiner_.join()) return join->waiting_for();
  return local_.was_member ? kAwaitsAcceptance : "the start";
}

void GossiperDriver::stop() {
  local_.is_stopping = true;
  timer_.cancel();
  guard_.stop();
  saver_.stop();
  seed_search_.stop();
}

void GossiperDriver::leave(Duration timeout, std::function<void()> done) {
  if (!local_.takes_part()) return world_.loop.post(lifetime_.guard(std::move(done)));
  SwimOutbox out;
  swim_.leave(world_.loop.now(), out);
  carry_out(std::move(out));
  stop();
  swim_driver_.repeat_goodbye(timeout, [this, done = std::move(done)] {
    saver_.flush();  // not earlier, since peers send writes until they hear the goodbye
    done();
  });
}

void GossiperDriver::refuse(const Refusal& refusal) {
  if (!refused_) return;
  const auto tell = std::exchange(refused_, nullptr);
  world_.log.debug("membership.refused", {{"reason", refusal.error.message}});
  stop();
  if (refusal.exclusion == Exclusion::Kind::None) return tell(refusal);
  world_.log.warn("membership.place_lost", {{"now", "this node saves that, and then exits"}});
  views_.withdraw();
  start_.save_exclusion({refusal.exclusion, local_.self.node},
                        lifetime_.guard([tell, refusal] { tell(refusal); }));
}

void GossiperDriver::save_and_refuse(const Refusal& refusal) {
  stop();
  views_.withdraw();
  saver_.save([this, refusal] { refuse(refusal); });
}

}  // namespace

Result<std::unique_ptr<Gossiper>> make_gossiper(const MembershipOptions& options,
                                                GossiperStart start, runtime::Loop& loop,
                                                runtime::Network& network, runtime::Rpc& rpc,
                                                StateKeeper& keeper, Random random, Logger log,
                                                MetricRegistry& metrics) {
  if (const Status member = check_not_dismissed(start); !member) return member.error();
  std::optional<SavedState> saved;
  if (start.state) {
    auto decoded = decode_state(*start.state);
    if (!decoded.ok()) return decoded.error();
    saved = std::move(*decoded);
    if (saved->cluster_name != start.cluster_name) {
      return Error{ErrorCode::InvalidArgument,
                   "the data directory belongs to cluster '" + saved->cluster_name + "', not to '" +
                       start.cluster_name + "': correct --cluster, or --data-dir"};
    }
    // This node had a cluster of its own before it took the place of a member of another one.
    const bool own =
        std::any_of(saved->nodes.begin(), saved->nodes.end(),
                    [&start](const NodeRecord& record) { return record.node == start.self.node; });
    if (saved->joined && !own) saved.reset();
  }
  if (saved) {
    if (saved->joined && saved->layout == nullptr)
      return invalid("the saved membership state has no layout");
    const Status allowed = check_formats(start.features, saved->formats());
    if (!allowed.ok()) return allowed.error();
  }
  const BootHistory history = history_at_start(start, saved, keeper.commits(), random);
  auto gossiper =
      std::make_unique<GossiperDriver>(options, std::move(start), std::move(saved), history, loop,
                                       network, rpc, keeper, std::move(random), log, metrics);
  const Status bound = gossiper->bind();
  if (!bound.ok()) return bound.error();
  return std::unique_ptr<Gossiper>(std::move(gossiper));
}

}  // namespace parley::membership
