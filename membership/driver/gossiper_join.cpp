// GossiperDriver: from a lone process to a member.
#include <utility>

#include "base/hash.h"
#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

using ring::RingStatus;

namespace {

constexpr Duration kJoinCallTimeout = 1s;
constexpr Duration kWaitingLogInterval = 10s;

// Every member derives the same id, so the keyspace is one even if two founders' clusters differ.
HeldKeyspace default_keyspace(const ClusterId& cluster, ConflictRule rule) {
  KeyspaceRecord record;
  record.id = *KeyspaceId::from_bytes(mac128(cluster.view(), "keyspace default"));
  record.name = "default";
  record.conflict_rule = rule;
  record.version = 1;
  return {record, 1, 1};
}

}  // namespace

void GossiperDriver::begin_joining() {
  JoinOptions options;
  options.self = self_.node;
  options.self_at = self_.peer();
  options.cluster_name = start_.cluster_name;
  options.seeds = seeds();
  options.found = start_.found;
  options.replaces = !start_.replaces.empty();
  options.copies = !self_.serves;
  options.gave_up = given_up_.has_value();
  options.retry = options_.join_retry();
  options.lease = options_.join_lease();
  if (!cluster_.id.is_nil()) {
    // A join was begun in an earlier life; whoever was a member then is as good as a seed.
    options.known = cluster_.id;
    for (const auto& [node, record] : records_.nodes()) {
      if (!record.ring.has_left()) options.members.push_back(record.peer());
    }
  }
  join_.emplace(std::move(options));
  JoinOutbox out;
  join_->on_tick(loop_.now(), out);
  carry_out(std::move(out));
}

void GossiperDriver::carry_out(JoinOutbox out) {
  for (const Endpoint& seed : out.asks) ask_seed(seed);
  if (out.applies_to) apply_to(*out.applies_to);
  if (join_) consent_.carry_out(*join_, out);
  if (out.found) found_cluster();
  if (out.allocate) take_slots();
  if (out.member) {
    member_ = true;
    if (resumes_) begin_introduction();
    save([] {});
    become_member();
  }
  if (out.refused) return refuse({*out.refused});
  if (out.place) return take_place(*out.place);
  if (out.copies_first) return copy_first();
  log_waiting();
  arm();
}

void GossiperDriver::log_waiting() {
  if (!join_ || member_ || join_->waiting_for().empty()) return;
  if (!logged_waiting_.is_due(join_->waiting_for(), loop_.now(), kWaitingLogInterval)) return;
  log_.info("join.waiting", {{"for", join_->waiting_for()}});
}

std::string GossiperDriver::waiting_for() const {
  if (former_) return "its operator: " + way_back(*former_);
  if (own_life_.doubted() || !own_life_.serves()) {
    const auto& places = own_life_.places();
    const auto& objections = own_life_.objections();
    if (own_life_.awaits_return()) {
      return "the process that this disk was copied from, and which has newer data, to come back" +
             (places.empty() ? "" : " at " + to_text(*places.begin())) + "; this one takes its " +
             "place if it stays away for " + duration_text(options_.copy_patience());
    }
    if (!own_life_.doubted() && (places.empty() || objections.empty())) {
      return "the other members to accept this node's new life";
    }
    return "certainty that no other process runs with this node's id" +
           (places.empty() ? "" : ", as at " + to_text(*places.begin())) +
           (objections.empty() ? "" : ", as node " + to_text(objections.begin()->first) + " told");
  }
  if (member_) return {};
  if (join_) return join_->waiting_for();
  return was_member_ ? "the other members to accept this node's new life" : "the start";
}

void GossiperDriver::ask_seed(const Endpoint& seed) {
  const JoinAsk ask{
      self_.node,      start_.cluster_name, join_->would_found(), to_text(self_.peer()),
      start_.replaces, start_.features,     join_->waiting_for()};
  call(seed, runtime::Verb::JoinAsk, encode_join_ask(ask), kJoinCallTimeout,
       [this, seed](const Result<Bytes>& answer) {
         JoinOutbox out;
         join_->on_ask_answer(loop_.now(), seed,
                              answer ? decode_join_ask_reply(*answer) : answer.error(), out);
         carry_out(std::move(out));
       });
}

void GossiperDriver::take_place(const JoinOutbox::Place& place) {
  const std::string at = to_text(place.member.peer());
  log_.info("join.takes_place", {{"of", place.member.node}, {"at", at}});
  Refusal refusal{{ErrorCode::NotReady,
                   "this node is empty, and takes the place of the member that was at " + at}};
  refusal.later = place.generation;
  refusal.becomes = place.member.node;
  refuse(refusal);
}

// The next life keeps this one's id, and owns nothing before it has its share.
void GossiperDriver::copy_first() {
  Refusal refusal{{ErrorCode::NotReady,
                   "the cluster holds data: this node copies its share before it takes part"}};
  refusal.later = self_.generation;
  refusal.becomes = self_.node;
  refuse(refusal);
}

// An id that is out stays out, so the next life joins under a new one. The directory stays bound to
// its cluster: with a part of that one's data it must neither found nor join another.
void GossiperDriver::join_anew() {
  if (leaving_) return;
  leaving_ = true;
  member_ = false;
  view_ = nullptr;
  stop_timers();
  Refusal refusal{{ErrorCode::NotReady,
                   "this node's earlier join was taken back: it joins again as a new node"}};
  refusal.later = self_.generation;
  refusal.becomes = random_.id<NodeId>();
  save([this, refusal] { refuse(refusal); });
}

void GossiperDriver::found_cluster() {
  if (given_up_) return take_cluster_back();
  cluster_.id = random_.id<ClusterId>();
  cluster_key_ = random_.secret("cluster key");
  self_.ring.status = ring::RingStatus::Normal;
  self_.ring.version = 1;
  self_.ring.slots = ring::allocate_slots(*ring::Ring::build({}), self_.node, start_.vnodes);
  // Members of the first release do not know of it, and with one rack it means nothing.
  self_.ring.spreads = self_.rack != NodeRecord().rack;
  records_.merge(self_);
  records_.merge(
      default_keyspace(cluster_.id, start_.conflict_rule.value_or(ConflictRule::Siblings)));
  if (knows_layouts()) {
    Layout first = first_layout({self_}, records_.all_keyspaces().front().record);
    first.members.front().disk = voter_state_.disk;
    first.redis_compat = start_.redis_compat;
    records_.merge(std::make_shared<const Layout>(std::move(first)));
  }
  SavedState founded = state();
  founded.joined = true;
  // Nobody hears of the cluster before it would survive a crash.
  keeper_.save(encode_state(founded), lifetime_.guard([this] {
    member_ = true;
    log_.info("cluster.founded", {{"cluster", cluster_.id}, {"name", start_.cluster_name}});
    rpc_.set_identity(identity());
    become_member();
  }));
}

void GossiperDriver::take_slots() {
  const JoinAskReply& shown = join_->shown();
  cluster_.id = shown.cluster;
  if (!shown.cluster_key.empty()) cluster_key_ = shown.cluster_key;
  records_.merge(shown.layout.layout);
  const NodeRecord* own = nullptr;
  for (const NodeRecord& record : shown.nodes) {
    if (record.node == self_.node) {
      own = &record;
    } else {
      records_.merge(record);
    }
  }
  for (const HeldKeyspace& keyspace : shown.keyspaces) records_.merge(keyspace);
  if (own != nullptr && (has_layout() ? own->ring.has_left() : own->ring.is_out()))
    return join_anew();
  const bool known = own != nullptr && (has_layout() || own->ring.has_place());
  if (own != nullptr) {
    const LayoutMember* named = has_layout() ? records_.layout()->find(self_.node) : nullptr;
    const bool was_admitted_now = named != nullptr && named->disk == lineage_.nonce;
    resumes_ = known && !was_admitted_now;
    self_.ring = own->ring;
    keep_rack();
    consent_.resume_slots();
    was_at_ = own->peer();
    if (own->generation > self_.generation) return disown(*own);
  }
  if (!known) consent_.allocate_slots(shown.nodes);
  records_.merge(self_);
  // Saved as not joined yet: after a crash here the members are asked again.
  save([this] {
    rpc_.set_identity(identity());
    JoinOutbox out;
    join_->on_saved(loop_.now(), out);
    carry_out(std::move(out));
  });
}

// A disk from before the end of this node's join, which a later life has ended.
void GossiperDriver::disown(const NodeRecord& later) {
  records_.merge(self_);  // the next life begins with its places on the ring
  own_life_.hear(loop_.now(),
                 {later.generation, 0, Liveness::Alive, later.peer(), join_->shown().node, true});
  if (later.peer() == self_.peer()) return give_way();
  refuse({second_copy(self_.node, to_text(later.peer()))});
}

void GossiperDriver::become_member() {
  member_since_ = loop_.now();
  if (self_.rack != start_.self.rack) {
    log_.warn("membership.rack_stays", {{"is", self_.rack}, {"asked", start_.self.rack}});
  }
  const std::size_t vnodes = self_.ring.slots.size();
  const bool is_asked = start_.vnodes != 0 && start_.vnodes != ring::kVnodesUsual;
  if (is_asked && vnodes != start_.vnodes && self_.ring.status == RingStatus::Normal) {
    log_.warn("membership.weight_stays", {{"is", vnodes}, {"asked", start_.vnodes}});
  }
  const Instant now = loop_.now();
  SwimOutbox out;
  swim_.set_digests(now, records_.view_digest(), records_.ring()->digest());
  for (const auto& [node, record] : records_.nodes()) {
    if (node == self_.node || record.ring.has_left()) continue;
    swim_.learn(now, record.peer(), exchange_.claim_of(record), out);
  }
  log_.info("membership.member", {{"cluster", cluster_.id},
                                  {"members", records_.member_count()},
                                  {"generation", self_.generation}});
  for (const auto& [id, held] : records_.keyspaces()) {
    const KeyspaceRecord& keyspace = held.record;
    if (start_.conflict_rule.value_or(keyspace.conflict_rule) == keyspace.conflict_rule) continue;
    log_.warn("membership.conflict_rule_stays", {{"keyspace", keyspace.name},
                                                 {"is", to_text(keyspace.conflict_rule)},
                                                 {"asked", to_text(*start_.conflict_rule)}});
  }
  if (start_.redis_compat && !(has_layout() && records_.layout()->redis_compat)) {
    log_.warn("membership.redis_compat_stays", {{"is", "off"}});
  }
  follow_layout(out);
  publish({});
  announce();
  carry_out(std::move(out));
  consent_.become_member();
  look_for_members();
  save_marks_later();
}

}  // namespace parley::membership
