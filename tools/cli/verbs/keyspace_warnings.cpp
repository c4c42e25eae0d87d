// What the verbs that set factors, homes and default levels warn of.
#include <fmt/format.h>

#include <algorithm>

#include "replication/default_levels.h"
#include "tools/cli/print/output.h"
#include "tools/cli/verbs/keyspace.h"
#include "tools/cli/verbs/machine_counts.h"

namespace parley::cli {
namespace {

// The factors after the change under way. A cluster without centres has one without a name.
std::vector<client::DcFactor> final_factors(const client::KeyspaceInfo& keyspace) {
  const bool changes = keyspace.later_factor != 0;
  if (!keyspace.factors.empty()) return changes ? keyspace.later_factors : keyspace.factors;
  return {{"", changes ? keyspace.later_factor : keyspace.replication_factor}};
}

// A node that does not tell its status is taken to have enough peers.
std::size_t copies_of(const Result<client::ClusterStatus>& status, const client::DcFactor& wanted) {
  if (!status) return wanted.factor;
  return std::min<std::size_t>(owning_machines(*status, wanted.dc), wanted.factor);
}

std::string until_more_join(const Result<client::ClusterStatus>& status) {
  return fmt::format("until more {} join", status ? unit_of(*status) : "nodes");
}

std::string place_of_copies(const client::DcFactor& one) {
  return one.dc.empty() ? "" : " in " + one.dc;
}

}  // namespace

void warn_of_replicas(client::Client& client, const client::KeyspaceSettings& asked,
                      const client::KeyspaceInfo& keyspace) {
  if (asked.homes.size() == 2) print_note("with two homes, requests at quorum need both centres");
  if (asked.replication_factor == 0 && asked.factors.empty()) return;
  const std::vector<client::DcFactor> factors = final_factors(keyspace);
  if (factors.size() == 1 && factors.front().factor == 1)
    return print_note("each key has one copy, which is lost with its disk");
  const auto status = client.status();
  for (const client::DcFactor& one : factors) {
    if (one.factor == 2) {
      print_note(one.dc.empty() ? "with two copies, requests at quorum need both"
                                : "with two copies in " + one.dc + ", a majority there needs both");
    }
    if (const std::size_t copies = copies_of(status, one); copies < one.factor) {
      print_note(fmt::format("each key has {} of its {} copies{} {}", copies, one.factor,
                             place_of_copies(one), until_more_join(status)));
    }
  }
}

void warn_of_default_levels(client::Client& client, const client::KeyspaceInfo& keyspace) {
  const auto read = replication::parse_level(keyspace.read_level);
  const auto write = replication::parse_level(keyspace.write_level);
  if (!read || !write || std::max(read->number, write->number) < 2) return;
  const auto status = client.status();
  for (const std::size_t down : {0U, 1U}) {
    for (const client::DcFactor& one : final_factors(keyspace)) {
      const std::string requests =
          replication::failing_defaults({*read, *write}, copies_of(status, one), down);
      if (requests.empty()) continue;
      return print_note(
          fmt::format("in '{}': {} fail{} {}", keyspace.name, requests, place_of_copies(one),
                      down == 0 ? until_more_join(status) : "whenever a replica is down"));
    }
  }
}

}  // namespace parley::cli
