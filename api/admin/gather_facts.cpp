#include "api/admin/gather_facts.h"

#include <set>

#include "base/join_all.h"

namespace parley::api {
namespace {

void hide_partition_names(doctor::Partitions& partitions, const std::set<std::string>& readable) {
  for (auto* list : {&partitions.large, &partitions.hot, &partitions.hot_keys,
                     &partitions.full_keys, &partitions.tombstones}) {
    for (doctor::Partition& one : *list) {
      if (!readable.contains(one.keyspace)) one.name.reset();
    }
  }
}

}  // namespace

void gather_facts(ClusterAdmin& admin, Duration timeout,
                  const std::function<bool(const std::string& keyspace)>& may_read,
                  ClusterAdmin::Done<doctor::Facts> done) {
  using doctor::Facts;
  Facts local = admin.own_facts();
  std::set<std::string> readable;
  for (const client::KeyspaceInfo& keyspace : local.live_keyspaces) {
    if (may_read && may_read(keyspace.name)) readable.insert(keyspace.name);
  }
  JoinAll<Result<Facts>> join(std::move(local),
                              [readable, done = std::move(done)](Result<Facts> facts) {
                                if (facts) hide_partition_names(facts->partitions, readable);
                                done(std::move(facts));
                              });
  // If any part fails, its error takes the place of all facts.
  const auto into = [&join](auto field) {
    return join.add([field](Result<Facts>& facts, auto part) {
      if (!part) facts = part.error();
      if (facts) (*facts).*field = std::move(*part);
    });
  };
  admin.status(timeout, into(&Facts::status));
  admin.hints(timeout, into(&Facts::hints));
  admin.repair_status(timeout, into(&Facts::repair));
  admin.ring_change(timeout, into(&Facts::change));
  if (may_read) admin.partitions(timeout, into(&Facts::partitions));
  join.close();
}

}  // namespace parley::api
