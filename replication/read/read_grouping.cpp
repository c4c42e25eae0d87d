#include "replication/read/read_grouping.h"

#include <algorithm>
#include <utility>

#include "replication/version/expiry.h"
#include "runtime/rpc/peer_call.h"

namespace parley::replication {
namespace {

bool is_plain_get(const ReadRequest& request) {
  using Kind = Level::Kind;
  const Kind kind = request.level.kind;
  if (kind != Kind::Quorum && kind != Kind::LocalQuorum && kind != Kind::Number) return false;
  return !request.trace && !request.at_least && request.scope == ReadScope::Level &&
         request.local_read == LocalRead::No;
}

}  // namespace

ReadGrouping::Way ReadGrouping::choose(const ReadRequest& request, Duration hedge, Instant now) {
  if (!is_plain_get(request) || now < paused_until_) return Way::Alone;
  // The only timer of a group is that of the hedge.
  if (request.deadline <= now + hedge) return Way::Alone;
  return std::exchange(has_first_, true) ? Way::Group : Way::First;
}

// A get that needs all owners has each of them read its record, which a confirmation may spare.
bool ReadGrouping::allows(const ReplicaPlan& plan) {
  return !plan.refusal && plan.counts_self() && plan.required >= 2 &&
         plan.required < plan.owners.size() && !plan.crosses_wan();
}

// A serial record may need its leader, and a value that expires needs a confirmed clock.
bool ReadGrouping::allows(const ReadAnswer& own) {
  return own.set->serial() == nullptr && first_expiry(*own.set) == kNoExpiry;
}

std::optional<std::size_t> ReadGrouping::confirmer(const ReplicaPlan& plan,
                                                   const std::vector<std::size_t>& order) {
  if (order.size() < 2 || order[0] != plan.self) return std::nullopt;
  if (!plan.quorum().is_met(Quorum::bit(order[0]) | Quorum::bit(order[1]))) return std::nullopt;
  return order[1];
}

bool ReadGrouping::is_owner_failure(const Error& error) {
  return runtime::is_silent(error) || error.code == ErrorCode::Overloaded;
}

void ReadGrouping::grouped() { credit_ = std::min(credit_ + kGroupGain, kMaxCredit); }

void ReadGrouping::charge(int cost, Instant now) {
  if (now < paused_until_) return;
  credit_ -= cost;
  if (credit_ > 0) return;
  paused_until_ = now + kPause;
  credit_ = kMaxCredit;
}

}  // namespace parley::replication
