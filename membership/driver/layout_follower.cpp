#include "membership/driver/layout_follower.h"

#include <algorithm>
#include <utility>

#include "membership/driver/dismissal.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/outdated.h"

namespace parley::membership {
namespace {

// After `parley recover` in a partition, each side may have removed the other.
bool keeps_removed_member(const Layout& theirs, const Records& ours) {
  return std::ranges::any_of(theirs.members, [&ours](const LayoutMember& member) {
    const NodeRecord* known = ours.find(member.record.node);
    return member.votes() && known != nullptr && known->ring.status == ring::RingStatus::Removed;
  });
}

}  // namespace

LayoutFollower::LayoutFollower(const GossipWorld& world, runtime::Rpc& rpc, Swim& swim,
                               const RecordExchange& exchange, const CopyGuard& guard,
                               const ViewPublisher& views, PeerClocks& clocks)
    : world_(world),
      swim_(swim),
      exchange_(exchange),
      views_(views),
      clocks_(clocks),
      layout_world_{world.loop,
                    rpc,
                    world.log,
                    [this, &guard] {
                      return world_.local.is_stopping || guard.is_in_doubt() ? nullptr
                                                                             : views_.latest();
                    },
                    [this]() -> const LayoutNews& { return world_.local.records.layout_news(); },
                    [this](const LayoutPtr& layout) { learn(layout); },
                    [this](bool changed, const auto& done) { world_.saver.save_if(changed, done); },
                    [this](const NodeId& node) {
                      return exchange_.claim_of(*world_.local.records.find(node));
                    },
                    [this] { return world_.local.may_run_twice(); },
                    [this](const runtime::PeerBoot& caller) {
                      return swim_.has_forgotten(caller.node) || views_.admits(caller, true);
                    }} {}

// A node that has stopped serving in a second cluster still votes and admits joiners, since a join
// is what ends that state. It takes no other proposal.
void LayoutFollower::propose(Proposal proposal, Chosen done) {
  if (std::exchange(proposal.moves_data, false)) {
    return room_.guard(
        views_.latest(), std::move(proposal),
        [this, done = std::move(done)](Proposal guarded) { propose(std::move(guarded), done); });
  }
  if (!views_.is_hidden()) return proposer_.propose(std::move(proposal), std::move(done));
  world_.loop.post(lifetime_.guard([done = std::move(done)] { done(takes_no_part()); }));
}

// A leaver has to be able to start again until the others know, since they may need its vote.
void LayoutFollower::spread(std::function<void(bool)> done) {
  const NodeRecord& self = world_.local.self;
  if (!self.ring.has_left() || !followed_->find(self.node)->has_joined)
    return proposer_.spread(std::move(done));
  proposer_.spread([this, done = std::move(done)](bool is_known) {
    if (!is_known) return done(false);
    world_.start.save_exclusion({Exclusion::Kind::Left, world_.local.self.node},
                                lifetime_.guard([done] { done(true); }));
  });
}

void LayoutFollower::learn(const LayoutPtr& layout) {
  Records& records = world_.local.records;
  if (layout->version <= records.layout_news().version || is_dismissed_by(*layout)) return;
  records.merge(layout);
  SwimOutbox out;
  follow(out);
  world_.saver.save();
  world_.carry_out(std::move(out));
}

void LayoutFollower::follow(SwimOutbox& out) {
  LocalMember& local = world_.local;
  if (local.records.layout() == nullptr || followed_ == local.records.layout()) return;
  followed_ = local.records.layout();
  if (const LayoutMember* own = followed_->find(local.self.node)) {
    local.self.ring = own->record.ring;
    if (local.self.ring.binds_rack()) local.self.rack = local.self.ring.rack;
  }
  std::map<NodeId, std::uint64_t> machines;
  for (const LayoutMember& one : followed_->members) {
    if (one.record.ring.machine != 0) machines.emplace(one.record.node, one.record.ring.machine);
  }
  swim_.set_machines(std::move(machines));
  proposer_.layout_changed();
  if (!local.is_member) return;
  out.changed = true;
  world_.log.debug("layout.learned", {{"number", followed_->version.number},
                                      {"epoch", std::uint64_t{followed_->epoch}}});
  const ViewPtr& view = views_.latest();
  for (const auto& [node, record] : local.records.nodes()) {
    if (record.ring.has_left()) clocks_.forget(node);
    if (node == local.self.node || record.ring.has_left()) continue;
    if (!swim_.peers().contains(node))
      swim_.learn(world_.loop.now(), record.peer(), exchange_.claim_of(record), out);
    if (view == nullptr || view->find(node) != nullptr) continue;
    world_.log.info("member.joined", {{"node", node}, {"peer", record.peer()}});
    out.returned.push_back(node);
  }
}

bool LayoutFollower::hear_of_self(const LayoutNews& theirs) {
  const Records& records = world_.local.records;
  const LayoutPtr& layout = theirs.layout != nullptr ? theirs.layout : records.layout();
  return theirs.version < records.layout_news().version || !is_dismissed_by(*layout);
}

bool LayoutFollower::is_dismissed_by(const Layout& layout) {
  const NodeRecord& self = world_.local.self;
  const LayoutMember* own = layout.find(self.node);
  if (own != nullptr && !own->record.ring.has_left()) {
    const Status allowed = check_formats(self.features(), layout.formats);
    if (!allowed.ok()) world_.refuse({allowed.error()});
    return !allowed.ok();
  }
  const bool has_view = views_.latest() != nullptr;
  if (own == nullptr || (!own->has_joined && !has_view)) {
    rejoin_under_new_id(world_);
    return true;
  }
  const ring::RingStatus status = own->record.ring.status;
  const bool took_part = has_view && (self.ring.moves() || self.ring.has_left());
  if (status == ring::RingStatus::Left && took_part) return false;
  Refusal refusal = dismissal(status, own->has_joined);
  // Only the operator knows which side is the cluster, and may stop the other one.
  if (keeps_removed_member(layout, world_.local.records)) {
    refusal = {{ErrorCode::Refused,
                "this node was removed by nodes that its own cluster has removed, so there are two "
                "clusters: to keep this one, stop those nodes and start this node again"}};
  }
  world_.refuse(refusal);
  return true;
}

void LayoutFollower::change_keyspace(const KeyspaceId& id, const KeyspaceChange& change,
                                     Duration timeout,
                                     std::function<void(Result<KeyspaceRecord>)> done) {
  const auto altered = std::make_shared<KeyspaceRecord>();
  const auto edit = [id, change, altered](Layout& layout) -> Status {
    const auto at = std::ranges::find(layout.keyspaces, id, &KeyspaceRecord::id);
    if (at == layout.keyspaces.end())
      return Error{ErrorCode::NotFound, "there is no such keyspace"};
    Status set = alter_keyspace(
        layout, at->name, {.read_level = change.read_level, .write_level = change.write_level});
    if (set) *altered = *find_keyspace(layout, at->name);
    return set;
  };
  propose({edit, timeout}, [altered, done = std::move(done)](const Result<LayoutPtr>& chosen) {
    done(chosen ? Result<KeyspaceRecord>(*altered) : chosen.error());
  });
}

}  // namespace parley::membership
