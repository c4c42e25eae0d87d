// The finding about keyspaces that a data centre lacks.
#include <algorithm>

#include "api/doctor/advice.h"
#include "api/doctor/rules.h"
#include "base/command_text.h"

namespace parley::api::doctor {

// A centre without any replicas is a matter for dc_unused.
Found dc_left_out(const Cluster& cluster) {
  Cases cases;
  for (const client::KeyspaceInfo& keyspace : cluster.facts.live_keyspaces) {
    if (keyspace.factors.empty() || keyspace.later_factor != 0) continue;
    std::vector<client::DcFactor> factors = keyspace.factors;
    const std::uint32_t factor = std::ranges::max(factors, {}, &client::DcFactor::factor).factor;
    std::vector<std::string> lacking;
    for (const client::DcRow& dc : cluster.centres().dcs) {
      if (dc.keyspaces.empty() || is_given_up(cluster, dc.name) || factor_in(factors, dc.name) > 0)
        continue;
      lacking.push_back(dc.name);
      factors.push_back({dc.name, factor});
    }
    if (lacking.empty()) continue;
    cases.push_back(
        {keyspace.name,
         "'" + keyspace.name + "' has no replicas in " + some_of(lacking) +
             ", unlike other keyspaces, so its local levels fail there",
         "Unless that is intended, run " +
             command_text("keyspace alter", {keyspace.name}, {"--rf", factors_text(factors)}) +
             "."});
  }
  return of_keyspaces(std::move(cases));
}

}  // namespace parley::api::doctor
