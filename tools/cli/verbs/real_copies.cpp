#include "tools/cli/verbs/real_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "replication/dc_levels.h"
#include "replication/default_levels.h"
#include "tools/cli/verbs/machine_counts.h"

namespace parley::cli {
namespace {

using client::DcFactor;

std::vector<DcFactor> wanted_copies(const client::KeyspaceSettings& keyspace) {
  if (keyspace.factors.empty()) return {{"", keyspace.replication_factor}};
  return keyspace.factors;
}

std::string place_of_copies(const std::string& dc) { return dc.empty() ? "" : " in " + dc; }

// Other levels are served by the centres that have replicas.
std::string local_requests(const replication::DefaultLevels& levels) {
  const bool reads = is_local_level(levels.read), writes = is_local_level(levels.write);
  if (reads && writes) return failing_defaults(levels, 1, 1);
  if (!reads && !writes) return "";
  return fmt::format("{} at the default level {}", reads ? "reads" : "writes",
                     to_text(reads ? levels.read : levels.write));
}

}  // namespace

client::KeyspaceSettings final_placement(const client::KeyspaceInfo& keyspace) {
  const bool changes = keyspace.later_factor != 0;
  return {.replication_factor = changes ? keyspace.later_factor : keyspace.replication_factor,
          .read_level = keyspace.read_level,
          .write_level = keyspace.write_level,
          .factors = changes ? keyspace.later_factors : keyspace.factors,
          .homes = changes ? keyspace.later_homes : keyspace.homes};
}

std::vector<DcFactor> real_copies(const client::ClusterStatus& status,
                                  const client::KeyspaceSettings& keyspace) {
  std::vector<DcFactor> copies = wanted_copies(keyspace);
  for (DcFactor& one : copies)
    one.factor = std::min(one.factor, static_cast<std::uint32_t>(owning_machines(status, one.dc)));
  return copies;
}

std::vector<std::string> copy_warnings(const client::ClusterStatus& status,
                                       const client::KeyspaceSettings& keyspace) {
  std::vector<std::string> out;
  const std::vector<DcFactor> real = real_copies(status, keyspace);
  for (const auto& [dc, copies] : real) {
    if (const std::uint32_t factor = factor_in(wanted_copies(keyspace), dc); copies < factor) {
      out.push_back(
          fmt::format("each key has {0} of its {1} copies{2} until more {3} join, so levels that "
                      "are a number above {0} fail",
                      copies, factor, place_of_copies(dc), unit_of(status)));
    }
    const bool decides = keyspace.homes.size() < 3 && std::ranges::count(keyspace.homes, dc) > 0;
    if (copies == 2) {
      out.push_back(dc.empty() ? "with two copies, requests at quorum need both"
                               : "with two copies in " + dc + ", a majority there needs both");
    } else if (copies == 1 && real.size() == 1) {
      out.emplace_back("each key has one copy, which is lost with its disk");
    } else if (copies == 1 && decides) {
      out.push_back("each key has one copy in its home " + dc +
                    ", so quorum and serial fail whenever that is down");
    }
  }
  return out;
}

std::vector<std::string> default_level_warnings(const client::ClusterStatus& status,
                                                const client::KeyspaceSettings& keyspace) {
  const auto read = replication::parse_level(keyspace.read_level);
  const auto write = replication::parse_level(keyspace.write_level);
  if (!read || !write) return {};
  const replication::DefaultLevels levels{*read, *write};
  std::vector<std::string> out;
  const std::string local = local_requests(levels);
  for (const std::string& dc : status.dcs) {
    if (!local.empty() && factor_in(keyspace.factors, dc) == 0 && owning_machines(status, dc) > 0)
      out.push_back(fmt::format("{} fail in {}, which has no replicas", local, dc));
  }
  if (std::max(read->number, write->number) < 2) return out;
  for (const auto& [dc, copies] : real_copies(status, keyspace)) {
    if (copies == 0) continue;
    const std::string always = failing_defaults(levels, copies),
                      at_times = failing_defaults(levels, copies, 1);
    if (!always.empty()) {
      out.push_back(fmt::format("{} fail{} until more {} join", always, place_of_copies(dc),
                                unit_of(status)));
    } else if (!at_times.empty()) {
      out.push_back(
          fmt::format("{} fail{} whenever a replica is down", at_times, place_of_copies(dc)));
    }
  }
  return out;
}

std::vector<std::string> placement_warnings(
    const client::ClusterStatus& status,
    const std::map<std::string, client::KeyspaceSettings>& keyspaces) {
  std::map<std::string, std::string> names;  // by warning
  for (const auto& [name, keyspace] : keyspaces) {
    for (const auto kind : {copy_warnings, default_level_warnings}) {
      for (const std::string& warning : kind(status, keyspace)) {
        std::string& list = names[warning];
        list += (list.empty() ? "'" : ", '") + name + "'";
      }
    }
  }
  std::vector<std::string> out;
  out.reserve(names.size());
  for (const auto& [warning, list] : names) out.push_back(fmt::format("in {}: {}", list, warning));
  return out;
}

CopiesByDc copies_after(const client::RingPlan& plan, client::ClusterStatus status,
                        const std::vector<client::KeyspaceInfo>& keyspaces) {
  // A plan for several centres has a row for each machine that remains.
  std::erase_if(status.nodes, [&plan](const client::StatusRow& one) {
    return plan.dc.empty() &&
           std::ranges::count(plan.others, one.node, &client::RingPlanRow::node) == 0;
  });
  CopiesByDc out;
  for (const client::KeyspaceInfo& keyspace : keyspaces) {
    const auto row =
        std::ranges::find(plan.keyspaces, keyspace.name, &client::RingPlanKeyspace::name);
    if (keyspace.factors.empty() || row == plan.keyspaces.end()) continue;
    out[keyspace.name] = real_copies(status, {.factors = keyspace.factors});
    for (DcFactor& one : out[keyspace.name]) {
      if (one.dc == plan.dc) one.factor = row->copies_after;
    }
  }
  return out;
}

}  // namespace parley::cli
