#include "tools/cli/backup/restore_dcs.h"

#include <algorithm>

#include "tools/cli/backup/restore_plan.h"

namespace parley::cli::backup {
namespace {

using client::DcFactor;
using client::factor_in;
using client::KeyspaceSettings;

std::uint32_t home_factor(const KeyspaceSettings& saved) {
  std::uint32_t factor = saved.replication_factor;
  for (const std::string& home : saved.homes)
    factor = std::max(factor, factor_in(saved.factors, home));
  return factor;
}

KeyspaceSettings without_dcs(KeyspaceSettings saved) {
  if (saved.factors.empty()) return saved;
  saved.replication_factor = home_factor(saved);
  saved.factors.clear();
  saved.homes.clear();
  for (std::string* level : {&saved.read_level, &saved.write_level}) {
    if (level->ends_with("_quorum")) *level = "quorum";
  }
  return saved;
}

// A new keyspace stays out of other centres if it can, since its data may have to.
std::vector<DcFactor> usable_factors(const KeyspaceSettings& saved, const TargetDcs& target) {
  std::vector<DcFactor> factors = saved.factors;
  const std::size_t missing = std::erase_if(
      factors, [&](const DcFactor& one) { return std::ranges::count(target.usable, one.dc) == 0; });
  if (!factors.empty() && (missing == 0 || !target.exists)) return factors;
  factors = target.present.factors;
  for (DcFactor& one : factors) {
    const std::uint32_t factor = factor_in(saved.factors, one.dc);
    one.factor = factor > 0 ? factor : home_factor(saved);
  }
  return factors;
}

bool can_be_homes(const std::vector<std::string>& homes, const std::vector<DcFactor>& factors) {
  return !homes.empty() &&
         std::ranges::all_of(homes, [&](const auto& dc) { return factor_in(factors, dc) > 0; });
}

}  // namespace

KeyspaceSettings with_sorted_dcs(KeyspaceSettings settings) {
  std::ranges::sort(settings.factors, {}, &DcFactor::dc);
  std::ranges::sort(settings.homes);
  return settings;
}

Result<KeyspaceSettings> place_keyspace(KeyspaceSettings saved, const KeyspaceSettings& asked,
                                        const TargetDcs& target) {
  if (target.usable.empty()) {
    if (asked.factors.empty() && asked.homes.empty())
      return settings_with_factor(without_dcs(std::move(saved)), asked.replication_factor);
    return invalid("this cluster has no data centres: give --rf a number, and leave out --home");
  }
  saved.factors = asked.factors.empty() ? usable_factors(saved, target) : asked.factors;
  saved.replication_factor = 0;
  std::erase_if(saved.factors, [](const DcFactor& one) { return one.factor == 0; });
  if (saved.factors.empty()) return invalid("--rf gives no data centre a replica");
  for (DcFactor& one : saved.factors) {
    if (asked.replication_factor != 0) one.factor = asked.replication_factor;
    if (std::ranges::count(target.usable, one.dc) > 0) continue;
    return invalid("no node is in a data centre '" + one.dc + "': --rf can name " +
                   client::dcs_text(target.usable));
  }
  if (!asked.homes.empty() && !can_be_homes(asked.homes, saved.factors)) {
    return invalid("--home needs centres with replicas, which are " +
                   client::factors_text(saved.factors) + " unless --rf names others");
  }
  if (!asked.homes.empty()) saved.homes = asked.homes;
  if (!can_be_homes(saved.homes, saved.factors)) saved.homes = target.present.homes;
  if (!can_be_homes(saved.homes, saved.factors)) saved.homes = {saved.factors.front().dc};
  cap_levels(saved, min_factor(saved));
  return with_sorted_dcs(std::move(saved));
}

std::vector<DcFactor> with_dropped_dcs(std::vector<DcFactor> factors,
                                       const std::vector<DcFactor>& present) {
  for (const DcFactor& one : present) {
    if (std::ranges::count(factors, one.dc, &DcFactor::dc) == 0) factors.push_back({one.dc, 0});
  }
  return factors;
}

std::uint32_t min_factor(const KeyspaceSettings& settings) {
  if (settings.factors.empty()) return settings.replication_factor;
  return std::ranges::min_element(settings.factors, {}, &DcFactor::factor)->factor;
}

void cap_levels(KeyspaceSettings& settings, std::uint32_t factor) {
  for (std::string* level : {&settings.read_level, &settings.write_level}) {
    if (number_of_level(*level) > factor) *level = std::to_string(factor);
  }
}

}  // namespace parley::cli::backup
