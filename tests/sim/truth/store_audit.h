// A node's store with an auditor in front of it, which changes nothing. It compares the sums that a
// start reports with those of the records on the disk, and counts what the engine did.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/metric.h"
#include "tests/sim/run/topic_counts.h"
#include "tests/sim/truth/disk_reader.h"

namespace parley::sim {

// Slots with a rotten value are nullopt: whether it counts depends on who has seen the rot.
using ExpectedSums =
    std::map<storage::KeyspaceNumber, std::map<Slot, std::optional<std::uint64_t>>>;
ExpectedSums sums_of(const DiskContents::Records& records);
// Empty: they are as expected.
std::string wrong_sums(ExpectedSums::mapped_type expected,
                       const std::vector<storage::SlotDigest>& reported);

// Of one life of a node.
void count_engine(const MetricRegistry& metrics, TopicCounts& counts);

struct Audit {
  std::optional<ExpectedSums> sums;  // nullopt: the disk cannot be read
  std::function<void(const std::string& what)> fail;
  const MetricRegistry& metrics;  // counted when the store ends
  TopicCounts& counts;
};
std::unique_ptr<storage::Store> audit_store(std::unique_ptr<storage::Store> store, Audit audit);

}  // namespace parley::sim
