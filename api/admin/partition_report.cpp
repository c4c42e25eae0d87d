#include "api/admin/partition_report.h"

#include "base/codec.h"
#include "membership/node_address.h"
#include "membership/placement.h"
#include "replication/hot_partitions.h"

namespace parley::api {
namespace {

constexpr std::uint8_t kKeyCountsFollow = 1;

doctor::Partition partition_facts(const membership::View& view,
                                  const membership::KeyspaceRecord& keyspace,
                                  const PartitionFigures& figures) {
  constexpr auto kSeconds = static_cast<double>(replication::HotPartitions::kWindow.count());
  doctor::Partition out{keyspace.name, figures.token, figures.name, {},
                        figures.rows,  figures.bytes};
  out.reads = static_cast<double>(figures.reads) / kSeconds;
  out.writes = static_cast<double>(figures.writes) / kSeconds;
  for (const NodeId& node : owners_of(view, keyspace, slot_of(figures.token)).nodes) {
    if (const auto* member = view.find(node)) out.replicas.push_back(node_address(member->record));
  }
  return out;
}

std::map<Token, PartitionFigures> merged_figures(
    const membership::View& view, const membership::KeyspaceRecord& keyspace,
    const membership::Answers<PartitionReport>& reports) {
  std::map<Token, PartitionFigures> merged;
  for (const auto& [node, report] : reports) {
    if (!report) continue;
    for (const PartitionFigures& one : report->partitions) {
      if (one.keyspace != keyspace.number) continue;
      PartitionFigures& sum =
          merged.try_emplace(one.token, PartitionFigures{one.keyspace, one.token, one.name})
              .first->second;
      sum.reads += one.reads;
      sum.writes += one.writes;
      if (!is_owner(view, keyspace, node, slot_of(one.token))) continue;
      sum.rows = std::max(sum.rows, one.rows);
      sum.bytes = std::max(sum.bytes, one.bytes);
    }
  }
  return merged;
}

// Appends those whose counts add up to `min_count`.
void add_key_counts(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    const membership::Answers<PartitionReport>& reports,
                    std::vector<replication::KeyCount> PartitionReport::*list,
                    std::uint64_t min_count, std::vector<doctor::Partition>& out) {
  std::map<std::pair<Token, Bytes>, std::uint64_t> sums;
  for (const auto& [node, report] : reports) {
    if (!report) continue;
    for (const replication::KeyCount& one : (*report).*list) {
      if (one.keyspace == keyspace.number) sums[{one.token, one.name}] += one.count;
    }
  }
  for (const auto& [key, count] : sums) {
    if (count < min_count) continue;
    out.push_back(partition_facts(view, keyspace, {keyspace.number, key.first, key.second}));
    out.back().count = count;
  }
}

}  // namespace

Bytes encode_partition_report(const PartitionReport& report) {
  ByteWriter out;
  out.number(std::uint8_t{report.has_recent_sizes});
  out.number(static_cast<std::uint32_t>(report.partitions.size()));
  for (const PartitionFigures& one : report.partitions) {
    out.number(one.keyspace);
    out.sized(one.name);
    for (const std::uint64_t number : {one.token, one.rows, one.bytes, one.reads, one.writes})
      out.number(number);
  }
  if (report.full_keys.empty() && report.tombstones.empty()) return out.take();
  out.number(kKeyCountsFollow);
  for (const auto* list : {&report.full_keys, &report.tombstones}) {
    out.number(static_cast<std::uint32_t>(list->size()));
    for (const replication::KeyCount& one : *list) {
      out.number(one.keyspace);
      out.number(one.token);
      out.sized(one.name);
      out.number(one.count);
    }
  }
  return out.take();
}

Result<PartitionReport> decode_partition_report(ByteView bytes) {
  ByteReader in(bytes);
  PartitionReport report{in.number<std::uint8_t>() != 0};
  for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
    PartitionFigures& one = report.partitions.emplace_back();
    one.keyspace = in.number<std::uint32_t>();
    one.name = in.sized().substr(0, kMaxPartitionNameBytes);
    for (std::uint64_t* number : {&one.token, &one.rows, &one.bytes, &one.reads, &one.writes})
      *number = in.number<std::uint64_t>();
  }
  if (!in.ok()) return invalid("malformed report of partitions");
  if (in.number<std::uint8_t>() != kKeyCountsFollow) return report;
  for (auto* list : {&report.full_keys, &report.tombstones}) {
    for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
      list->push_back({in.number<std::uint32_t>(), in.number<Token>(),
                       Bytes(in.sized().substr(0, kMaxPartitionNameBytes)),
                       in.number<std::uint64_t>()});
    }
  }
  if (!in.ok()) return invalid("malformed report of keys");
  return report;
}

doctor::Partitions partitions_over_thresholds(const membership::View& view,
                                              const membership::Answers<PartitionReport>& reports,
                                              const replication::ReplicationOptions& options) {
  // Both are 1 at the threshold.
  const auto size = [&options](const doctor::Partition& one) {
    return std::max(
        static_cast<double>(one.rows) / static_cast<double>(options.large_partition_rows()),
        static_cast<double>(one.bytes) / static_cast<double>(options.large_partition_bytes()));
  };
  const auto heat = [&options](const doctor::Partition& one) {
    return (one.reads + one.writes) / static_cast<double>(options.hot_partition_rate());
  };
  doctor::Partitions out;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (keyspace.is_dropped()) continue;
    add_key_counts(view, keyspace, reports, &PartitionReport::full_keys, 1, out.full_keys);
    add_key_counts(view, keyspace, reports, &PartitionReport::tombstones,
                   options.scanned_tombstones(), out.tombstones);
    for (const auto& [token, figures] : merged_figures(view, keyspace, reports)) {
      const doctor::Partition one = partition_facts(view, keyspace, figures);
      if (size(one) >= 1) out.large.push_back(one);
      if (heat(one) >= 1) (keyspace.partitioner.separator ? out.hot : out.hot_keys).push_back(one);
    }
  }
  std::ranges::stable_sort(out.large, std::greater(), size);
  for (auto* list : {&out.hot, &out.hot_keys})
    std::ranges::stable_sort(*list, std::greater(), heat);
  for (auto* list : {&out.full_keys, &out.tombstones})
    std::ranges::stable_sort(*list, std::greater(), &doctor::Partition::count);
  if (std::ranges::none_of(view.keyspaces, has_live_partitions)) return out;
  for (const auto& [node, report] : reports) {
    const auto* member = view.find(node);
    if (member != nullptr && !(report && report->has_recent_sizes))
      out.no_answer.push_back(node_address(member->record));
  }
  return out;
}

}  // namespace parley::api
