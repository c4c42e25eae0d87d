// PartitionService: asks all members for their troublesome partitions and keys, and answers such
// requests of peers. Driver of partition_report.h; loop thread only.
#pragma once

#include <functional>

#include "api/admin/partition_sizes.h"
#include "replication/hot_partitions.h"
#include "replication/request_log/request_log.h"

namespace parley::api {

class PartitionService {
 public:
  struct World {
    const replication::ReplicationOptions& options;
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    const replication::HotPartitions& hot;
    const replication::RequestLog& requests;
    std::function<membership::ViewPtr()> view;
  };
  explicit PartitionService(World world);

  // While this node is no member, nobody is asked, and `done` comes inside the call.
  void gather(Duration timeout, std::function<void(doctor::Partitions)> done);

 private:
  void report_locally(Done, const storage::Completion<PartitionReport>& done);

  const World world_;
  PartitionSizes sizes_;
  membership::Peers peers_;
};

}  // namespace parley::api
