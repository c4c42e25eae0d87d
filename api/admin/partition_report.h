// What a node reports of its troublesome partitions and keys, its bytes, and what the reports of
// all nodes give together. Pure.
#pragma once

#include <vector>

#include "api/doctor/facts.h"
#include "membership/peers.h"
#include "replication/options.h"
#include "replication/request_log/recent_keys.h"

namespace parley::api {

struct PartitionFigures {
  std::uint32_t keyspace = 0;  // its number
  Token token = 0;
  Bytes name = {};                      // up to kMaxPartitionNameBytes of it
  std::uint64_t rows = 0, bytes = 0;    // that the node stores
  std::uint64_t reads = 0, writes = 0;  // that it has coordinated in HotPartitions::kWindow
  bool operator==(const PartitionFigures&) const = default;
};

struct PartitionReport {
  bool has_recent_sizes = false;
  std::vector<PartitionFigures> partitions = {};  // one may come twice: as large, and as hot
  // As in replication::RequestLog.
  std::vector<replication::KeyCount> full_keys = {}, tombstones = {};
  bool operator==(const PartitionReport&) const = default;
};

inline bool has_live_partitions(const membership::KeyspaceRecord& keyspace) {
  return keyspace.partitioner.separator && !keyspace.is_dropped();
}

Bytes encode_partition_report(const PartitionReport& report);
Result<PartitionReport> decode_partition_report(ByteView bytes);

// Requests add up over all nodes. A size is the largest that an owner reports.
doctor::Partitions partitions_over_thresholds(const membership::View& view,
                                              const membership::Answers<PartitionReport>& reports,
                                              const replication::ReplicationOptions& options);

}  // namespace parley::api
