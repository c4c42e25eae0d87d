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

std::optional<Release> FormatSwitch::due() const {
  const ViewPtr view = views_.shown();
  if (!world_.local.takes_part() || view == nullptr) return std::nullopt;
  if (view->layout->earlier_formats) return kOldestRelease;
  Release allowed = kNewestRelease;
  for (const Member& member : view->members) {
    if (!member.is_up()) return std::nullopt;
    allowed = std::min(allowed, newest_formats(member.record.features()));
  }
  if (allowed <= view->layout->formats) return std::nullopt;
  return allowed;
}

void FormatSwitch::schedule() {
  if (is_proposing_ || timer_.pending() || !due()) return;
  timer_.after(kDigestPollInterval, [this] {
    const auto formats = due();
    if (formats && (formats == kOldestRelease || views_.views_agree())) return propose(*formats);
    schedule();
  });
}

// The edit may run later, when records allow still newer formats. Nobody has agreed on those.
void FormatSwitch::propose(Release formats) {
  const LayoutVersion agreed = views_.shown()->layout->version;
  const auto edit = [this, agreed, formats](Layout& layout) -> Status {
    if (layout.version != agreed || due() != formats)
      return Error{ErrorCode::NotReady, "the members have changed"};
    layout.formats = formats;
    layout.earlier_formats.reset();
    return Done{};
  };
  is_proposing_ = true;
  layouts_.propose({edit}, lifetime_.guard([this](const Result<LayoutPtr>&) {
    is_proposing_ = false;
    schedule();
  }));
}

}  // namespace parley::membership
