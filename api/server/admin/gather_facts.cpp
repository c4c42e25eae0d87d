#include "api/server/admin/gather_facts.h"

#include <memory>
#include <optional>
#include <set>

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
  struct Gathering {
    doctor::Facts facts;
    ClusterAdmin::Done<doctor::Facts> done;
    std::optional<Error> error = {};
    std::size_t left = 5;
  };
  const auto all = std::make_shared<Gathering>(Gathering{admin.own_facts(), std::move(done)});
  const auto into = [&all](auto* place) {
    return [all, place](auto answer) {
      if (answer)
        *place = std::move(*answer);
      else
        all->error = answer.error();
      if (--all->left > 0) return;
      all->error ? all->done(*all->error) : all->done(std::move(all->facts));
    };
  };
  admin.status(timeout, into(&all->facts.status));
  admin.hints(timeout, into(&all->facts.hints));
  admin.repair_status(timeout, into(&all->facts.repair));
  admin.ring_change(timeout, into(&all->facts.change));
  if (!may_read)
    return into(&all->facts.partitions)(Result<doctor::Partitions>(doctor::Partitions{}));
  std::set<std::string> readable;
  for (const client::KeyspaceInfo& keyspace : all->facts.live_keyspaces) {
    if (may_read(keyspace.name)) readable.insert(keyspace.name);
  }
  admin.partitions(
      timeout, [readable, then = into(&all->facts.partitions)](Result<doctor::Partitions> found) {
        if (found) hide_partition_names(*found, readable);
        then(std::move(found));
      });
}

}  // namespace parley::api
