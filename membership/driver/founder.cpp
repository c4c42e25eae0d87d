#include "membership/driver/founder.h"

#include <utility>

#include "base/hash.h"
#include "base/join_all.h"
#include "membership/layout/names.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kSeedTimeout = 1s;
constexpr Duration kQuietPoll = 10ms;
constexpr Duration kForeignLogInterval = 60s;

// The id follows from the cluster's, so every member derives the same one.
HeldKeyspace default_keyspace(const ClusterId& cluster, ConflictRule rule) {
  KeyspaceRecord record;
  record.id = *KeyspaceId::from_bytes(mac128(cluster.view(), "keyspace default"));
  record.name = "default";
  record.conflict_rule = rule;
  record.version = 1;
  return {record, 1, 1};
}

}  // namespace

Founder::Founder(const GossipWorld& world, const RecordExchange& exchange, CopyGuard& guard,
                 const ViewPublisher& views, LayoutFollower& layouts, std::function<void()> join)
    : world_(world),
      exchange_(exchange),
      guard_(guard),
      views_(views),
      layouts_(layouts),
      join_(std::move(join)) {}

void Founder::found() {
  if (given_up_) return take_cluster_back();
  const GossiperStart& start = world_.start;
  LocalMember& local = world_.local;
  NodeRecord& self = local.self;
  local.cluster.id = world_.random.id<ClusterId>();
  local.cluster_key = world_.random.secret("cluster key");
  self.ring.status = ring::RingStatus::Normal;
  self.ring.version = 1;
  self.ring.slots = ring::allocate_slots(*ring::Ring::build({}), self.node, start.vnodes);
  // With one rack, racks mean nothing.
  self.ring.spreads = self.rack != NodeRecord().rack;
  local.records.merge(self);
  local.records.merge(
      default_keyspace(local.cluster.id, start.conflict_rule.value_or(ConflictRule::Siblings)));
  Layout first =
      first_layout({with_name(self, start.name)}, local.records.all_keyspaces().front().record);
  first.members.front().disk = local.voter.disk;
  first.redis_compat = start.redis_compat;
  first.formats = newest_formats(self.features());
  local.records.merge(std::make_shared<const Layout>(std::move(first)));
  world_.saver.save_as_member([this] {
    world_.local.is_member = true;
    world_.log.info("cluster.founded",
                    {{"cluster", world_.local.cluster.id}, {"name", world_.start.cluster_name}});
    world_.rpc.update_identity();
    world_.become_member();
  });
}

void Founder::restart_alone() {
  std::vector<Endpoint> others;
  for (const Seed& seed : world_.seeds()) {
    for (const Endpoint& at : seed.at) {
      if (at != world_.local.self.peer()) others.push_back(at);
    }
  }
  if (others.empty() || world_.start.found) return guard_.rejoin();
  JoinAll<Done> join({}, [this](Done) { guard_.rejoin(); });
  for (const Endpoint& seed : others) {
    const auto answered = std::bind_front(&Founder::on_seed_answer, this, seed, join.add());
    world_.rpc.call(kMemberSync, {seed, {}, kSeedTimeout}, exchange_.question(),
                    seed_calls_.guard(answered));
  }
  join.close();
}

void Founder::on_seed_answer(const Endpoint& seed, const runtime::Task& proceed,
                             const Result<MemberSync>& answer) {
  if (world_.local.is_stopping) return;
  if (answer.ok()) learn_members(*answer);
  if (answer.ok() || answer.error().code != ErrorCode::WrongCluster) return proceed();
  ask_other_cluster(
      seed, seed_calls_.guard(std::bind_front(&Founder::start_beside, this, seed, proceed)));
}

// The seed is in this very cluster, so this disk is from before the others joined.
void Founder::learn_members(const MemberSync& members) {
  LocalMember& local = world_.local;
  local.records.merge(members.layout.layout);
  SwimOutbox unused;
  layouts_.follow(unused);
  for (const NodeRecord& record : members.node_records) {
    if (record.node != local.self.node) local.records.merge(record);
  }
}

Founder::OtherCluster Founder::other_cluster_of(const Result<JoinAskReply>& answer) {
  if (!answer.ok()) {
    switch (answer.error().code) {
      case ErrorCode::Refused: return OtherCluster::HoldsData;
      case ErrorCode::NotReady: return OtherCluster::Undecided;
      default: return OtherCluster::Unrelated;
    }
  }
  if (!answer->has_cluster) return OtherCluster::Undecided;
  return answer->nodes.size() > 1 ? OtherCluster::HasMembers : OtherCluster::Empty;
}

// The question names no address, so a cluster that holds data refuses it.
void Founder::ask_other_cluster(const Endpoint& seed, std::function<void(OtherCluster)> done) {
  const JoinAsk ask{world_.local.self.node, world_.start.cluster_name, false};
  world_.rpc.call(kJoinAsk, {seed, {}, kSeedTimeout}, ask,
                  [this, done = std::move(done)](const Result<JoinAskReply>& answer) {
                    if (!world_.local.is_stopping) done(other_cluster_of(answer));
                  });
}

void Founder::start_beside(const Endpoint& seed, const runtime::Task& proceed,
                           OtherCluster theirs) {
  if (theirs != OtherCluster::Unrelated && !world_.holds_data()) {
    seed_calls_.reset();
    return give_up_cluster(seed);
  }
  if (theirs == OtherCluster::HasMembers || theirs == OtherCluster::HoldsData) {
    seed_calls_.reset();
    return world_.refuse(
        {{ErrorCode::WrongCluster,
          "the seed " + to_text(seed) +
              " is in another cluster than this data directory, which founded one of its own and "
              "holds data: to go on with this one, start without that --seed; to join the "
              "seed's cluster, start with an empty --data-dir"}});
  }
  proceed();
}

void Founder::give_up_cluster(const Endpoint& seed) {
  LocalMember& local = world_.local;
  world_.log.info("cluster.given_up", {{"cluster", local.cluster.id}, {"for_that_of", seed}});
  given_up_ = OwnCluster{local.cluster.id, local.cluster_key, local.records, local.self.ring,
                         std::exchange(local.voter.last, {})};
  local.cluster.id = {};
  local.cluster_key.clear();
  local.records = Records();
  local.clear_place(world_.start.self.rack);
  world_.rpc.update_identity();
  join_();
}

void Founder::take_cluster_back() {
  LocalMember& local = world_.local;
  local.cluster.id = given_up_->id;
  local.cluster_key = given_up_->key;
  local.records = given_up_->records;
  local.self.ring = given_up_->ring;
  local.voter.last = given_up_->vote;
  local.keep_rack();
  local.records.merge(local.self);
  given_up_.reset();
  world_.log.info("cluster.taken_back", {{"cluster", local.cluster.id}});
  world_.rpc.update_identity();
  guard_.rejoin();
}

// A seed that was silent when this node started alone may have a cluster all the same.
void Founder::on_foreign_seed(const Endpoint& seed, const Error& reason) {
  if (world_.local.records.member_count() > 1 || world_.holds_data() || world_.start.found)
    return log_foreign(seed, reason);
  ask_other_cluster(seed, [this, seed, reason](OtherCluster theirs) {
    if (theirs == OtherCluster::Unrelated) return log_foreign(seed, reason);
    if (theirs != OtherCluster::Undecided) restart_for(seed);
  });
}

// This node takes no more writes, and goes only if none has left data. The next boot starts alone,
// and then gives its cluster up.
void Founder::restart_for(const Endpoint& seed) {
  if (world_.local.records.member_count() > 1 || !accepts_writes()) return;
  writes_paused_until_ = world_.loop.now() + world_.options.join_lease();
  restart_when_quiet(seed);
}

// A write that began before the pause may still leave data, so that is looked for after its end.
void Founder::restart_when_quiet(const Endpoint& seed) {
  if (world_.local.is_stopping || accepts_writes()) return;
  if (world_.start.writes_under_way && world_.start.writes_under_way())
    return quiet_timer_.after(kQuietPoll, [this, seed] { restart_when_quiet(seed); });
  if (world_.holds_data()) {
    writes_paused_until_ = {};
    return;
  }
  Refusal refusal{{ErrorCode::WrongCluster,
                   "the seed " + to_text(seed) +
                       " is in another cluster, and this node is alone in its own, without data"}};
  refusal.restarts = true;
  world_.refuse(refusal);
}

void Founder::log_foreign(const Endpoint& seed, const Error& reason) {
  const Instant now = world_.loop.now();
  if (foreign_logged_at_ && now - *foreign_logged_at_ < kForeignLogInterval) return;
  foreign_logged_at_ = now;
  const bool was_ours = views_.latest() && views_.latest()->find_peer(seed) != nullptr;
  world_.log.error(
      "membership.seed_of_another_cluster",
      {{"seed", seed},
       {"reason", reason.message},
       {"advice",
        was_ours
            ? "a member of this cluster had that address: if it has lost its data, start that node "
              "with an empty --data-dir and another member as --seed"
            : "to stay in this node's cluster, remove the seed from --seed; to join the seed's, "
              "start with an empty --data-dir"}});
}

}  // namespace parley::membership
