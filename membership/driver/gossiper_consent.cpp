// GossiperDriver: all members consent before one leaves, shifts or is removed, so that the ring
// changes in one way at a time.
#include <utility>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"
#include "membership/topology/consent.h"

namespace parley::membership {

namespace {
constexpr Duration kConsentTimeout = 1s;
constexpr Duration kUpgradeInterval = 500ms;
}  // namespace

struct GossiperDriver::Asking {
  NodeId holder;  // of their leases
  Consents consents;
  std::function<Status(const Status&)> begin;  // is told whether all consent, and has the last word
  Told done;
};

Result<std::vector<Endpoint>> GossiperDriver::members_to_ask(
    const std::vector<NodeId>& lost) const {
  if (!member_ || leaving_ || !view_) return Error{ErrorCode::NotReady, "no member yet", 500};
  return who_must_consent(*view_, lost);
}

void GossiperDriver::ask_consents(const std::vector<NodeId>& lost,
                                  const std::vector<Endpoint>& members,
                                  std::function<Status(const Status&)> begin, Told done) {
  const Instant now = loop_.now();
  const std::uint64_t ring = records_.ring()->digest();
  const NodeId holder = lost.empty() ? self_.node : lost.front();
  if (desk_.ask(now, holder, ring, ring, true).verdict != GrantVerdict::Granted) {
    return done(Error{ErrorCode::NotReady, "another node joins or leaves at the moment", 1000});
  }
  const auto asking = std::make_shared<Asking>(Asking{
      holder, {members.size(), now, options_.join_lease()}, std::move(begin), std::move(done)});
  JoinGrant grant{holder, cluster_.id, ring};
  grant.leaves = true;
  grant.removes = !lost.empty();
  if (!lost.empty()) grant.lost.assign(lost.begin() + 1, lost.end());
  const Bytes body = encode_join_grant(grant);
  for (const Endpoint& member : members) {
    call(member, runtime::Verb::JoinGrant, body, kConsentTimeout,
         [this, asking, member](const Result<Bytes>& answer) {
           asking->consents.heard(member,
                                  answer.ok() ? decode_join_grant_reply(*answer) : answer.error());
           if (asking->consents.complete()) end_asking(*asking);
         });
  }
  if (members.empty()) end_asking(*asking);
}

// The last change by consent. Whoever has a layout consents to nothing more.
void GossiperDriver::make_first_layout() {
  if (!knows_layouts() || has_layout() || leaving_) return;
  upgrade_timer_.after(kUpgradeInterval, [this] { make_first_layout(); });
  const auto is_quiet = [this] {
    return view() != nullptr && !has_layout() && self_.serves && view_->change == nullptr &&
           view_->lacking(Feature::Layout).empty() && views_agree();
  };
  if (!is_quiet() || view_->members.front().record.node != self_.node || desk_.leased(loop_.now()))
    return;
  const auto members = members_to_ask({});
  if (!members.ok()) return;
  const auto begin = [this, is_quiet](const Status& consent) {
    if (!consent.ok() || !is_quiet()) return consent;
    learn(std::make_shared<const Layout>(
        first_layout(records_.all_nodes(), view_->keyspaces.front())));
    proposer_.spread([](bool) {});
    return consent;
  };
  ask_consents({}, *members, begin, [](const Status&) {});
}

void GossiperDriver::end_asking(const Asking& asking) {
  const Instant now = loop_.now();
  Status consent = asking.consents.outcome(now);
  if (consent.ok() && !desk_.leased_to(now, asking.holder)) {
    consent = Error{ErrorCode::Unavailable, "another node came first: try again"};
  }
  const Status outcome = asking.begin(consent);
  // From here on the record says it, if anything does; this node lets nobody join either way.
  const Bytes over = encode_join_done({asking.holder, cluster_.id, {}});
  for (const Endpoint& member : asking.consents.heard_from()) {
    call(member, runtime::Verb::JoinDone, over, kConsentTimeout, [](const Result<Bytes>&) {});
  }
  desk_.release(asking.holder);
  asking.done(outcome);
}

}  // namespace parley::membership
