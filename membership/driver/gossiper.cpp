#include "membership/driver/gossiper.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "membership/driver/gossiper_internal.h"
#include "membership/layout/catalog.h"

namespace parley::membership {

namespace {

constexpr Duration kGoodbyePause = 30ms;

SwimOptions swim_options(const MembershipOptions& options) {
  SwimOptions out;
  out.probe_interval = options.probe_interval();
  out.probe_timeout = options.probe_timeout();
  out.indirect_probes = options.indirect_probes();
  out.suspicion_factor = options.suspicion_factor();
  out.suspicion_factor_most = options.suspicion_factor_most();
  out.health_most = static_cast<int>(options.health_most());
  out.dead_probe_interval = options.dead_probe_interval();
  return out;
}

// Behind a wildcard or a translated address others may listen too.
std::optional<Endpoint> exclusive_place(const GossiperStart& start) {
  const bool same_address = start.bind_address.empty() || start.bind_address == start.self.address;
  const bool same_port = start.bind_port == 0 || start.bind_port == start.self.peer_port;
  if (!same_address || !same_port) return std::nullopt;
  return start.self.peer();
}

}  // namespace

GossiperMetrics::GossiperMetrics(MetricRegistry& r)
    : sent(r, "gossip_datagrams_total", "Gossip datagrams.", {{"direction", "sent"}}),
      received(r, "gossip_datagrams_total", "Gossip datagrams.", {{"direction", "received"}}),
      foreign(r, "gossip_foreign_total", "Datagrams of another cluster, refused."),
      damaged(r, "gossip_damaged_total", "Datagrams that failed their checksum, refused."),
      malformed(r, "gossip_malformed_total", "Datagrams that are no gossip of ours, refused."),
      probe_failures(r, "probe_failures_total", "Probes of members believed up that failed."),
      send_failures(r, "gossip_send_failures_total", "Datagrams that the kernel refused."),
      syncs(r, "member_syncs_total", "Exchanges of member records begun.") {}

GossiperDriver::GossiperDriver(const MembershipOptions& options, GossiperStart start,
                               std::optional<SavedState> saved, runtime::Loop& loop,
                               runtime::Network& network, runtime::Rpc& rpc, StateKeeper& keeper,
                               Random random, Logger log, MetricRegistry& metrics)
    : options_(options),
      loop_(loop),
      network_(network),
      rpc_(rpc),
      keeper_(keeper),
      log_(log),
      metrics_(metrics),
      start_(std::move(start)),
      random_(std::move(random)),
      lacks_data_(!start_.self.serves),
      voter_state_(saved ? saved->voter : VoterState{}),
      saved_votes_(voter_state_.votes),
      self_(start_.self),
      lineage_(first_lineage(saved)),
      own_life_(lineage_, exclusive_place(start_), options.copy_patience()),
      swim_(swim_options(options), start_.self.node, lineage_, random_.fork("swim")),
      exchange_(self_, records_, swim_, [this] { return commits(); }),
      desk_(options.join_lease(), options.join_retry()),
      waiting_joiners_(options.join_retry()),
      timer_(loop),
      goodbye_timer_(loop),
      life_timer_(loop),
      marks_timer_(loop),
      seed_timer_(loop) {
  self_.version = std::uint64_t{start_.features} << NodeRecord::kFeaturesAt | 1U;
  if (knows_layouts() && (!saved || lacks_data_)) voter_state_.disk = lineage_.nonce;
  self_.ring = {self_.node, 0, ring::RingStatus::Joining, self_.rack, {}};
  cluster_.name_hash = hash64(start_.cluster_name);
  if (saved) take_up(std::move(*saved));
  for (const auto liveness : {Liveness::Alive, Liveness::Suspect, Liveness::Dead, Liveness::Left}) {
    const auto at = static_cast<std::size_t>(liveness);
    gauges_.push_back(std::make_unique<Gauge>(
        metrics, "members", "Members by liveness as this node sees it, itself included.",
        [this, at] { return static_cast<double>(members_by_state_[at]); },
        MetricLabels{{"state", to_text(liveness)}}));
  }
  gauges_.push_back(std::make_unique<Gauge>(
      metrics, "ring_changing", "1 while this node joins, leaves, or gets another weight or rack.",
      [this] { return self_.ring.moves() ? 1.0 : 0.0; }));
  gauges_.push_back(std::make_unique<Gauge>(
      metrics, "membership_clock_off_seconds",
      "How far this node's wall clock is ahead of the median of the members' clocks; 0: not known.",
      [this] { return to_seconds(clock_off().value_or(Duration{0})); }));
  gauges_.push_back(std::make_unique<Gauge>(
      metrics, "membership_clock_off_milliseconds",
      "The same in milliseconds: the older name of parley_membership_clock_off_seconds.",
      [this] { return static_cast<double>(to_millis(clock_off().value_or(Duration{0}))); }));
  gauges_.push_back(std::make_unique<Gauge>(
      metrics, "membership_clocks_heard",
      "Members whose clocks this node has heard in this life; below half of them its own is not "
      "known to be right.",
      [this] { return static_cast<double>(clocks_.heard_count()); }));
}

GossiperDriver::~GossiperDriver() {
  for (const runtime::Verb verb : served_) rpc_.serve(verb, runtime::Admission::Members, nullptr);
}

std::string GossiperDriver::bind_address() const {
  return start_.bind_address.empty() ? self_.address : start_.bind_address;
}

Status GossiperDriver::bind() {
  auto bound = network_.bind_datagrams(
      {bind_address(), start_.bind_port == 0 ? self_.peer_port : start_.bind_port},
      lifetime_.guard([this](const Endpoint& from, ByteView bytes) { received(from, bytes); }));
  if (!bound.ok()) return bound.error();
  socket_ = std::move(*bound);
  return Done{};
}

void GossiperDriver::start(std::function<void(const Refusal&)> refused) {
  refused_ = std::move(refused);
  serve_all();
  rpc_.on_peer_broken(
      lifetime_.guard([this](const NodeId& node, const Endpoint&) { suspect_evidence(node); }));
  rpc_.exchange_commits([this] { return commits(); },
                        [this](const runtime::PeerLife& peer, std::uint64_t commits) {
                          Claim life = life_of(peer);
                          life.commits = commits;
                          swim_.heard_commits(life);
                        });
  rpc_.admit_members([this](const auto& caller, bool asks) {
    return swim_.admits(life_of(caller), caller.listens_at, asks);
  });
  if (!was_member_) return begin_joining();
  rpc_.set_identity(identity());
  if (records_.member_count() < 2) return begin_alone();
  rejoin();
}

runtime::RpcIdentity GossiperDriver::identity() const {
  return {self_.node, self_.generation, cluster_.id, start_.cluster_name, lineage_.nonce};
}

void GossiperDriver::stop_timers() {
  timer_.cancel();
  life_timer_.cancel();
  marks_timer_.cancel();
  seed_timer_.cancel();
}

void GossiperDriver::refuse(const Refusal& refusal) {
  if (!refused_) return;
  const auto tell = std::exchange(refused_, nullptr);
  log_.debug("membership.refused", {{"reason", refusal.error.message}});
  leaving_ = true;
  stop_timers();
  tell(refusal);
}

void GossiperDriver::call(const Endpoint& to, runtime::Verb verb, Bytes body, Duration timeout,
                          Answer done) {
  calls_.call(to, verb, std::move(body), {.timeout = timeout}, lifetime_.guard(std::move(done)));
}

// Two steps of one change can have the same ring, with another one between them.
std::uint64_t GossiperDriver::ring_step() const {
  if (has_layout()) return stage_id(*records_.layout()) ^ catalog_id(records_.layout());
  const auto& change = records_.change();
  return records_.ring()->digest() ^ (change == nullptr ? 0 : change->id());
}

void GossiperDriver::save(std::function<void()> done) {
  to_save_.push_back(lifetime_.guard(std::move(done)));
  if (saving_.empty()) save_now();
}

// One at a time; what changes meanwhile goes together into the next: a state is as long as the
// cluster is large, and a start learns something of every member.
void GossiperDriver::save_now() {
  saving_ = std::exchange(to_save_, {});
  const SavedState now = state();
  saved_marks_ = now.marks;
  keeper_.save(encode_state(now),
               lifetime_.guard([this, ring = ring_step(), votes = now.voter.votes] {
                 saved_votes_ = votes;
                 saved_ring_ = ring;
                 const auto saved = std::exchange(saving_, {});
                 if (!to_save_.empty()) save_now();
                 for (const auto& done : saved) done();
               }));
}

// Every change is saved in the turn that makes it, so the last save asked for holds all of them.
void GossiperDriver::save_if(bool changed, const std::function<void()>& done) {
  if (changed) return save(done);
  auto& waiting = to_save_.empty() ? saving_ : to_save_;
  if (waiting.empty()) return done();
  waiting.push_back(lifetime_.guard(done));
}

void GossiperDriver::arm() {
  if (leaving_) return;
  Instant wake = Instant::max();
  if (join_) wake = std::min(wake, join_->next_wake());
  if (member_) wake = std::min(wake, swim_.next_wake());
  // Most datagrams change nothing about it.
  if (timer_.pending() && wake == armed_for_) return;
  armed_for_ = wake;
  if (wake == Instant::max()) {
    timer_.cancel();
  } else {
    timer_.at(std::max(wake, loop_.now()), [this] { on_timer(); });
  }
}

void GossiperDriver::on_timer() {
  if (join_) {
    JoinOutbox out;
    join_->set_seeds(seeds());
    join_->on_tick(loop_.now(), out);
    carry_out(std::move(out));
  }
  if (member_ && !leaving_) {
    SwimOutbox out;
    swim_.on_tick(loop_.now(), loop_.lag(), out);
    carry_out(std::move(out));
    if (leaving_) return;
    if (swim_.is_stranger(loop_.now())) return give_way();
    for (const NodeId& node : swim_.forget_contradicted(loop_.now())) records_.forget_age(node);
  }
  arm();
}

void GossiperDriver::received(const Endpoint& from, ByteView bytes) {
  metrics_.received.add();
  if ((!member_ && !first_answers_.is_open() && own_life_.places().empty()) || leaving_) return;
  const auto datagram = decode_datagram(cluster_, bytes);
  if (!datagram.ok()) {
    switch (datagram.error().code) {
      case ErrorCode::WrongCluster:
        metrics_.foreign.add();
        if (const auto caller = namesake_that_pings(cluster_, bytes)) ask_former(*caller, from);
        break;
      case ErrorCode::Damaged: metrics_.damaged.add(); break;
      default: metrics_.malformed.add(); break;
    }
    return;
  }
  // Before this life speaks it hears only its like.
  if (!member_ && datagram->sender != self_.node) return;
  SwimOutbox out;
  const Instant now = loop_.now();
  swim_.on_datagram(now, from, *datagram, out);
  if (out.round_trip) {
    clocks_.heard(datagram->sender, datagram->wall, now, *out.round_trip);
    log_clock();
  }
  // A member's own answer to a ping of ours tells of another life, if it holds with that.
  if (out.own_place) own_life_.is_at(*out.own_place);
  const std::uint64_t commits_known = out.commits_known;
  const bool accepted = out.held_with_by || (out.round_trip && out.other_lives.empty());
  const Instant asked = now - out.round_trip.value_or(Duration(0));
  carry_out(std::move(out));
  if (commits_known > commits()) return go_back(commits_known);
  if (accepted) held_with_by(datagram->sender, asked);
}

bool GossiperDriver::send(const SwimOutbox::Send& send) {
  Datagram datagram = send.datagram;
  datagram.wall = loop_.wall();
  datagram.commits = commits();
  return socket_->send(send.to, encode_datagram(cluster_, datagram));
}

void GossiperDriver::carry_out(SwimOutbox out) {
  for (std::size_t i = 0; i < out.sends.size(); ++i) {
    metrics_.sent.add();
    if (send(out.sends[i])) continue;
    metrics_.send_failures.add();
    const Endpoint to = out.sends[i].to;
    swim_.on_send_failed(loop_.now(), to, out);  // asks others, once per probe
  }
  metrics_.probe_failures.add(out.probe_failures);
  for (const auto& probe : out.stream_probes) probe_over_stream(probe);
  for (const auto& knock : out.knocks) dial(knock);
  for (const auto& sync : out.syncs) sync_with(sync.node, sync.at);
  if (exchange_.has_waiting() && heed(exchange_.take_waiting(loop_.now(), out))) save([] {});
  if (out.copy_at) log_copy(*out.copy_at);
  if (!out.lives_behind.empty()) {
    const auto known = lineage_.told;
    for (const auto& [life, mark] : out.lives_behind) lineage_.add(life, mark);
    if (lineage_.told != known) save([] {});
  }
  if (out.nonce_learned) save([] {});
  if (out.changed || !out.returned.empty()) publish(out.returned);
  for (const auto& other : out.other_lives) consider(other);
  arm();
}

void GossiperDriver::publish(const std::vector<NodeId>& returned) {
  if (own_life_.doubted()) return;
  if (!own_life_.serves()) {
    returned_early_.insert(returned_early_.end(), returned.begin(), returned.end());
    return;
  }
  auto view = std::make_shared<View>();
  view->cluster = cluster_.id;
  view->cluster_name = start_.cluster_name;
  view->cluster_key = cluster_key_;
  view->self = self_.node;
  for (const auto& [id, held] : records_.keyspaces()) view->keyspaces.push_back(held.record);
  view->ring = records_.ring();
  view->change = records_.change();
  view->ring_saved = saved_ring_ == ring_step();
  view->view_digest = records_.view_digest();
  show_layout(*view);
  members_by_state_ = {};
  for (const auto& [node, record] : records_.nodes()) {
    if (record.ring.has_left() && node != self_.node) {
      swim_.forget(node);
      continue;
    }
    const auto peer = swim_.peers().find(node);
    const Claim claim = peer == swim_.peers().end() ? swim_.self_claim() : peer->second.claim;
    const Member* before = view_ ? view_->find(node) : nullptr;
    if (before == nullptr || before->liveness != claim.liveness) {
      const LogFields fields = {{"node", node},
                                {"peer", record.peer()},
                                {"liveness", to_text(claim.liveness)},
                                {"generation", claim.generation}};
      const bool lost = claim.liveness == Liveness::Dead;
      lost ? log_.warn("member.changed", fields) : log_.info("member.changed", fields);
    }
    view->members.push_back({record, claim.incarnation, claim.liveness});
    ++members_by_state_[static_cast<std::size_t>(claim.liveness)];
  }
  swim_.set_digests(loop_.now(), view->view_digest, view->ring->digest());
  view_ = view;
  for (const NodeId& node : returned) {
    if (const NodeRecord* record = records_.find(node)) rpc_.peer_recovered(record->peer());
  }
  if ((view->change || view->layout) && !view->ring_saved) {
    save_if(!has_layout() || saving_.empty(), [this] {
      if (view_ && !view_->ring_saved) publish({});
    });
  }
  if (former_ && former_->covers(records_.nodes())) return;
  former_.reset();
  const ViewPtr shown = view_;
  for (MembershipObserver* observer : observers_) observer->view_changed(shown);
  for (const NodeId& node : returned) {
    if (records_.find(node) == nullptr) continue;
    for (MembershipObserver* observer : observers_) observer->member_returned(node);
  }
}

std::vector<GossipRow> GossiperDriver::gossip() const {
  std::vector<GossipRow> rows;
  if (!view_) return rows;
  for (const Member& member : view_->members) {
    GossipRow row;
    row.member = member;
    const auto at = swim_.peers().find(member.record.node);
    if (at == swim_.peers().end()) {
      row.last_heard_ms = 0;
      row.rtt_ms = 0;
      row.view_digest = view_->view_digest;
      row.ring_digest = view_->ring->digest();
    } else {
      const Swim::Peer& peer = at->second;
      if (peer.last_heard) row.last_heard_ms = to_millis(loop_.now() - *peer.last_heard);
      if (peer.rtt) row.rtt_ms = to_seconds(*peer.rtt) * 1000;
      row.view_digest = peer.view_digest;
      row.ring_digest = peer.ring_digest;
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

bool GossiperDriver::views_agree() const {
  if (!view_) return false;
  const auto rows = gossip();
  return std::all_of(rows.begin(), rows.end(), [&](const GossipRow& row) {
    return !row.member.is_up() ||
           (row.view_digest == view_->view_digest && row.ring_digest == view_->ring->digest());
  });
}

// Observers and coordinators call this from inside their own work: it takes its own turn.
void GossiperDriver::suspect_evidence(const NodeId& node) {
  loop_.post(lifetime_.guard([this, node] {
    if (!member_ || leaving_) return;
    SwimOutbox out;
    swim_.on_evidence(loop_.now(), node, out);
    carry_out(std::move(out));
  }));
}

void GossiperDriver::leave(Duration patience, std::function<void()> done) {
  if (!member_ || leaving_) {
    loop_.post(lifetime_.guard(std::move(done)));
    return;
  }
  SwimOutbox out;
  swim_.leave(loop_.now(), out);
  carry_out(std::move(out));
  leaving_ = true;
  stop_timers();
  // Once more: a datagram may be lost.
  goodbye_timer_.after(std::min(patience, kGoodbyePause), [this, done = std::move(done)] {
    SwimOutbox again;
    swim_.leave(loop_.now(), again);
    for (const auto& goodbye : again.sends) send(goodbye);
    done();
  });
}

Result<std::unique_ptr<Gossiper>> make_gossiper(const MembershipOptions& options,
                                                GossiperStart start, runtime::Loop& loop,
                                                runtime::Network& network, runtime::Rpc& rpc,
                                                StateKeeper& keeper, Random random, Logger log,
                                                MetricRegistry& metrics) {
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
  auto gossiper =
      std::make_unique<GossiperDriver>(options, std::move(start), std::move(saved), loop, network,
                                       rpc, keeper, std::move(random), log, metrics);
  const Status bound = gossiper->bind();
  if (!bound.ok()) return bound.error();
  return std::unique_ptr<Gossiper>(std::move(gossiper));
}

}  // namespace parley::membership
