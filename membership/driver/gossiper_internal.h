// The driver behind Gossiper. It moves bytes and time between the deciders (Swim, Join, GrantDesk,
// OwnLife, RecordExchange) and the runtime, and remembers how far this life has come.
// The ring and the keyspaces are changed by layout/, or until there is a layout by consent/.
// Split over gossiper*.cpp by what drives it.
#pragma once

#include <array>
#include <map>
#include <set>

#include "base/lifetime.h"
#include "membership/consent/driver.h"
#include "membership/driver/gossiper.h"
#include "membership/driver/recent_lines.h"
#include "membership/identity/former_cluster.h"
#include "membership/identity/inquiry.h"
#include "membership/identity/own_life.h"
#include "membership/layout/admissions.h"
#include "membership/layout/paxos_proposer.h"
#include "membership/peer_clocks.h"
#include "membership/records/record_codec.h"
#include "membership/records/record_exchange.h"
#include "membership/records/records.h"
#include "membership/swim/gossip_codec.h"
#include "membership/swim/swim.h"
#include "membership/topology/join.h"

namespace parley::membership {

struct GossiperMetrics {
  explicit GossiperMetrics(MetricRegistry& registry);
  Counter sent, received, foreign, damaged, malformed;
  Counter probe_failures, send_failures, syncs;
};

// A process that is at the other end of a connection.
inline Claim life_of(const runtime::PeerLife& peer) {
  return {peer.node, peer.generation, 0, Liveness::Alive, {}, peer.nonce};
}

class GossiperDriver final : public Gossiper, private ConsentHost, private LayoutProposer {
 public:
  GossiperDriver(const MembershipOptions& options, GossiperStart start,
                 std::optional<SavedState> saved, runtime::Loop& loop, runtime::Network& network,
                 runtime::Rpc& rpc, StateKeeper& keeper, Random random, Logger log,
                 MetricRegistry& metrics);
  ~GossiperDriver() override;
  Status bind();

  void start(std::function<void(const Refusal&)> refused) override;
  ViewPtr view() const override { return former_ ? nullptr : view_; }
  std::string waiting_for() const override;
  bool accepts_writes() const override { return !desk_.stops_writes(loop_.now()); }
  LayoutProposer& layouts() override { return *this; }
  ConsentSteps& consent() override { return consent_; }
  void observe(MembershipObserver* observer) override { observers_.push_back(observer); }
  std::vector<GossipRow> gossip() const override;
  std::vector<WaitingJoiner> waiting_joiners() const override;
  std::optional<Endpoint> earlier_place() const override {
    return was_at_ == self_.peer() ? std::nullopt : was_at_;
  }
  bool may_run_twice() const override { return !self_.serves && !lacks_data_; }
  bool views_agree() const override;
  std::optional<Duration> clock_off() const override {
    return clocks_.off(loop_.now(), loop_.wall(), records_.member_count());
  }
  ClusterTime cluster_time() override;  // gossiper_clocks.cpp
  void suspect_evidence(const NodeId& node) override;
  void change_keyspace(const KeyspaceId& id, const KeyspaceChange& change, Duration timeout,
                       std::function<void(Result<KeyspaceRecord>)> done) override;
  void leave(Duration patience, std::function<void()> done) override;

 private:
  // gossiper.cpp
  Seeds seeds() const { return start_.seeds_now ? start_.seeds_now() : Seeds(); }
  // What this node's sockets are bound to.
  std::string bind_address() const;
  runtime::RpcIdentity identity() const;
  void stop_timers();
  void refuse(const Refusal& refusal);
  void call(const Endpoint& to, runtime::Verb verb, Bytes body, Duration timeout,
            Answer done) override;
  void save(std::function<void()> done) override;
  void save_now();
  // The same, when the disk may hold all that is known here already.
  void save_if(bool changed, const std::function<void()>& done) override;
  // Which ring it is, and which step of a change to it.
  std::uint64_t ring_step() const;
  void arm();
  void on_timer();
  void received(const Endpoint& from, ByteView bytes);
  void log_clock();
  // False: the kernel refused it.
  bool send(const SwimOutbox::Send& send);
  // Carries out what a decider wants, publishes what changed, sets the next wake-up.
  void carry_out(SwimOutbox out) override;
  void publish(const std::vector<NodeId>& returned) override;

  // gossiper_life.cpp
  void take_up(SavedState saved);
  void keep_rack() override;
  void rejoin();
  void ask_first();
  void hear_first(const Result<MemberSync>& message);
  void speak_up();
  void begin_introduction();
  void end_introduction();
  void consider(const OtherLife& other);
  void held_with_by(const NodeId& node, Instant asked);
  void judge_life();
  void look_at_life();
  std::map<NodeId, LifeMark> marks() const;
  SavedState state() const;
  // Of the other members, of whom only the addresses stay known.
  void forget_lives(SavedState& state) const;
  void prepare_next_life(SavedState& state) const;
  void give_way();
  void log_copy(const Endpoint& at);
  // This process was set back to an earlier state of its disk.
  void go_back(std::uint64_t commits_known);
  std::optional<Endpoint> other_place(const SavedState& last) const;
  Lineage first_lineage(const std::optional<SavedState>& last);
  void save_marks_later();

  // gossiper_layout.cpp
  LayoutWorld layout_world();
  void propose(Proposal proposal, Chosen done) override;
  void spread(std::function<void(bool)> done) override { proposer_.spread(std::move(done)); }
  bool knows_layouts() const { return has_feature(start_.features, Feature::Layout); }
  bool has_layout() const { return records_.layout() != nullptr; }
  // Of this disk: those of the store, and the votes.
  std::uint64_t commits() const { return keeper_.commits() + saved_votes_; }
  void learn(const LayoutPtr& layout);
  void begin_layout(const LayoutPtr& first) override;
  void follow_layout(SwimOutbox& out);
  void show_layout(View& view) const;
  // What another member knows of this node. False: it is no member any more.
  bool hear_of_self(const MemberSync& message);
  bool is_dismissed_by(const Layout& layout);
  void dismiss(ring::RingStatus status, bool has_joined) override;
  void apply_to(const Endpoint& member);

  // gossiper_seeds.cpp
  void begin_alone();
  void meet(const Result<MemberSync>& members);
  enum class OtherCluster : std::uint8_t;
  static OtherCluster other_cluster_of(const Result<Bytes>& answer);
  void ask_other_cluster(const Endpoint& seed, std::function<void(OtherCluster)> done);
  void begin_beside(const Endpoint& seed, OtherCluster theirs);
  void give_up_cluster(const Endpoint& seed);
  void take_cluster_back();
  bool others_in_sight() const;
  void look_for_members();
  void ask_seed_for_members(const Endpoint& seed);
  void find_foreign(const Endpoint& seed, const Error& reason);
  void log_foreign(const Endpoint& seed, const Error& reason);
  void begin_again_for(const Endpoint& seed);

  // gossiper_former.cpp
  void greet_stranger(const Endpoint& at);
  void ask_former(const NodeId& caller, const Endpoint& at) override;
  void heed_former(FormerCluster former);

  // gossiper_join.cpp
  void begin_joining();
  void carry_out(JoinOutbox out) override;
  void ask_seed(const Endpoint& seed);
  void take_place(const JoinOutbox::Place& place);
  void copy_first();
  void join_anew() override;
  void found_cluster();
  void take_slots();
  void disown(const NodeRecord& later);
  void become_member();
  void log_waiting();

  // gossiper_serve.cpp
  void serve(runtime::Verb verb, runtime::Admission admission, Handler handler) override;
  void serve_all();
  void serve_join_ask(const runtime::RpcRequest& request, const runtime::Responder& respond);
  void grant_when_quiet(const NodeId& joiner, Instant until,
                        const runtime::Responder& respond) override;
  void serve_sync(const runtime::RpcRequest& request, const runtime::Responder& respond);
  void serve_stream_probe(const runtime::RpcRequest& request, const runtime::Responder& respond);
  Error holds_data() const override;
  Error spreads() const;
  std::optional<Error> lacks_expiry(const JoinAsk& ask) const;
  Result<JoinAskReply> place_for(const JoinAsk& ask, const std::string& from) const;
  Error other_cluster(const std::string& theirs) const;

  // gossiper_sync.cpp
  void sync_with(const NodeId& node, const Endpoint& at);
  bool can_sync_with(const NodeId& slot) const;
  void begin_sync(const NodeId& slot, const Endpoint& at);
  void announce() override;
  void announce_ring() override;
  void tell_of_ring();
  void begin_serving() override;
  ring::RingStatus ring_status() const override { return self_.ring.status; }
  void take(const MemberSync& message, const Endpoint& from, SwimOutbox& out);
  bool take_joiner(const NodeRecord& record, SwimOutbox& out) override {
    return heed(exchange_.take(loop_.now(), record, {}, out));
  }
  // True if anything must be saved.
  bool heed(const RecordNews& news);
  void probe_over_stream(const SwimOutbox::StreamProbe& probe);
  void log_lost_datagrams();
  void dial(const SwimOutbox::Knock& knock);

  // Constant after construction.
  const MembershipOptions& options_;
  runtime::Loop& loop_;
  runtime::Network& network_;
  runtime::Rpc& rpc_;
  StateKeeper& keeper_;
  Logger log_;
  GossiperMetrics metrics_;
  const GossiperStart start_;

  Random random_;
  std::function<void(const Refusal&)> refused_;
  std::vector<MembershipObserver*> observers_;

  // The cluster; nil until founded or joined.
  GossipCluster cluster_;
  Bytes cluster_key_;
  struct OwnCluster {
    ClusterId id;
    Bytes key;
    Records records;
    ring::RingRecord ring;
  };
  std::optional<OwnCluster> given_up_;  // in this life, for that of a seed
  bool member_ = false;                 // probes, gossips and publishes
  bool leaving_ = false;
  bool gives_way_ = false;          // the next life begins above another one's, with a rebuild
  bool was_member_ = false;         // in an earlier life
  bool resumes_ = false;            // a join that an earlier life ended without knowing it
  std::optional<Endpoint> was_at_;  // in that life, or in one that it doubted
  bool lacks_data_;                 // and rebuilds itself
  std::map<NodeId, LifeMark> saved_marks_;  // what the last save knew
  std::uint64_t saved_ring_ = 0;            // ring_step() of what is on disk
  std::vector<NodeId> returned_early_;      // what the first view's observers are told too
  VoterState voter_state_;
  std::uint64_t saved_votes_;
  LayoutPtr followed_;  // see follow_layout()
  NodeRecord self_;
  Lineage lineage_;
  OwnLife own_life_;
  Records records_;
  Swim swim_;
  RecordExchange exchange_;
  Instant next_clock_probes_{};
  PeerClocks clocks_;
  bool clock_is_off_ = false;  // as last logged
  std::optional<ConsentJoin> join_;
  GrantDesk desk_;
  WaitingJoiners waiting_joiners_;
  ViewPtr view_;
  std::optional<FormerCluster> former_;  // while there is one, no other floor gets the view
  Instant member_since_{}, ask_former_from_{};
  RecentLines logged_waiting_;
  std::optional<Instant> copy_logged_at_, foreign_seed_logged_at_, datagrams_logged_at_;
  std::size_t next_seed_ = 0;
  Inquiry seeds_answers_;  // of begin_alone
  Inquiry first_answers_;  // of ask_first

  std::map<NodeId, Instant> synced_at_;
  std::set<NodeId> syncing_, unaware_of_ring_;
  std::array<std::size_t, 4> members_by_state_{};
  std::vector<std::unique_ptr<Gauge>> gauges_;

  // Who waits for the save under way, whose state is not durable yet, and for the one after it.
  std::vector<std::function<void()>> saving_, to_save_;
  std::vector<runtime::Verb> served_;
  runtime::OpenCalls calls_{loop_, rpc_};
  const LayoutWorld layout_world_ = layout_world();
  Voter voter_{layout_world_, voter_state_};
  PaxosProposer proposer_{layout_world_, voter_, Random(lineage_.nonce)};
  Admissions admissions_{layout_world_, proposer_};
  ConsentDriver consent_{*this,
                         {options_, start_, *this, cluster_.id, view_, member_, leaving_,
                          lacks_data_, loop_, random_, self_, records_, clocks_, desk_}};
  std::unique_ptr<runtime::DatagramSocket> socket_;
  runtime::Timer timer_, goodbye_timer_, life_timer_, marks_timer_, seed_timer_;
  Instant armed_for_{};  // what timer_ waits for, while it does
  Lifetime lifetime_;    // last: dies first
};

}  // namespace parley::membership
