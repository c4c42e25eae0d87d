// GossiperDriver: what seeds are for after the first join. Members that are out of sight may have
// moved, all of them at once; and a node that once founded a cluster of its own may be meant for
// the one that its seeds are in.
#include <algorithm>
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

namespace {

constexpr Duration kSeedTimeout = 1s;
constexpr std::size_t kSeedsAtOnce = 8;
constexpr Duration kForeignLogInterval = 60s;

}  // namespace

// What a seed in another cluster says of that.
enum class GossiperDriver::OtherCluster : std::uint8_t {
  Unrelated,   // it has another name, or the seed says nothing
  Undecided,   // the seed has only just started, and may give its cluster up
  Empty,       // the seed alone, without data
  HasMembers,  // others than the seed, and no data
  HoldsData,
};

GossiperDriver::OtherCluster GossiperDriver::other_cluster_of(const Result<Bytes>& answer) {
  if (!answer.ok()) {
    switch (answer.error().code) {
      case ErrorCode::Refused: return OtherCluster::HoldsData;
      case ErrorCode::NotReady: return OtherCluster::Undecided;
      default: return OtherCluster::Unrelated;
    }
  }
  const auto reply = decode_join_ask_reply(*answer);
  if (!reply.ok()) return OtherCluster::Unrelated;
  if (!reply->has_cluster) return OtherCluster::Undecided;
  return reply->nodes.size() > 1 ? OtherCluster::HasMembers : OtherCluster::Empty;
}

// The only member of its cluster asks its seeds whether they are in another one before it serves.
void GossiperDriver::begin_alone() {
  std::vector<Endpoint> others;
  for (const Seed& seed : seeds()) {
    for (const Endpoint& at : seed.at) {
      if (at != self_.peer()) others.push_back(at);
    }
  }
  if (others.empty() || start_.found) return rejoin();
  seeds_answers_.begin(others.size(), Inquiry::Needs::All);
  for (const Endpoint& seed : others) {
    call(seed, runtime::Verb::MemberSync, encode_member_sync(exchange_.question()), kSeedTimeout,
         [this, seed](const Result<Bytes>& answer) {
           if (leaving_ || !seeds_answers_.is_open()) return;
           if (answer.ok()) meet(decode_member_sync(*answer));
           if (answer.ok() || answer.error().code != ErrorCode::WrongCluster) {
             if (seeds_answers_.answered(true)) rejoin();
             return;
           }
           ask_other_cluster(seed, [this, seed](OtherCluster theirs) {
             if (seeds_answers_.is_open()) begin_beside(seed, theirs);
           });
         });
  }
}

// A seed that is in this very cluster: this disk is from before the others joined.
void GossiperDriver::meet(const Result<MemberSync>& members) {
  if (!members.ok()) return;
  records_.merge(members->layout.layout);
  SwimOutbox unused;
  follow_layout(unused);
  for (const NodeRecord& record : members->node_records) {
    if (record.node != self_.node) records_.merge(record);
  }
}

// Without an address in it, the question is refused by a cluster that holds data.
void GossiperDriver::ask_other_cluster(const Endpoint& seed,
                                       std::function<void(OtherCluster)> done) {
  const JoinAsk ask{self_.node, start_.cluster_name, false};
  call(seed, runtime::Verb::JoinAsk, encode_join_ask(ask), kSeedTimeout,
       [this, done = std::move(done)](const Result<Bytes>& answer) {
         if (!leaving_) done(other_cluster_of(answer));
       });
}

// Two clusters under one name would each answer for half of the data. Of the two, the one without
// data gives way.
void GossiperDriver::begin_beside(const Endpoint& seed, OtherCluster theirs) {
  const bool holds = start_.has_records && start_.has_records();
  if (theirs != OtherCluster::Unrelated && !holds) {
    seeds_answers_.end();
    return give_up_cluster(seed);
  }
  if (theirs == OtherCluster::HasMembers || theirs == OtherCluster::HoldsData) {
    seeds_answers_.end();
    return refuse(
        {{ErrorCode::WrongCluster,
          "the seed " + to_text(seed) +
              " is in another cluster than this data directory, which founded one of its own and "
              "holds data: to go on with this one, start without that --seed; to join the "
              "seed's cluster, start with an empty --data-dir"}});
  }
  if (seeds_answers_.answered(true)) rejoin();
}

void GossiperDriver::give_up_cluster(const Endpoint& seed) {
  log_.info("cluster.given_up", {{"cluster", cluster_.id}, {"for_that_of", seed}});
  given_up_ = OwnCluster{cluster_.id, cluster_key_, records_, self_.ring};
  cluster_.id = {};
  cluster_key_.clear();
  records_ = Records();
  self_.rack = start_.self.rack;
  self_.ring = {self_.node, 0, ring::RingStatus::Joining, self_.rack, {}};
  rpc_.set_identity(identity());
  begin_joining();
}

// The seeds had given up theirs too, and this node is the one to found.
void GossiperDriver::take_cluster_back() {
  cluster_.id = given_up_->id;
  cluster_key_ = given_up_->key;
  records_ = given_up_->records;
  self_.ring = given_up_->ring;
  keep_rack();
  records_.merge(self_);
  given_up_.reset();
  log_.info("cluster.taken_back", {{"cluster", cluster_.id}});
  rpc_.set_identity(identity());
  rejoin();
}

bool GossiperDriver::others_in_sight() const {
  const auto& peers = swim_.peers();
  return !peers.empty() && std::all_of(peers.begin(), peers.end(), [this](const auto& peer) {
    const NodeRecord* record = records_.find(peer.first);
    const bool has_left = record != nullptr && record->ring.has_left();
    return has_left || (is_up(peer.second.claim.liveness) && peer.second.verified);
  });
}

void GossiperDriver::look_for_members() {
  if (leaving_) return;
  seed_timer_.after(options_.dead_probe_interval(), [this] { look_for_members(); });
  if (others_in_sight()) return;
  std::vector<Endpoint> places;
  for (const Seed& seed : seeds()) {
    for (const Endpoint& at : seed.at) {
      const bool seen =
          std::any_of(swim_.peers().begin(), swim_.peers().end(), [&](const auto& peer) {
            return peer.second.endpoint == at && peer.second.verified &&
                   is_up(peer.second.claim.liveness);
          });
      if (at != self_.peer() && !seen) places.push_back(at);
    }
  }
  for (std::size_t i = 0; i < std::min(places.size(), kSeedsAtOnce); ++i) {
    ask_seed_for_members(places[next_seed_++ % places.size()]);
  }
}

void GossiperDriver::ask_seed_for_members(const Endpoint& seed) {
  call(seed, runtime::Verb::MemberSync, encode_member_sync(exchange_.summary(own_life_.serves())),
       kSeedTimeout, [this, seed](const Result<Bytes>& answer) {
         if (leaving_) return;
         if (!answer.ok()) {
           if (answer.error().code == ErrorCode::WrongCluster) find_foreign(seed, answer.error());
           return;
         }
         const auto message = decode_member_sync(*answer);
         if (!message.ok() || message->sender == self_.node) return;
         SwimOutbox out;
         const auto peer = swim_.peers().find(message->sender);
         if (peer != swim_.peers().end() && peer->second.endpoint != seed) {
           swim_.on_later_life(loop_.now(), message->sender, seed, out);
         } else {
           swim_.on_evidence(loop_.now(), message->sender, out);
         }
         take(*message, seed, out);
         carry_out(std::move(out));
       });
}

// A seed that was silent when this node began alone may have a cluster all the same.
void GossiperDriver::find_foreign(const Endpoint& seed, const Error& reason) {
  const bool holds = start_.has_records && start_.has_records();
  if (records_.member_count() > 1 || holds || start_.found) return log_foreign(seed, reason);
  ask_other_cluster(seed, [this, seed, reason](OtherCluster theirs) {
    if (theirs == OtherCluster::Unrelated) return log_foreign(seed, reason);
    if (theirs != OtherCluster::Undecided) begin_again_for(seed);
  });
}

void GossiperDriver::log_foreign(const Endpoint& seed, const Error& reason) {
  const Instant now = loop_.now();
  if (foreign_seed_logged_at_ && now - *foreign_seed_logged_at_ < kForeignLogInterval) return;
  foreign_seed_logged_at_ = now;
  const bool was_ours = view_ && view_->find_peer(seed) != nullptr;
  log_.error(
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

// This node consents to its own going as it does to a joiner: no writes from here on, and none that
// left data. The next life begins alone, and then gives its cluster up.
void GossiperDriver::begin_again_for(const Endpoint& seed) {
  const Instant now = loop_.now();
  if (records_.member_count() > 1 || desk_.leased(now)) return;
  const std::uint64_t ring = records_.ring()->digest();
  if (desk_.ask(now, self_.node, ring, ring).verdict != GrantVerdict::Granted) return;
  grant_when_quiet(self_.node, desk_.lease_until(), [this, seed](const Result<Bytes>& quiet) {
    if (leaving_ || !quiet.ok()) return;
    Refusal refusal{
        {ErrorCode::WrongCluster,
         "the seed " + to_text(seed) +
             " is in another cluster, and this node is alone in its own, without data"}};
    refusal.begins_again = true;
    refuse(refusal);
  });
}

}  // namespace parley::membership
