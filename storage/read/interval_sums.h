// Store::sum_intervals and Store::split_interval, from what runs store about their blocks.
//
// Runs and unflushed records hold differences (run/entry.h). So a sum reads a block for each bound
// and run, and a split reads only indexes. Both walk the memtable's part of the interval, a slice a
// turn.
#pragma once

#include "storage/read/listing.h"

namespace parley::storage {

std::unique_ptr<PooledRead> make_sums(const ReadSources& sources,
                                      std::vector<KeyInterval> intervals,
                                      Completion<std::vector<IntervalSum>> done);
std::unique_ptr<PooledRead> make_split(const ReadSources& sources, KeyInterval interval,
                                       std::size_t parts, Completion<std::vector<RecordKey>> done);

}  // namespace parley::storage
