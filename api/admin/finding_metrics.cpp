#include "api/admin/finding_metrics.h"

#include "api/admin/cluster_admin_rows.h"
#include "api/admin/member_health.h"
#include "api/doctor/diagnosis.h"

namespace parley::api {
namespace {

doctor::Facts with_members(doctor::Facts facts, const membership::View& view) {
  facts.status = status_head(view);
  for (const membership::Member& member : view.members) {
    client::StatusRow& row =
        facts.status.nodes.emplace_back(status_row_without_share(view, member));
    if (member.record.node == view.self) {
      row.broken_links = broken_links(&view);
      row.conditions = facts.self.conditions;
    }
    // The rules tell a join from a rebuild by the change.
    if (!member.record.ring.comes()) continue;
    facts.change.kind = client::RingChangeKind::Join;
    facts.change.nodes.push_back({row.address, row.node});
  }
  arrange_by_machine(view, facts.status.nodes);
  return facts;
}

}  // namespace

FindingMetrics::FindingMetrics(MetricRegistry& metrics, membership::Gossiper& gossiper,
                               ClusterAdmin& admin, std::function<bool()> is_clock_off)
    : gossiper_(gossiper), admin_(admin), is_clock_off_(std::move(is_clock_off)) {
  for (const char* id : {"layout_forked", "majority_down", "keys_unavailable", "level_too_high"}) {
    metrics.enlist(
        MetricRegistry::Kind::Gauge, "critical_finding",
        "1 while this node's own view of the ring gives this critical finding of the doctor.",
        {{{"finding", id}}, nullptr, nullptr, [this, id] { return is_critical(id) ? 1.0 : 0.0; }});
  }
}

bool FindingMetrics::is_critical(const std::string& id) {
  const membership::ViewPtr view = gossiper_.view();
  if (view == nullptr) return false;
  if (view != view_.lock() || gossiper_.forked_with() != forked_with_ ||
      is_clock_off_() != was_clock_off_) {
    was_clock_off_ = is_clock_off_();
    view_ = view;
    forked_with_ = gossiper_.forked_with();
    critical_.clear();
    for (const auto& one : doctor::diagnose(with_members(admin_.own_facts(), *view)).findings) {
      if (one.severity == "critical") critical_.insert(one.id);
    }
  }
  return critical_.contains(id);
}

}  // namespace parley::api
