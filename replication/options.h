// Every replication option, declared once.
#pragma once

#include "base/option.h"

namespace parley::replication {

struct ReplicationOptions : OptionGroup {
  ReplicationOptions() : OptionGroup("replication") {}
  CountOption max_key_bytes{*this, "max_key_bytes", 4_KiB, {1, 64_KiB}, "A longer key is refused."};
  CountOption max_value_bytes{
      *this, "max_value_bytes", 1_MiB, {1, 4_MiB}, "A larger value is refused."};
  CountOption max_siblings{
      *this,
      "max_siblings",
      64,
      {1, 1024},
      "A write that would add a value is refused if its key already has this many siblings."};
  CountOption max_set_bytes{
      *this,
      "max_set_bytes",
      4_MiB,
      {1_KiB, 4_MiB},
      "A write that would add a value is refused if its key's siblings would be larger than this."};
  CountOption epoch_lease{*this,
                          "epoch_lease",
                          65536,
                          {16, 1048576},
                          "A node reserves this many key epochs with one fsync."};
  DurationOption replica_timeout{
      *this,
      "replica_timeout",
      500ms,
      {1ms, 30s},
      "A hint is written for a replica that has not acknowledged a write within this time. "
      "Its acknowledgement still counts until the deadline. For a slow replica that is known "
      "to answer within twice this time, the hint may wait that long."};
  DurationOption clock_check_timeout{
      *this,
      "clock_check_timeout",
      0s,
      {0s, 1s},
      "A write below a majority that takes an expiry or a timestamp first waits this long at most "
      "for other members to confirm the clock. With 0 it waits for no other node, and a machine "
      "that was paused may misdate it. Set 250ms where machines are paused or migrated."};
  DurationOption read_hedge{
      *this,
      "read_hedge",
      30ms,
      {1ms, 10s},
      "A read asks one more replica if one has not answered within this time. It waits longer "
      "if all are overloaded."};
  DurationOption forward_hedge{
      *this,
      "forward_hedge",
      300ms,
      {1ms, 10s},
      "A node forwards a write if it is no replica or its disk is slow. It asks a second "
      "replica, with the same op-id, if the first has not answered within this time."};
  CountOption max_hint_bytes{
      *this,
      "max_hint_bytes",
      256_MiB,
      {64_KiB, 65536_MiB},
      "A node keeps at most this many bytes of hints for each other node. Anti-entropy "
      "repairs the rest."};
  DurationOption max_hint_age{*this,
                              "max_hint_age",
                              3 * 3600s,
                              {1s, 720 * 3600s},
                              "Hints older than this are dropped, unless they may be the only "
                              "copy."};
  CountOption max_in_flight{
      *this,
      "max_in_flight",
      8192,
      {1, 1048576},
      "A node coordinates at most this many requests at once. Further requests are refused as "
      "overloaded."};
  CountOption max_write_bytes{
      *this,
      "max_write_bytes",
      1024_MiB,
      {1_MiB, 65536_MiB},
      "Writes that are in progress, or still owe a replica its copy or hint, may hold this "
      "many bytes. Further writes are refused as overloaded."};
  CountOption max_loaded_bytes{
      *this,
      "max_loaded_bytes",
      256_MiB,
      {16_MiB, 65536_MiB},
      "Reads, commands and scripts in progress may hold this many bytes of stored values and "
      "results. Further ones wait, and are refused as overloaded if their time runs out. Reads "
      "that "
      "need another data centre may hold a quarter as much in addition."};
  DurationOption latency_half_life{
      *this,
      "latency_half_life",
      60s,
      {1s, 3600s},
      "A latency that was measured this long ago has half the weight in `parley consistency "
      "predict`."};
  DurationOption expiry_grace{
      *this,
      "expiry_grace",
      60s,
      {1s, 86400s},
      "An expired value is hidden at once, and its bytes are dropped this much later."};
  CountOption max_sweep_rate{
      *this,
      "max_sweep_rate",
      1'000'000,
      {100, 10'000'000},
      "The maximum number of records a second that the search for expired values looks at. Below "
      "it, expiry takes what clients leave, and what it needs to keep up with their writes. "
      "Writers that outrun it are slowed."};
  CountOption large_partition_rows{
      *this,
      "large_partition_rows",
      1'000'000,
      {1'000, 1'000'000'000'000},
      "`parley doctor` names partitions with at least this many rows, tombstones included."};
  CountOption large_partition_bytes{
      *this,
      "large_partition_bytes",
      4096_MiB,
      {1_MiB, 1073741824_MiB},
      "`parley doctor` names partitions that take at least this many bytes on a replica."};
  CountOption hot_partition_rate{
      *this,
      "hot_partition_rate",
      5'000,
      {1, 1'000'000'000},
      "`parley doctor` names keys and partitions that get at least this many requests a second."};
  CountOption scanned_tombstones{
      *this,
      "scanned_tombstones",
      10'000,
      {10, 1'000'000'000},
      "`parley doctor` names partitions in which ranges have crossed this many tombstones. A page "
      "counts if it crosses a tenth of them, and more than it has live rows."};
  DurationOption slow_disk{
      *this,
      "slow_disk",
      100ms,
      {1ms, 1h},
      "`parley doctor` names this node's disk while its commits keep taking at least this long."};
  DurationOption slow_request{*this,
                              "slow_request",
                              100ms,
                              {0s, 1h},
                              "`parley slow` lists the requests that took at least this long."};
  DurationOption doctor_window{*this,
                               "doctor_window",
                               60s,
                               {1s, 24h},
                               "`parley doctor` tells of refused clients, keys full of siblings "
                               "and crossed tombstones for this long after the last case."};
};

}  // namespace parley::replication
