// Every membership option, declared once.
#pragma once

#include "base/option.h"

namespace parley::membership {

struct MembershipOptions : OptionGroup {
  MembershipOptions() : OptionGroup("membership") {}
  DurationOption probe_interval{
      *this,
      "probe_interval",
      1s,
      {50ms, 60s},
      "A node probes one member in each interval. A shorter one finds failures sooner and "
      "causes more traffic."};
  DurationOption probe_timeout{
      *this,
      "probe_timeout",
      500ms,
      {10ms, 30s},
      "A probe waits this long for its answer before other members are asked to probe. It "
      "must be shorter than probe_interval."};
  CountOption indirect_probes{
      *this,
      "indirect_probes",
      3,
      {0, 16},
      "This many members are asked to probe a member that has not answered."};
  CountOption suspicion_factor{
      *this,
      "suspicion_factor",
      4,
      {1, 32},
      "Among N members, a suspicion lasts at least this factor times max(1, log10 N) probe "
      "intervals."};
  CountOption max_suspicion_factor{
      *this,
      "max_suspicion_factor",
      6,
      {1, 32},
      "A suspicion that no other member confirms lasts this many times the minimum."};
  CountOption max_health_score{
      *this,
      "max_health_score",
      8,
      {1, 32},
      "This limits the local health score, by which a slow node slows down its own probing."};
  DurationOption dead_probe_interval{
      *this,
      "dead_probe_interval",
      2s,
      {50ms, 600s},
      "A node probes a dead member or a seed at this interval, and so notices the end of a "
      "partition."};
  DurationOption sync_interval{
      *this,
      "sync_interval",
      500ms,
      {20ms, 60s},
      "A node asks the same peer for missing membership records at most once in this time."};
  DurationOption join_retry{
      *this,
      "join_retry",
      200ms,
      {10ms, 30s},
      "A node waits this long between two attempts to found or join a cluster."};
  DurationOption join_lease{*this,
                            "join_lease",
                            3s,
                            {200ms, 60s},
                            "An empty node that is alone pauses writes for at most this long, "
                            "before it gives up its cluster for that of a seed."};
  DurationOption takeover_timeout{
      *this,
      "takeover_timeout",
      60s,
      {0s, 24h},
      "A node waits this long before it takes the place of a process that may still run or "
      "come back. This applies to a crashed node at a new address, to a copied data "
      "directory, to an empty node at the address of a stopped member, and to an empty node that "
      "has seen the member of its name run."};
  DurationOption trash_time{
      *this,
      "trash_time",
      24h,
      {0s, 720h},
      "A dropped keyspace can be brought back for this long. Then its data is erased."};
  Option<bool> check_room{
      *this,
      "check_room",
      true,
      {false, true},
      "A node neither begins a change nor joins if the data that moves seems not to fit on the "
      "disks. Turn this off where that estimate is wrong."};
  DurationOption max_clock_offset{
      *this,
      "max_clock_offset",
      5s,
      {100ms, 1h},
      "A node whose clock is further than this from the median of the members' clocks assigns "
      "no last-writer-wins timestamps or expiry times. Locks and batches also need most clocks "
      "to agree within this time."};
};

}  // namespace parley::membership
