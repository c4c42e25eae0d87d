// Findings about single partitions and keys.
#include <fmt/format.h>

#include <algorithm>

#include "api/doctor/rules.h"
#include "base/amount_text.h"
#include "base/command_text.h"
#include "base/partitioner.h"
#include "base/printable_key.h"

namespace parley::api::doctor {
namespace {

bool may_be_cut(const Bytes& name) { return name.size() >= kMaxPartitionNameBytes; }

std::string partition_label(const Partition& one) {
  if (!one.name) return fmt::format("with the token {:016x} in '{}'", one.token, one.keyspace);
  return fmt::format("{}'{}' in '{}'", may_be_cut(*one.name) ? "that begins with " : "",
                     printable_key(*one.name), one.keyspace);
}

// `figures` are those of the first one.
Found of_partitions(const Cluster& cluster, const std::vector<Partition>& all,
                    const std::string& figures, std::string cure,
                    const std::string& noun = "partition") {
  const auto add_once = [](std::vector<std::string>& list, const std::string& name) {
    if (std::ranges::count(list, name) == 0) list.push_back(name);
  };
  Found out{"the " + noun + " " + partition_label(all.front()) + " " + figures, std::move(cure)};
  std::vector<std::string> others;
  for (const Partition& one : all) {
    if (&one != &all.front()) others.push_back(partition_label(one));
    add_once(out.keyspaces, one.keyspace);
    for (const std::string& address : one.replicas) add_once(out.nodes, cluster.label_at(address));
  }
  if (!others.empty()) out.summary += " (likewise " + some_of(others) + ")";
  if (std::ranges::any_of(all, [](const Partition& one) { return !one.name; }))
    out.cure += " `parley doctor` shows the name to users who may also read the keyspace.";
  return out;
}

std::string rates_text(const Partition& one) {
  return fmt::format("gets {:.0f} reads and {:.0f} writes a second", one.reads, one.writes);
}

}  // namespace

Found partition_large(const Cluster& cluster) {
  const std::vector<Partition>& all = cluster.facts.partitions.large;
  if (all.empty()) return {};
  return of_partitions(
      cluster, all,
      fmt::format("has {} and takes about {}", counted(all[0].rows, "row"),
                  bytes_text(all[0].bytes)),
      "A partition never splits, so put a bucket such as the month before the separator. Or remove "
      "old rows with a TTL or " +
          command_text("range", {"PREFIX"}, {"-k", all[0].keyspace, "--delete"}) +
          "; they count until they are purged, as by `parley purge --wait`.");
}

Found partition_hot(const Cluster& cluster) {
  const std::vector<Partition>& all = cluster.facts.partitions.hot;
  if (all.empty()) return {};
  const char* cure = all[0].reads > all[0].writes
                         ? "Only its replicas can serve it. Cache its rows in the application, "
                           "read at the level one, or spread them over several partitions."
                         : "Only its replicas can serve it. Spread the writes over several "
                           "partitions, with a number from 0 to 15 before the separator.";
  return of_partitions(cluster, all, rates_text(all[0]), cure);
}

Found key_hot(const Cluster& cluster) {
  const std::vector<Partition>& all = cluster.facts.partitions.hot_keys;
  if (all.empty()) return {};
  const char* cure = all[0].reads > all[0].writes
                         ? "Only its replicas can serve it. Cache it in the application, or keep "
                           "copies of it under several keys."
                         : "Only its replicas can serve it. Combine the writes in the application, "
                           "or spread them over several keys that are read together.";
  return of_partitions(cluster, all, rates_text(all[0]), cure, "key");
}

Found siblings_at_max(const Cluster& cluster) {
  const std::vector<Partition>& all = cluster.facts.partitions.full_keys;
  if (all.empty()) return {};
  const std::optional<Bytes>& name = all[0].name;
  const std::string key =
      name && !may_be_cut(*name) && printable_key(*name) == *name ? *name : "KEY";
  return of_partitions(
      cluster, all,
      "has lately had no room for another sibling, in " + counted(all[0].count, "request"),
      "Let its writers pass the context of a read, since other puts are refused. " +
          command_text("conflicts", {key}, {"-k", all[0].keyspace, "--take", "N"}) +
          " keeps only its Nth value; without --take it lists them. The finding then ends within "
          "replication.doctor_window, by "
          "default a minute.",
      "key");
}

Found tombstones_scanned(const Cluster& cluster) {
  const std::vector<Partition>& all = cluster.facts.partitions.tombstones;
  if (all.empty()) return {};
  return of_partitions(
      cluster, all, "has lately made ranges cross " + counted(all[0].count, "tombstone"),
      "Begin each range at the last key that was read, and not at the start of the partition. "
      "`parley purge --wait` erases the tombstones that are older than purge.after.");
}

Found sizes_unknown(const Cluster& cluster) {
  Cases cases;
  for (const Member* member : cluster.reporting()) {
    if (std::ranges::count(cluster.facts.partitions.no_answer, node_address(*member)) == 0)
      continue;
    const std::string name = cluster.machine_label(*member);
    cases.push_back({name, name + " has not measured its partitions in time",
                     "It goes on measuring. Run `parley doctor` again in a minute."});
  }
  return of_nodes(std::move(cases));
}

}  // namespace parley::api::doctor
