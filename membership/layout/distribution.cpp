#include "membership/layout/distribution.h"

#include <algorithm>

#include "base/text.h"

namespace parley::membership {
namespace {

using ring::DcId;
using ring::DcSet;
using ring::Factors;

constexpr std::uint32_t kDefaultFactor = 3;

Status check_factor(std::uint32_t factor) {
  if (factor >= 1 && factor <= kMaxFactor) return Done{};
  return invalid("the replication factor is 1 to " + std::to_string(kMaxFactor) + ", not " +
                 std::to_string(factor));
}

Factors uniform_factors(DcSet dcs, std::uint32_t factor) {
  Factors factors;
  for (const DcId dc : dcs) factors.set(dc, factor);
  return factors;
}

// `before` and `after`: what the keyspace has around the change under way. Both are empty if it is
// new.
Result<Factors> listed_factors(const Layout& layout, const std::vector<DcFactor>& list,
                               Factors before, Factors after) {
  Factors factors;
  DcSet listed;
  for (const auto& [name, factor] : list) {
    const auto dc = find_dc(layout, name);
    if (!dc) return invalid(dc.error().message);
    if (listed.contains(*dc)) return invalid("the centre " + name + " is named twice");
    listed.add(*dc);
    if (factor == 0) continue;
    if (const Status valid = check_factor(factor); !valid) return valid.error();
    if (const auto usable = find_usable_dc(layout, name); !usable && before.of(*dc) == 0)
      return usable.error();
    factors.set(*dc, factor);
  }
  for (const DcId dc : with_replicas(before.dcs(), after)) {
    if (listed.contains(dc)) continue;
    const std::string name = dc_name(layout, dc);
    return invalid("the keyspace also has replicas in " + name + ": add " + name + "=" +
                   std::to_string(after.of(dc)) + " to keep them, or " + name +
                   "=0 to take them away");
  }
  return factors;
}

// `base`: the factors that it gets if the settings name none.
Result<Factors> wanted_factors(const Layout& layout, const KeyspaceSettings& settings,
                               Factors before, Factors base) {
  if (!settings.factors.empty()) {
    if (settings.factor) return invalid("name one factor, or one for each centre, but not both");
    return listed_factors(layout, settings.factors, before, base);
  }
  if (!settings.factor) return base;
  if (const Status valid = check_factor(*settings.factor); !valid) return valid.error();
  return uniform_factors(base.dcs(), *settings.factor);
}

// `fallback`: the homes that it gets if `names` is empty.
Result<Distribution> with_homes(const Layout& layout, Factors factors,
                                const std::vector<std::string>& names, DcSet fallback) {
  Distribution made{factors, names.empty() ? fallback : DcSet{}};
  for (const std::string& name : names) {
    const auto dc = find_dc(layout, name);
    if (!dc) return invalid(dc.error().message);
    if (factors.of(*dc) == 0)
      return invalid("a home needs replicas, and " + name + " would have none: name it in --rf");
    made.homes.add(*dc);
  }
  if (const Status valid = check_distribution(made); !valid) return valid.error();
  return made;
}

}  // namespace

Result<DcId> find_dc(const Layout& layout, std::string_view name) {
  std::string known;
  for (const DataCentre& dc : layout.dcs) {
    if (dc.name == name) return dc.id;
    known += (known.empty() ? "" : ", ") + dc.name;
  }
  return Error{ErrorCode::NotFound,
               "there is no data centre '" + key_text(name.substr(0, kNameBytesMost)) + "'" +
                   (known.empty() ? ": the cluster has none before parley dc add"
                                  : " (the cluster has " + known + ")")};
}

Result<DcId> find_usable_dc(const Layout& layout, std::string_view name) {
  const auto dc = find_dc(layout, name);
  if (!dc) return invalid(dc.error().message);
  const std::string text(name);
  if (layout.leaving_dcs.contains(*dc)) return invalid("the centre " + text + " is being removed");
  if (populated_dcs(layout).contains(*dc)) return *dc;
  return invalid("the centre " + text + " has no node to hold replicas: start nodes with --dc " +
                 text + ", and wait until they have joined");
}

Result<DcId> dc_of_joiner(const Layout& layout, std::string_view label) {
  if (layout.dcs.empty()) return ring::kFirstDc;
  const auto dc = find_dc(layout, label);
  if (dc) return *dc;
  return Error{ErrorCode::Refused,
               dc.error().message +
                   ": start this node with --dc and one of these, or first run parley dc add"};
}

std::string dc_name(const Layout& layout, DcId dc) {
  const auto at = std::ranges::find(layout.dcs, dc, &DataCentre::id);
  return at != layout.dcs.end() ? at->name : "";
}

DcSet populated_dcs(const Layout& layout) {
  DcSet dcs;
  for (const LayoutMember& member : layout.members) {
    const ring::RingRecord& ring = member.record.ring;
    if (ring.owns() && !ring.comes() && !ring.goes() && !ring.slots.empty()) dcs.add(ring.dc);
  }
  return dcs;
}

DcSet emptied_dcs(const Layout& layout) {
  DcSet emptied;
  if (layout.dcs.empty()) return emptied;
  for (const KeyspaceRecord& keyspace : layout.keyspaces)
    emptied.bits |= keyspace.after().factors.dcs().bits;
  for (const DcId dc : populated_dcs(layout)) emptied.remove(dc);
  return emptied;
}

Status check_none_emptied(const Layout& layout) {
  const DcSet emptied = emptied_dcs(layout);
  if (emptied.empty()) return Done{};
  const DcId dc = *emptied.begin();
  const std::string name = dc_name(layout, dc);
  std::string command = "parley dc remove " + name;
  const auto homeless = std::ranges::find_if(
      layout.keyspaces, [dc](const KeyspaceRecord& one) { return one.after().is_sole_home(dc); });
  if (const DcSet others = populated_dcs(layout);
      homeless != layout.keyspaces.end() && !others.empty()) {
    const DcSet holders = with_replicas(others, homeless->after().factors);
    command += " --home " + dc_name(layout, *(holders.empty() ? others : holders).begin());
  }
  return Error{ErrorCode::Refused, "no node would remain for the replicas in " + name +
                                       ": to give that centre up, use " + command};
}

DcSet with_replicas(DcSet dcs, Factors factors) {
  dcs.bits &= factors.dcs().bits;
  return dcs;
}

DcSet remaining_homes(const KeyspaceRecord& keyspace, Factors factors) {
  const DcSet homes = with_replicas(keyspace.after().homes, factors);
  return homes.empty() ? with_replicas(keyspace.before().homes, factors) : homes;
}

Status check_distribution(const Distribution& distribution) {
  const auto& [factors, homes] = distribution;
  if (factors.empty()) return invalid("a keyspace needs replicas in at least one centre");
  for (const DcId dc : factors.dcs()) {
    if (Status valid = check_factor(factors.of(dc)); !valid) return valid;
  }
  if (factors.dcs().size() > kMaxKeyspaceDcs || factors.total() > kMaxReplicas) {
    return invalid("a keyspace has at most " + std::to_string(kMaxReplicas) + " replicas in " +
                   std::to_string(kMaxKeyspaceDcs) + " centres, not " +
                   std::to_string(factors.total()) + " in " + std::to_string(factors.dcs().size()));
  }
  if (homes.empty() || with_replicas(homes, factors) != homes)
    return invalid("the keyspace's home would have no replicas: name another one with --home");
  return Done{};
}

Result<Distribution> new_distribution(const Layout& layout, const KeyspaceSettings& settings) {
  const KeyspaceRecord* model = find_keyspace(layout, "default");
  const Distribution base = model != nullptr ? model->after() : Distribution::single(1);
  const auto factors =
      wanted_factors(layout, settings, {}, uniform_factors(base.factors.dcs(), kDefaultFactor));
  if (!factors) return factors.error();
  DcSet homes = with_replicas(base.homes, *factors);
  for (const auto& [name, factor] : settings.factors) {
    if (homes.empty() && factor != 0) homes.add(*find_dc(layout, name));
  }
  return with_homes(layout, *factors, settings.homes, homes);
}

Result<Distribution> altered_distribution(const Layout& layout, const KeyspaceRecord& keyspace,
                                          const KeyspaceSettings& settings) {
  const auto factors =
      wanted_factors(layout, settings, keyspace.before().factors, keyspace.after().factors);
  if (!factors) return factors.error();
  return with_homes(layout, *factors, settings.homes, remaining_homes(keyspace, *factors));
}

Distribution system_distribution(const Distribution& of_default, Factors own) {
  const DcSet dcs = of_default.factors.dcs();
  const Factors usual = uniform_factors(dcs, kDefaultFactor);
  Factors factors = usual;
  for (const DcId dc : with_replicas(dcs, own)) factors.set(dc, own.of(dc));
  return {factors.total() <= kMaxReplicas ? factors : usual, of_default.homes};
}

void set_distribution(const Layout& layout, KeyspaceRecord& keyspace, const Distribution& now) {
  keyspace.replication_factor = now.factors.total();
  if (!layout.dcs.empty()) keyspace.dcs = now;
}

void set_later_distribution(const Layout& layout, KeyspaceRecord& keyspace,
                            const Distribution& later) {
  const Distribution now = keyspace.distribution();
  const bool changes = later != now, is_stored = changes && !layout.dcs.empty();
  keyspace.earlier_factor = changes ? now.factors.total() : 0;
  keyspace.later_factor = changes ? later.factors.total() : 0;
  keyspace.earlier_dcs = is_stored ? now : Distribution{};
  keyspace.later_dcs = is_stored ? later : Distribution{};
}

void let_system_follow(Layout& layout) {
  const auto system = std::ranges::find_if(layout.keyspaces, &KeyspaceRecord::is_system);
  if (layout.dcs.empty() || system == layout.keyspaces.end()) return;
  set_later_distribution(
      layout, *system,
      system_distribution(find_keyspace(layout, "default")->after(), system->factors()));
}

}  // namespace parley::membership
