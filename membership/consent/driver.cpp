// ConsentDriver: all members consent before one leaves, shifts or is removed, so that the ring
// changes in one way at a time.
#include <utility>

#include "membership/consent/consent.h"
#include "membership/consent/driver.h"
#include "membership/membership_codec.h"

namespace parley::membership {

namespace {
constexpr Duration kConsentTimeout = 1s;
constexpr Duration kUpgradeInterval = 500ms;
}  // namespace

struct ConsentDriver::Asking {
  NodeId holder;  // of their leases
  Consents consents;
  std::function<Status(const Status&)> begin;  // is told whether all consent, and has the last word
  Told done;
};

Result<std::vector<Endpoint>> ConsentDriver::members_to_ask(const std::vector<NodeId>& lost) const {
  if (!takes_part() || !world_.view) return Error{ErrorCode::NotReady, "no member yet", 500};
  return who_must_consent(*world_.view, lost);
}

void ConsentDriver::ask_consents(const std::vector<NodeId>& lost,
                                 const std::vector<Endpoint>& members,
                                 std::function<Status(const Status&)> begin, Told done) {
  const Instant now = world_.loop.now();
  const std::uint64_t ring = world_.records.ring()->digest();
  const NodeId holder = lost.empty() ? world_.self.node : lost.front();
  if (world_.desk.ask(now, holder, ring, ring, true).verdict != GrantVerdict::Granted) {
    return done(Error{ErrorCode::NotReady, "another node joins or leaves at the moment", 1000});
  }
  const auto asking =
      std::make_shared<Asking>(Asking{holder,
                                      {members.size(), now, world_.options.join_lease()},
                                      std::move(begin),
                                      std::move(done)});
  JoinGrant grant{holder, world_.cluster, ring};
  grant.leaves = true;
  grant.removes = !lost.empty();
  if (!lost.empty()) grant.lost.assign(lost.begin() + 1, lost.end());
  const Bytes body = encode_join_grant(grant);
  for (const Endpoint& member : members) {
    host_.call(member, runtime::Verb::JoinGrant, body, kConsentTimeout,
               [this, asking, member](const Result<Bytes>& answer) {
                 asking->consents.heard(
                     member, answer.ok() ? decode_join_grant_reply(*answer) : answer.error());
                 if (asking->consents.complete()) end_asking(*asking);
               });
  }
  if (members.empty()) end_asking(*asking);
}

// The last change by consent. Whoever has a layout consents to nothing more.
void ConsentDriver::make_first_layout() {
  if (!has_feature(world_.start.features, Feature::Layout) || has_layout() || world_.leaving)
    return;
  upgrade_timer_.after(kUpgradeInterval, [this] { make_first_layout(); });
  const auto is_quiet = [this] {
    return world_.gossiper.view() != nullptr && !has_layout() && world_.self.serves &&
           world_.view->change == nullptr && world_.view->lacking(Feature::Layout).empty() &&
           world_.gossiper.views_agree();
  };
  if (!is_quiet() || world_.view->members.front().record.node != world_.self.node ||
      world_.desk.leased(world_.loop.now()))
    return;
  const auto members = members_to_ask({});
  if (!members.ok()) return;
  const auto begin = [this, is_quiet](const Status& consent) {
    if (!consent.ok() || !is_quiet()) return consent;
    host_.begin_layout(std::make_shared<const Layout>(
        first_layout(world_.records.all_nodes(), world_.view->keyspaces.front())));
    return consent;
  };
  ask_consents({}, *members, begin, [](const Status&) {});
}

void ConsentDriver::end_asking(const Asking& asking) {
  const Instant now = world_.loop.now();
  Status consent = asking.consents.outcome(now);
  if (consent.ok() && !world_.desk.leased_to(now, asking.holder)) {
    consent = Error{ErrorCode::Unavailable, "another node came first: try again"};
  }
  const Status outcome = asking.begin(consent);
  // From here on the record says it, if anything does; this node lets nobody join either way.
  const Bytes over = encode_join_done({asking.holder, world_.cluster, {}});
  for (const Endpoint& member : asking.consents.heard_from()) {
    host_.call(member, runtime::Verb::JoinDone, over, kConsentTimeout, [](const Result<Bytes>&) {});
  }
  world_.desk.release(asking.holder);
  asking.done(outcome);
}

}  // namespace parley::membership
