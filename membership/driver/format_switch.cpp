#include "membership/driver/format_switch.h"

#include <algorithm>

namespace parley::membership {
namespace {

// Digests arrive with probes and make no new view, so they are polled.
constexpr Duration kDigestPollInterval = 500ms;

}  // namespace

FormatSwitch::FormatSwitch(const GossipWorld& world, ViewPublisher& views, LayoutProposer& layouts)
    : world_(world), views_(views), layouts_(layouts), timer_(world.loop) {
  views.observe(this);
}

bool FormatSwitch::is_due() const {
  const ViewPtr view = views_.shown();
  return world_.local.takes_part() && view != nullptr && view->layout != nullptr &&
         !view->layout->uses_release5 && view->lacking(Feature::Release5).empty() &&
         std::ranges::all_of(view->members, &Member::is_up);
}

void FormatSwitch::schedule() {
  if (is_proposing_ || timer_.pending() || !is_due()) return;
  timer_.after(kDigestPollInterval,
               [this] { is_due() && views_.views_agree() ? propose() : schedule(); });
}

void FormatSwitch::propose() {
  const auto edit = [this, agreed = views_.shown()->layout->version](Layout& layout) -> Status {
    if (layout.version != agreed || !is_due())
      return Error{ErrorCode::NotReady, "the members have changed"};
    layout.uses_release5 = true;
    return Done{};
  };
  is_proposing_ = true;
  layouts_.propose({edit}, lifetime_.guard([this](const Result<LayoutPtr>&) {
    is_proposing_ = false;
    schedule();
  }));
}

}  // namespace parley::membership
