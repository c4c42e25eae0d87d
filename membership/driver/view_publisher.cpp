#include "membership/driver/view_publisher.h"

#include <algorithm>
#include <utility>

#include "membership/layout/outdated.h"
#include "membership/placement.h"

namespace parley::membership {
namespace {

// The version that stands in for a forgotten one has the features that the cluster uses.
std::uint64_t version_in_use(const Layout& layout) {
  return std::uint64_t{features_of(layout.formats)} << NodeRecord::kFeaturesAt;
}

void add_layout(const LocalMember& local, View& view) {
  const Layout& layout = *local.records.layout();
  const LayoutMember* own = layout.find(local.self.node);
  view.layout = local.records.layout();
  view.keyspaces = layout.keyspaces;
  view.dcs = layout.dcs;
  if (own != nullptr) view.self_dc = own->record.ring.dc;
  view.redis_compat = layout.redis_compat;
  view.layout_names_disk = own != nullptr && own->disk == local.voter.disk;
  view.has_missed_changes =
      std::ranges::any_of(layout.members, [](const auto& one) { return !one.missed.empty(); });
  view.epoch_tag = epoch_tag(layout, *view.ring);
}

void log_other_dc(const View& view, const LocalMember& local, const Logger& log) {
  const std::string dc = view.dc_name(view.self_dc);
  if (dc != local.self.dc) log.warn("membership.dc_stays", {{"is", dc}, {"asked", local.self.dc}});
}

}  // namespace

ViewPublisher::ViewPublisher(const GossipWorld& world, runtime::Rpc& rpc, Swim& swim,
                             const CopyGuard& guard, FormerClusterCheck& former,
                             MetricRegistry& metrics)
    : world_(world), rpc_(rpc), swim_(swim), guard_(guard), former_(former) {
  for (const auto liveness : {Liveness::Alive, Liveness::Suspect, Liveness::Dead, Liveness::Left}) {
    const auto at = static_cast<std::size_t>(liveness);
    gauges_.push_back(std::make_unique<Gauge>(
        metrics, "members", "Members by liveness as this node sees it, itself included.",
        [this, at] { return static_cast<double>(members_by_liveness_[at]); },
        MetricLabels{{"state", to_text(liveness)}}));
  }
  gauges_.push_back(std::make_unique<Gauge>(
      metrics, "ring_changing", "1 while this node joins, leaves, or gets another weight or rack.",
      [this] { return world_.local.self.ring.moves() ? 1.0 : 0.0; }));
}

void ViewPublisher::publish_first() { publish(std::exchange(returned_early_, {})); }

void ViewPublisher::set_broken_links(const BrokenLinks& links) {
  if (std::exchange(broken_links_, links) != links && view_) publish();
}

void ViewPublisher::publish(const std::vector<NodeId>& returned) {
  if (guard_.is_in_doubt() || is_withdrawn_) return;
  if (!guard_.is_accepted()) {
    returned_early_.insert(returned_early_.end(), returned.begin(), returned.end());
    return;
  }
  const LocalMember& local = world_.local;
  const Records& records = local.records;
  auto view = std::make_shared<View>();
  view->cluster = local.cluster.id;
  view->cluster_name = world_.start.cluster_name;
  view->cluster_key = local.cluster_key;
  view->self = local.self.node;
  view->ring = records.ring();
  view->change = records.change();
  view->ring_saved = world_.saver.has_saved_ring();
  view->view_digest = records.view_digest();
  add_layout(local, *view);
  add_members(*view);
  if (view->has_dcs() && !(view_ && view_->has_dcs())) log_other_dc(*view, local, world_.log);
  if (view_ && view_->layout->formats < view->layout->formats)
    world_.log.info("membership.formats_on", {{"of", name_of(view->layout->formats)}});
  swim_.set_digests(world_.loop.now(), view->view_digest, view->ring->digest());
  view_ = view;
  for (const NodeId& node : returned) {
    if (const NodeRecord* record = records.find(node)) rpc_.peer_recovered(record->peer());
  }
  if (!view->ring_saved) {
    world_.saver.save_if(!world_.saver.is_saving(), [this] {
      if (view_ && !view_->ring_saved) publish();
    });
  }
  former_.on_records_changed();
  if (!is_hidden()) tell_observers(returned);
}

void ViewPublisher::add_members(View& view) {
  members_by_liveness_ = {};
  locked_out_.clear();
  for (const auto& [node, record] : world_.local.records.nodes()) {
    if (record.ring.has_left() && node != view.self) {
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
      const bool is_dead = claim.liveness == Liveness::Dead;
      is_dead ? world_.log.warn("member.changed", fields)
              : world_.log.info("member.changed", fields);
    }
    view.members.push_back({record, claim.incarnation, claim.liveness});
    if (std::string dc = view.dc_name(record.ring.dc); !dc.empty())
      view.members.back().record.dc = std::move(dc);
    if (const auto link = broken_links_.find(node); link != broken_links_.end() &&
                                                    is_up(claim.liveness) &&
                                                    link->second.generation >= claim.generation) {
      view.members.back().is_link_broken = true;
      view.members.back().link_failure = link->second.reason;
    }
    // Items describe one boot, and the news of the next may come before its record.
    if (claim.generation > record.generation) view.members.back().record.items.clear();
    if (record.version == 0) {
      view.members.back().record.version = version_in_use(*view.layout);
    } else if (!record.has(feature_to_read(*view.layout))) {
      locked_out_.emplace(node, record.generation);
      view.members.back().record.serves = false;
    }
    ++members_by_liveness_[static_cast<std::size_t>(claim.liveness)];
  }
}

void ViewPublisher::tell_observers(const std::vector<NodeId>& returned) {
  const ViewPtr view = view_;  // an observer may cause the next one
  for (MembershipObserver* observer : observers_) observer->view_changed(view);
  for (const NodeId& node : returned) {
    if (world_.local.records.find(node) == nullptr) continue;
    for (MembershipObserver* observer : observers_) observer->member_returned(node);
  }
}

std::vector<GossipRow> ViewPublisher::gossip() const {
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
      if (peer.last_heard) row.last_heard_ms = to_millis(world_.loop.now() - *peer.last_heard);
      if (peer.rtt) row.rtt_ms = to_seconds(*peer.rtt) * 1000;
      row.view_digest = peer.view_digest;
      row.ring_digest = peer.ring_digest;
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

bool ViewPublisher::views_agree() const {
  return view_ && std::ranges::all_of(gossip(), [this](const GossipRow& row) {
           return !row.member.is_up() || (row.view_digest == view_->view_digest &&
                                          row.ring_digest == view_->ring->digest());
         });
}

}  // namespace parley::membership
