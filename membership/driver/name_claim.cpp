#include "membership/driver/name_claim.h"

#include "membership/layout/names.h"

namespace parley::membership {
namespace {

constexpr Duration kClaimPause = 1s;
constexpr Duration kClaimLogInterval = 60s;

}  // namespace

NameClaim::NameClaim(const GossipWorld& world, ViewPublisher& views, LayoutProposer& layouts)
    : world_(world), views_(views), layouts_(layouts), pause_(world.loop) {
  if (!world.start.name.empty()) views.observe(this);
}

void NameClaim::claim() {
  const ViewPtr view = views_.shown();
  if (is_busy_ || view == nullptr) return;
  if (world_.local.is_stopping || world_.local.self.ring.has_left()) return;
  const std::string& asked = world_.start.name;
  const std::string due = due_name(*view->layout, view->self, asked);
  if (due != asked) log_taken(*view);
  if (due == name_of(*view, view->self)) return;
  is_busy_ = true;
  layouts_.propose(
      {[self = view->self, asked](Layout& layout) { return claim_name(layout, self, asked); }},
      lifetime_.guard([this](const Result<LayoutPtr>& chosen) {
        if (!chosen && logged_.is_due("waits", world_.loop.now(), kClaimLogInterval))
          world_.log.info("membership.name_waits", {{"reason", chosen.error().message}});
        pause_.after(kClaimPause, [this] {
          is_busy_ = false;
          claim();
        });
      }));
}

void NameClaim::log_taken(const View& view) {
  if (!logged_.is_due("taken", world_.loop.now(), kClaimLogInterval)) return;
  const NodeId& holder = find_named(*view.layout, view.self_dc, world_.start.name)->record.node;
  world_.log.error("membership.name_taken",
                   {{"name", world_.start.name},
                    {"by", view.find(holder)->record.peer()},
                    {"advice", "this node has no name until one of the two gets another --name"}});
}

}  // namespace parley::membership
