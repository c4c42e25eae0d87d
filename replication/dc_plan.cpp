#include "replication/dc_plan.h"

#include <algorithm>

#include "replication/dc_levels.h"

namespace parley::replication {
namespace {

bool is_one_or_any(const Level& level) {
  return level.kind == Level::Kind::One || level.kind == Level::Kind::Any;
}

// `one` and `any` count only the centre that is asked while it has an owner, reachable or not.
bool counts_only_local(const Level& level, const auto& has_owner) {
  return is_one_or_any(level) ? has_owner() : is_local_level(level);
}

Quorum::Mask owners_in(const ReplicaPlan& plan, ring::DcId dc) {
  return Quorum::where(plan.owners, [dc](const PlannedOwner& owner) { return owner.dc == dc; });
}

// Whether the owners in `local` can serve `one` or `any` by themselves.
bool has_local_owner(const membership::View& view, const membership::Owners& owners, Slot slot,
                     Quorum::Mask local, const ReplicaPlan& plan) {
  Quorum::Mask usable = local & Quorum::where(plan.owners, [&](const PlannedOwner& owner) {
                          return owner.up && !lacks_slot(view, owner.node, slot);
                        });
  if (plan.level.kind == Level::Kind::Any) usable &= owners.earlier & owners.later;
  return (usable & owners.earlier) != 0 && (usable & owners.later) != 0;
}

// The level among `members`, which are earlier or later owners.
Quorum::Group group_among(const ReplicaPlan& plan, Quorum::Mask members, ring::DcSet homes,
                          ring::DcId at) {
  membership::Distribution copies{{}, homes};
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    const ring::DcId dc = plan.owners[i].dc;
    if ((members & Quorum::bit(i)) != 0) copies.factors.set(dc, copies.factors.of(dc) + 1);
  }
  const auto required = static_cast<std::uint32_t>(required_replicas(plan.level, copies, at));
  Quorum::Group group{members, std::max(required, 1U)};
  const Majorities wanted = majorities_of(plan.level, copies, at);
  if (wanted.dcs.empty()) return group;
  group.owners = 0;
  group.required_dcs = static_cast<std::uint32_t>(wanted.required);
  std::size_t next = 0;
  for (const ring::DcId dc : wanted.dcs) {
    const Quorum::Mask there = members & owners_in(plan, dc);
    group.dcs.at(next++) = there;
    group.owners |= there;
  }
  return group;
}

std::string demand_of(const ReplicaPlan& plan) {
  switch (plan.level.kind) {
    case Level::Kind::LocalQuorum: return "a majority of the replicas in its data centre";
    case Level::Kind::EachQuorum: return "a majority of the replicas in each data centre";
    case Level::Kind::Serial:
    case Level::Kind::Quorum:
      return plan.dcs && plan.dcs->group.required_dcs > 1
                 ? "a majority of the replicas in most homes of the keyspace"
                 : "a majority of the replicas in the keyspace's home";
    case Level::Kind::Number: return "so many replicas in its data centre";
    case Level::Kind::All: return "every replica";
    case Level::Kind::One:
    case Level::Kind::Any: return "a replica";
  }
  PARLEY_UNREACHABLE();
}

}  // namespace

void count_by_dc(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                 const membership::Owners& owners, Slot slot, ring::DcId at, ReplicaPlan& plan) {
  for (std::size_t i = 0; i < plan.owners.size(); ++i) plan.owners[i].dc = owners.dcs[i];
  const Quorum::Mask local = owners.in(at);
  const bool is_one = is_one_or_any(plan.level);
  const bool is_local = counts_only_local(
      plan.level, [&] { return has_local_owner(view, owners, slot, local, plan); });
  const Quorum::Mask scope = is_local ? local : ~Quorum::Mask{0};
  const Quorum::Group later = group_among(plan, owners.later & scope, owners.later_homes, at);
  const Quorum::Group earlier =
      owners.is_handed_over() ? group_among(plan, owners.earlier & scope, owners.earlier_homes, at)
                              : later;
  if (earlier != later) plan.hand_over = Quorum(earlier, later);
  plan.required = std::max(earlier.required, later.required);

  const bool is_in_sole_home = is_local && is_sole_home(view, keyspace, at);
  const std::size_t counted = std::max(Quorum::count(earlier.owners), Quorum::count(later.owners));
  // Outside the home, `one` stays below a majority even if the centre has a single copy.
  const std::size_t peers = is_one && !is_in_sole_home ? plan.owners.size() : counted;
  plan.majority = later.required_dcs > 0 ? plan.required : majority_of(peers);
  ReplicaPlan::Dcs dcs{later, plan.is_majority() && (!is_local || is_in_sole_home)};
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    PlannedOwner& owner = plan.owners[i];
    owner.is_remote = owner.dc != view.self_dc;
    owner.counts = ((earlier.owners | later.owners) & Quorum::bit(i)) != 0;
    owner.gains = ((owner.counts ? earlier.owners : owners.earlier) & Quorum::bit(i)) == 0;
    if (owner.counts && owner.is_remote) dcs.crosses_wan = true;
  }
  plan.dcs = dcs;
  if (is_local_level(plan.level)) plan.refusal = refusal_of_local_levels(view, keyspace, at);
}

ring::DcSet counted_dcs(const Level& level, const membership::Distribution& copies, ring::DcId at,
                        ring::Factors down) {
  if (counts_only_local(level, [&] { return down.of(at) < copies.factors.of(at); }))
    return ring::DcSet::only(at);
  const ring::DcSet dcs = majorities_of(level, copies, at).dcs;
  return dcs.empty() ? copies.factors.dcs() : dcs;
}

Error too_few_in_dcs(const membership::View& view, const ReplicaPlan& plan) {
  const auto up = Quorum::where(plan.owners, [](const PlannedOwner& owner) { return owner.up; });
  const Quorum::Mask local = owners_in(plan, view.self_dc);
  std::string text = "level " + to_text(plan.level) + " needs " + demand_of(plan) + " to be up";
  if (plan.hand_over) text += ", both before and after the change under way";
  text += lacking_dcs(view, plan, up) + ": bring them back";
  if (is_local_level(plan.level)) {
    text += ", or ask a node in another centre";
  } else if (2 * Quorum::count(up & local) > Quorum::count(local) &&
             serves_local_levels(view, *view.keyspace(plan.keyspace), view.self_dc)) {
    text += "; keys that are not serial still work at local_quorum";
  }
  return {ErrorCode::Unavailable, std::move(text)};
}

std::string lacking_dcs(const membership::View& view, const ReplicaPlan& plan, Quorum::Mask have) {
  if (!plan.dcs) return {};
  const Quorum quorum = plan.quorum();
  ring::DcSet lacking;
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    const bool can_help = (have & Quorum::bit(i)) == 0 || is_local_level(plan.level);
    if (can_help && quorum.needs(i, have)) lacking.add(plan.owners[i].dc);
  }
  std::string text;
  for (const ring::DcId dc : lacking) {
    const Quorum::Mask there = owners_in(plan, dc);
    text += (text.empty() ? "; too few in " : " and ") + view.dc_name(dc) + " (" +
            std::to_string(Quorum::count(there & have)) + " of " +
            std::to_string(Quorum::count(there)) + ")";
  }
  return text;
}

}  // namespace parley::replication
