#include "replication/default_levels.h"

#include <algorithm>

#include "replication/dc_levels.h"

namespace parley::replication {

DefaultLevels default_levels(const membership::KeyspaceRecord& keyspace) {
  return {level_from_code(keyspace.read_level).value_or(Level{}),
          level_from_code(keyspace.write_level).value_or(Level{})};
}

std::string failing_defaults(const DefaultLevels& levels, std::size_t copies, std::size_t down) {
  return failing_defaults(
      levels, membership::Distribution::single(static_cast<std::uint32_t>(copies)), ring::kFirstDc,
      ring::Factors::only(ring::kFirstDc, std::min(down, copies)));
}

std::string failing_defaults(const DefaultLevels& levels, const membership::Distribution& copies,
                             ring::DcId at, ring::Factors down) {
  ring::Factors up;
  for (const ring::DcId dc : copies.factors.dcs())
    up.set(dc, copies.factors.of(dc) - std::min(down.of(dc), copies.factors.of(dc)));
  const auto lacks_replicas = [&](const Level& level) {
    return !is_level_met(level, copies, at, up);
  };
  const bool reads_fail = lacks_replicas(levels.read);
  // A hint is enough for a write at `any`.
  const bool writes_fail = levels.write.kind != Level::Kind::Any && lacks_replicas(levels.write);
  std::string reads = reads_fail ? "reads at the default level " + to_text(levels.read) : "";
  if (!writes_fail) return reads;
  std::string writes = "writes at the default level " + to_text(levels.write);
  if (!reads_fail) return writes;
  return (levels.read == levels.write ? "reads" : reads) + " and " + writes;
}

}  // namespace parley::replication
