// Every repair option, declared once.
#pragma once

#include "base/option.h"

namespace parley::repair {

struct RepairOptions : OptionGroup {
  RepairOptions() : OptionGroup("repair") {}
  DurationOption sync_interval{
      *this,
      "sync_interval",
      2s,
      {10ms, 3600s},
      "A node pauses this long between two anti-entropy comparisons. Each is with the replica "
      "that was compared longest ago."};
  DurationOption call_timeout{
      *this, "call_timeout", 5s, {100ms, 60s}, "A repair call fails after this time."};
  CountOption batch_bytes{
      *this,
      "batch_bytes",
      64_KiB,
      {1_KiB, 4_MiB},
      "A repair message carries up to this many bytes of records, but at least one record."};
  CountOption min_copy_rate{
      *this,
      "min_copy_rate",
      4000,
      {100, 10'000'000},
      "However busy its clients keep a node, it may send its peers at least this many copies a "
      "second, or fewer if values are large. Fetching has the same floor, and so have cleanup and "
      "erasing from 4000 on."};
  CountOption max_rate{
      *this,
      "max_rate",
      0,
      {0, 10'000'000},
      "A node sends, fetches, delivers or erases at most about this many records a second for each "
      "background job, or fewer if values are large. This holds also without clients, and "
      "outranks the floors. 0 means no limit."};
  CountOption list_keys{*this,
                        "list_keys",
                        1024,
                        {16, 65536},
                        "A message that lists keys for repair has at most this many."};
  CountOption max_background_repairs{
      *this,
      "max_background_repairs",
      1024,
      {1, 65536},
      "This many read repairs may wait in the background. Further ones are left to "
      "anti-entropy."};
  DurationOption hint_retry{
      *this,
      "hint_retry",
      1s,
      {10ms, 600s},
      "A node waits this long before it tries again to deliver hints to a node that is up."};
  CountOption min_hint_rate{
      *this,
      "min_hint_rate",
      4000,
      {100, 10'000'000},
      "However busy its clients keep a node, it may deliver at least this many hints a second, or "
      "fewer if values are large."};
  CountOption hint_batches_in_flight{*this,
                                     "hint_batches_in_flight",
                                     2,
                                     {1, 64},
                                     "This many batches of hints may be on their way to one node "
                                     "of the same data centre."};
  CountOption max_wan_rate{
      *this,
      "max_wan_rate",
      32_MiB,
      {64_KiB, 1024_MiB},
      "A node sends at most this many bytes a second of copies, listings and hints to other data "
      "centres. The writes of clients do not count."};
};

struct PurgeOptions : OptionGroup {
  PurgeOptions() : OptionGroup("purge") {}
  DurationOption after{*this,
                       "after",
                       600s,
                       {1s, 87600 * 3600s},
                       "A tombstone is kept at least this long. Give all nodes the same value; the "
                       "longest one applies."};
  Option<bool> erase_old_disk{
      *this,
      "erase_old_disk",
      false,
      {false, true},
      "A node whose disk is from before a purge, and lacks the space to set that data aside, "
      "erases it instead of waiting for space. Writes that no other node has are then lost."};
};

}  // namespace parley::repair
