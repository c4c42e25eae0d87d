// GossiperDriver: keeps and passes on the layout that layout/ has chosen, and follows its members.

#include "membership/driver/gossiper_internal.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/placement.h"

namespace parley::membership {
namespace {

constexpr Duration kAdmissionTimeout = 3s;

}  // namespace

LayoutWorld GossiperDriver::layout_world() {
  return {loop_,
          rpc_,
          log_,
          [this] { return leaving_ || own_life_.doubted() ? nullptr : view_; },
          [this]() -> const LayoutNews& { return records_.layout_news(); },
          [this](const LayoutPtr& layout) { learn(layout); },
          [this](bool changed, const auto& done) { save_if(changed, done); },
          [this](const NodeId& node) { return exchange_.claim_of(*records_.find(node)); },
          [this] { return may_run_twice(); }};
}

// A node that has stopped serving in a second cluster still votes and admits joiners, since a join
// is what ends that state. It takes no other proposal.
void GossiperDriver::propose(Proposal proposal, Chosen done) {
  if (!former_) return proposer_.propose(std::move(proposal), std::move(done));
  loop_.post(lifetime_.guard([done = std::move(done)] { done(takes_no_part()); }));
}

void GossiperDriver::learn(const LayoutPtr& layout) {
  if (layout->version <= records_.layout_news().version || is_dismissed_by(*layout)) return;
  records_.merge(layout);
  SwimOutbox out;
  follow_layout(out);
  save([] {});
  carry_out(std::move(out));
}

void GossiperDriver::begin_layout(const LayoutPtr& first) {
  learn(first);
  proposer_.spread([](bool) {});
}

// After the records have taken another layout.
void GossiperDriver::follow_layout(SwimOutbox& out) {
  if (!has_layout() || std::exchange(followed_, records_.layout()) == records_.layout()) return;
  if (const LayoutMember* own = followed_->find(self_.node)) {
    self_.ring = own->record.ring;
    if (self_.ring.spreads) self_.rack = self_.ring.rack;
  }
  proposer_.layout_changed();
  if (!member_) return;
  out.changed = true;
  log_.debug("layout.learned",
             {{"number", followed_->version.number}, {"epoch", std::uint64_t{followed_->epoch}}});
  for (const auto& [node, record] : records_.nodes()) {
    if (record.ring.has_left()) clocks_.forget(node);
    if (node == self_.node || record.ring.has_left()) continue;
    if (!swim_.peers().contains(node))
      swim_.learn(loop_.now(), record.peer(), exchange_.claim_of(record), out);
    if (view_ == nullptr || view_->find(node) != nullptr) continue;
    log_.info("member.joined", {{"node", node}, {"peer", record.peer()}});
    out.returned.push_back(node);
  }
}

void GossiperDriver::show_layout(View& view) const {
  if (!has_layout()) return;
  const Layout& layout = *records_.layout();
  const LayoutMember* own = layout.find(self_.node);
  view.layout = records_.layout();
  view.keyspaces = layout.keyspaces;
  view.redis_compat = layout.redis_compat;
  view.layout_names_disk = own != nullptr && own->disk == voter_state_.disk;
  view.has_missed_changes =
      std::ranges::any_of(layout.members, [](const auto& one) { return !one.missed.empty(); });
  view.epoch_tag = epoch_tag(layout, *view.ring);
}

bool GossiperDriver::hear_of_self(const MemberSync& message) {
  if (!message.layout.exists()) return consent_.hear(message);
  const LayoutPtr& layout =
      message.layout.layout != nullptr ? message.layout.layout : records_.layout();
  return layout == nullptr || message.layout.version < records_.layout_news().version ||
         !is_dismissed_by(*layout);
}

// A node that has seen its own leave through ends in order, once the others know.
bool GossiperDriver::is_dismissed_by(const Layout& layout) {
  const LayoutMember* own = layout.find(self_.node);
  if (own != nullptr && !own->record.ring.has_left()) return false;
  if (own == nullptr || (!own->has_joined && view_ == nullptr)) {
    join_anew();
    return true;
  }
  const ring::RingStatus status = own->record.ring.status;
  const bool took_part = view_ != nullptr && (self_.ring.moves() || self_.ring.has_left());
  if (status == ring::RingStatus::Left && took_part) return false;
  dismiss(status, own->has_joined);
  return true;
}

void GossiperDriver::dismiss(ring::RingStatus status, bool has_joined) {
  if (!has_joined) {
    return refuse(
        {{ErrorCode::Refused,
          "this node was removed from its cluster before it had joined: to join, start it again"}});
  }
  const std::string what = status == ring::RingStatus::Left
                               ? "this node has left its cluster, and the other nodes have its data"
                               : "this node was removed from its cluster while it was away, and "
                                 "what it alone had is in its --data-dir only";
  refuse({{ErrorCode::Refused, what + ": to join again, start with an empty --data-dir"}});
}

void GossiperDriver::apply_to(const Endpoint& member) {
  JoinRequest request{join_->shown().cluster,
                      {self_, static_cast<std::uint32_t>(start_.vnodes), voter_state_.disk}};
  call(member, runtime::Verb::LayoutJoin, encode(request), kAdmissionTimeout,
       [this](const Result<Bytes>& answer) {
         JoinOutbox out;
         join_->on_admission(loop_.now(), answer ? Status(Done{}) : answer.error(), out);
         carry_out(std::move(out));
       });
}

void GossiperDriver::change_keyspace(const KeyspaceId& id, const KeyspaceChange& change,
                                     Duration timeout,
                                     std::function<void(Result<KeyspaceRecord>)> done) {
  if (!has_layout()) return consent_.change_keyspace(id, change, timeout, std::move(done));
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
